"""Errors of the machine, such as a full disk. They show nothing about an emulated datacenter."""

from __future__ import annotations

import errno

#: Errors of sockets and time limits. Python counts them as ``OSError``, but a peer causes them.
_OF_PEERS = (ConnectionError, TimeoutError)

_ADVICE = {
    errno.ENOSPC: "free up disk space, or set TMPDIR and FUSION_HOME to folders on another disk",
    errno.EMFILE: "raise the limit with 'ulimit -n'",
}


def machine_error_behind(error: BaseException) -> OSError | MemoryError | None:
    """Return the error of the machine that ``error`` is, contains, or was raised from."""
    unvisited = [error]
    # The cause of an error can be the group that contains it.
    visited: list[BaseException] = []
    while unvisited:
        each = unvisited.pop(0)
        if isinstance(each, OSError | MemoryError) and not isinstance(each, _OF_PEERS):
            return each
        visited.append(each)
        members = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
        causes = (*members, each.__cause__)
        unvisited += (it for it in causes if it is not None and it not in visited)
    return None


def explain_machine_error(error: OSError | MemoryError) -> str:
    """Return a sentence with the cause of ``error``, and its path if it has one."""
    if isinstance(error, MemoryError):
        return "this machine is out of memory"
    advice = _ADVICE.get(error.errno or 0)
    return f"system error: {error}" + (f"; {advice}" if advice else "")
