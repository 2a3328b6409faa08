"""Process in which policies of users decide: ``python -m cluster.live.policies.worker``.

The system ends it if it does not answer in time, and on Linux as soon as the VRM has crashed.
"""

from __future__ import annotations

import ctypes
import os
import pickle
import resource
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from cluster.live.child_process import pipe_to_parent
from cluster.live.policies.messages import (
    Answer,
    Balance,
    Check,
    Loaded,
    Place,
    Question,
    Setup,
    Start,
)
from cluster.runtime.policies import files
from cluster.runtime.policies import loading as policy
from cluster.runtime.policies.in_process import DirectPolicies
from fusion.errors import InvalidInput
from fusion.policy.balancing.state import Plan
from fusion.policy.placement import POLICIES, Decision

#: Sends a signal to a process when the thread that started it ends.
_PR_SET_PDEATHSIG = 1

#: Share of the machine's memory that the process can have, and the largest file and output.
MEMORY_SHARE = 0.25
FILE_BYTES = 2**30
OUTPUT_BYTES = 2**20


def main() -> None:
    pipe = pipe_to_parent()
    os.set_inheritable(pipe.fileno(), False)
    with suppress(AttributeError, OSError):
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
    _limit_resources()
    with suppress(EOFError, ConnectionError):
        setup: Setup = pipe.recv()
        with _time_limit(setup.limit_s):
            decider = Decider(setup)
        pipe.send(decider.loaded)
        while not decider.loaded.mistake:
            limit_s, content = pipe.recv()
            with _time_limit(limit_s):
                answer = pickle.dumps(decider.answer(pickle.loads(content)))
            pipe.send_bytes(answer)
            _shorten_output()


class Decider:
    """Policies that answer the questions of the VRM."""

    def __init__(self, setup: Setup) -> None:
        self._failure = ""
        self._policies = DirectPolicies()
        if setup.run is not None:
            files.receive_stored(setup.run)
        try:
            sources = policy.all_sources(setup.datacenter)
            self._policies = DirectPolicies.of(setup.datacenter, sources)
            self.loaded = Loaded(
                placing=frozenset(self._policies.placement),
                planning=frozenset(self._policies.agents),
                yielding=self._policies.yielding,
            )
        except InvalidInput as mistake:
            self.loaded = Loaded(mistake=str(mistake))
        self._policies.follow(self._note)

    def _note(self, _: str, why: str) -> None:
        self._failure = self._failure or why

    def answer(self, question: Question) -> Answer:
        """Return the decision, and the first failure on the way there."""
        self._failure = ""
        found = self._decide(question)
        return Answer(found, self._failure)

    def _decide(self, question: Question) -> list[Decision] | Decision | Plan | str:
        match question:
            case Start(cluster, requests, initial, hosts):
                return self._policies.place_now(cluster, requests, initial, hosts)
            case Place(cluster, request, hosts):
                chosen = self._policies.placement_of(cluster.name)
                return (chosen or POLICIES[cluster.placement]).place(request, hosts)
            case Balance(cluster, state):
                return self._policies.plan_now(cluster, state)
            case Check(settings):
                try:
                    self._policies.check(settings)
                except InvalidInput as mistake:
                    return str(mistake)
                return ""


@contextmanager
def _time_limit(limit_s: float) -> Iterator[None]:
    """End the process if the block computes longer, also when the VRM is not there to do so."""
    signal.signal(signal.SIGPROF, signal.SIG_DFL)
    signal.setitimer(signal.ITIMER_PROF, limit_s * (os.cpu_count() or 1))
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


def _limit_resources() -> None:
    memory_bytes = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    limits = {
        resource.RLIMIT_DATA: int(memory_bytes * MEMORY_SHARE),
        resource.RLIMIT_FSIZE: FILE_BYTES,
    }
    for kind, most in limits.items():
        _, hard = resource.getrlimit(kind)
        limit = most if hard == resource.RLIM_INFINITY else min(most, hard)
        resource.setrlimit(kind, (limit, limit))
    with suppress(OSError):  # where memory runs out, the system ends this process first
        Path("/proc/self/oom_score_adj").write_text("1000", encoding="ascii")


def _shorten_output() -> None:
    """Drop what policies have printed so far if it is long."""
    for stream in (sys.stdout, sys.stderr):
        stream.flush()
        with suppress(OSError):
            if os.fstat(stream.fileno()).st_size > OUTPUT_BYTES:
                os.ftruncate(stream.fileno(), 0)


if __name__ == "__main__":
    main()
