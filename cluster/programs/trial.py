"""Trial of all namespaces that programs need, in a process of its own.

    python -m cluster.programs.trial [TOOL ARGUMENTS]

It prints the reason of a failure, and exits with 1. With a tool, it tries that in a new network.
"""

from __future__ import annotations

import os
import sys

from cluster.programs import kernel


def main() -> int:
    try:
        kernel.become_user(0, 0)  # as the supervisor does
        kernel.become_user(0, 0)  # and the first process of a machine
        kernel.unshare(kernel.NETWORK | kernel.PROCESSES | kernel.MOUNTS | kernel.HOST_NAME)
        if sys.argv[1:]:
            os.execv(sys.argv[1], sys.argv[1:])
        if child := os.fork():
            return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        flags = kernel.NO_SETUID | kernel.NO_DEVICES | kernel.NO_EXECUTION
        kernel.mount("proc", "/proc", "proc", flags)
        kernel.become_user(1000, 1000)
    except OSError as error:
        print(error.strerror)
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
