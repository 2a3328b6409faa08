"""Work in a process without other threads, like that of the command line.

Earlier tests leave threads of libraries behind. Beside these, a campaign cannot fork, and each of
its workers needs seconds to import everything again.
"""

from __future__ import annotations

import multiprocessing
import os
from collections.abc import Callable
from functools import cache
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess

from cluster.files.datacenter.schema.schema import DatacenterFile
from tests.support.plugins.demo_timers import set_default_platform

PATIENCE_S = 120.0
PRELOADED = "tests.support.commands.preloaded"
_EXIT_S = 5.0


@cache
def _copies():
    """Return a context that forks processes from one that has already loaded slow modules."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([PRELOADED])
    return context


def begin_alone(work: Callable[..., object], *arguments: object) -> BaseProcess:
    """Start ``work``, a function at the top level of a module, in such a process."""
    process = _copies().Process(target=_begin, args=(DatacenterFile.platform, work, *arguments))
    process.start()
    return process


def _begin(platform: str, work: Callable[..., object], *arguments: object) -> None:
    set_default_platform(platform)  # the server has that of the test that started it
    work(*arguments)


def alone(work: Callable[..., object], *arguments: object, patience_s: float = PATIENCE_S) -> None:
    """Run ``work`` in such a process; fail if it fails, after its own error message."""
    process = begin_alone(work, *arguments)
    process.join(patience_s)
    process.kill()
    assert process.exitcode == 0


def result_alone[T](work: Callable[..., T], *arguments: object) -> T:
    """Return the result of ``work`` in such a process, which has the environment of the test."""
    ours, theirs = _copies().Pipe()
    with theirs:
        process = begin_alone(_send_result, theirs, dict(os.environ), work, *arguments)
    try:
        return ours.recv()
    except EOFError:
        raise AssertionError(f"{work.__name__} has failed; see the captured stderr") from None
    finally:
        ours.close()
        process.join(_EXIT_S)
        process.kill()


def _send_result(
    pipe: Connection, environment: dict[str, str], work: Callable[..., object], *arguments: object
) -> None:
    os.environ.clear()
    os.environ.update(environment)
    pipe.send(work(*arguments))
