"""Work in a process without other threads, like that of the command line."""

from __future__ import annotations

import multiprocessing
from collections.abc import Callable
from multiprocessing.context import ForkServerProcess

PATIENCE_S = 120.0

#: Forks processes from one that has already loaded slow modules.
_COPIES = multiprocessing.get_context("forkserver")
_COPIES.set_forkserver_preload(
    ["pytest", "cluster.tools.chaos.seeds", "tests.support.small_worlds"]
)


def begin_alone(work: Callable[..., object], *arguments: object) -> ForkServerProcess:
    """Start ``work``, a function at the top level of a module, in such a process."""
    process = _COPIES.Process(target=work, args=arguments)
    process.start()
    return process


def alone(work: Callable[..., object], *arguments: object, patience_s: float = PATIENCE_S) -> None:
    """Run ``work`` in such a process; fail if it fails, after its own error message."""
    process = begin_alone(work, *arguments)
    process.join(patience_s)
    process.kill()
    assert process.exitcode == 0
