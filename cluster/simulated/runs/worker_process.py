"""The process of one worker, which receives seeds through a pipe and sends their outcomes back.

It is a copy of its parent where that is safe, and then has all modules and data already. Otherwise
it is a new process, which receives its work as the first message:

    python -m cluster.simulated.runs.worker_process

That imports nothing of the parent's main program, so a user's script needs no guard against being
run again. Functions and classes of such a script are sent whole.
"""

from __future__ import annotations

import gc
import multiprocessing
import os
import pickle
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable, Sequence
from contextlib import suppress
from multiprocessing.connection import wait
from typing import Any, Protocol

from cluster.runtime.children import import_path, python_command
from cluster.simulated.runs.failure import RunFailure, UnsentWork
from cluster.system.errors import machine_error_behind
from cluster.system.lifetime import call_at_end_of_input, die_with_parent, exit_at_once
from cluster.system.pipes import Connection, pipe_to_parent, start_with_pipe
from cluster.system.signals import interrupts_blocked

#: Function that returns the outcome of a seed.
Job = Callable[[int], Any]


class WorkerProcess(Protocol):
    """A started worker, of either kind."""

    pipe: Connection

    def terminate(self) -> None: ...

    def kill(self) -> None: ...

    def wait(self, within_s: float) -> int | None:
        """Return its exit code, negative for a signal; None if it still runs after that time."""


class CopiedProcess:
    """Fork of this process. ``other_pipes`` lead to the other workers.

    One that ``may_fork`` has no second thread, and is no daemon, which could have no children.
    """

    def __init__(self, job: Job, other_pipes: Sequence[Connection], *, may_fork: bool) -> None:
        context: Any = multiprocessing.get_context("fork")
        self.pipe: Connection
        self.pipe, theirs = context.Pipe()
        inherited = [self.pipe, *other_pipes]
        self._process = context.Process(target=_run_copy, args=(theirs, job, inherited, may_fork))
        self._process.daemon = not may_fork
        with theirs, interrupts_blocked():
            self._process.start()

    def terminate(self) -> None:
        self._process.terminate()

    def kill(self) -> None:
        self._process.kill()

    def wait(self, within_s: float) -> int | None:
        self._process.join(within_s)
        code: int | None = self._process.exitcode
        return code


class NewProcess:
    """New process of Python with the import path of this one. It inherits ``descriptors``."""

    def __init__(self, descriptors: Sequence[int]) -> None:
        self._process, self.pipe = start_with_pipe(
            python_command("cluster.simulated.runs.worker_process"),
            descriptors,
            stdin=subprocess.PIPE,  # it closes with this process, however that ends
            env={**os.environ, "PYTHONPATH": import_path()},
        )

    def terminate(self) -> None:
        self._process.terminate()

    def kill(self) -> None:
        self._process.kill()

    def wait(self, within_s: float) -> int | None:
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(within_s)
            assert self._process.stdin is not None
            self._process.stdin.close()
        return self._process.returncode


def packed(job: Job) -> bytes:
    """Return the first message to a ``NewProcess``."""
    import cloudpickle  # copies do without it

    try:
        message: bytes = cloudpickle.dumps(job)
    except Exception as error:  # objects of users can raise anything
        message = cloudpickle.dumps(_failing_job(error))
    return message


def main() -> None:
    """Be a ``NewProcess``."""
    pipe = pipe_to_parent()
    call_at_end_of_input(lambda: exit_at_once(1))
    with suppress(EOFError, ConnectionError):
        message = pipe.recv_bytes()
        try:
            job = pickle.loads(message)
        except Exception as error:
            job = _failing_job(error)
        _serve(pipe, job)
    exit_at_once(0)  # the parent would wait while all modules are unloaded


def _failing_job(error: Exception) -> Job:
    failure = UnsentWork(0.0, f"it cannot be sent to another process ({error!r})")
    return lambda _: failure


def _run_copy(pipe: Connection, job: Job, inherited: Sequence[Connection], may_fork: bool) -> None:
    # Left open, the parent's ends of the pipes would hide that it hangs up.
    for end in inherited:
        end.close()
    if may_fork:
        _end_with_parent_without_thread()
    else:
        threading.Thread(target=_end_with_parent, daemon=True).start()
    with suppress(EOFError, ConnectionError):
        _serve(pipe, job)


def _end_with_parent() -> None:
    """End a copy with its parent, which cannot send a message when it is killed."""
    parent = multiprocessing.parent_process()
    assert parent is not None
    wait([parent.sentinel])
    exit_at_once(1)


def _end_with_parent_without_thread() -> None:
    parent = multiprocessing.parent_process()
    assert parent is not None
    die_with_parent()
    if os.getppid() != parent.pid:  # it has ended before that request
        exit_at_once(1)


def _serve(pipe: Connection, job: Job) -> None:
    """Run seeds as they arrive. Raises ``EOFError`` or ``ConnectionError`` when the pipe closes."""
    gc.freeze()  # these objects stay until the end
    while True:
        seed: int = pipe.recv()
        try:
            outcome = job(seed)
        except Exception as error:
            text = f"{type(error).__name__}: {error}"
            is_of_machine = machine_error_behind(error) is not None
            outcome = RunFailure(0.0, text, traceback.format_exc(), is_of_machine)
        with suppress(OSError, ValueError):
            sys.stdout.flush()  # policies of users may print, and this process may be killed
        pipe.send(outcome)


if __name__ == "__main__":
    main()
