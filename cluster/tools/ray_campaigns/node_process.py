"""The process on a node whose copies run seeds: ``python -m
cluster.tools.ray_campaigns.node_process``.
"""

from __future__ import annotations

import os
import pickle
import signal
import sys
from contextlib import ExitStack, suppress
from multiprocessing.connection import Connection, wait
from tempfile import TemporaryDirectory
from typing import Any

from cluster.runtime.policies import files as policy_files
from cluster.simulated.runs.workers import Workers
from cluster.system.pipes import pipe_to_parent
from cluster.tools.ray_campaigns.messages import Ended, Round, Task
from cluster.tools.ray_campaigns.written_files import CollectedWork

#: Time between two checks for the parent.
_CHECK_S = 1.0


def main() -> None:
    pipe = pipe_to_parent()
    _end_in_order()
    with suppress(EOFError, ConnectionError), ExitStack() as stack:
        task: Task = pipe.recv()
        policy_files.receive(task.policies)
        work = stack.enter_context(task.prepare(task.work))
        if task.writes_files:
            place = stack.enter_context(TemporaryDirectory(prefix="fusion-runs-"))
            work = CollectedWork(work, place)
        _run(pipe, task, work)


def _end_in_order() -> None:
    """End this process in good order on SIGTERM, and if its parent dies, even while it reads
    nothing from its pipe.

    A thread could watch the parent as well, but then no copies of this process could be made.
    """
    parent = os.getppid()

    def end(*_: object) -> None:
        sys.exit(1)

    def check(*_: object) -> None:
        if os.getppid() != parent:
            sys.exit(1)

    signal.signal(signal.SIGTERM, end)
    signal.signal(signal.SIGALRM, check)
    signal.setitimer(signal.ITIMER_REAL, _CHECK_S, _CHECK_S)


def _run(pipe: Connection, task: Task, work: Any) -> None:
    """Run seeds as they arrive, until the pipe is closed."""
    begun: Round = pipe.recv()
    while True:
        workers: Workers[Any, Any] = Workers(begun.request_of, work, begun.jobs, task.copies)
        try:
            begun = _run_round(pipe, begun.number, workers)
        finally:
            workers.end()


def _run_round(pipe: Connection, number: int, workers: Workers[Any, Any]) -> Round:
    """Run the seeds of a round until the next one begins, and return that."""
    while True:
        if pipe in wait([pipe, *workers.busy]):
            message = pipe.recv()
            if isinstance(message, Round):
                return message
            workers.add(message)
        for seed, found in workers.ended(0):
            pipe.send_bytes(pickle.dumps(Ended(number, seed, found)))


if __name__ == "__main__":
    main()
