"""Temporary folder that is removed however this process ends, without a signal handler."""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster.system.children import Separation, start

#: Script that waits for the end of its input, which closes when this process dies. It removes the
#: folder three times, since programs may write for a moment longer.
_CLEANER = """
trap '' TERM HUP; read -r _
for pause in 0 1 1; do sleep $pause; chmod -R u+rwX "$1"; rm -rf "$1"; done
"""

#: The same for Windows, which has no such shell.
_PYTHON_CLEANER = """
import shutil, sys, time
sys.stdin.buffer.readline()
for pause_s in (0, 1, 1):
    time.sleep(pause_s)
    shutil.rmtree(sys.argv[1], ignore_errors=True)
"""


@contextmanager
def scratch_folder() -> Iterator[Path]:
    """Yield a new folder. Unlike with ``TemporaryDirectory``, the exit of a fork leaves it."""
    folder = tempfile.mkdtemp(prefix="fusion-")
    command = ["/bin/sh", "-c", _CLEANER, "fusion-cleaner", folder]
    if sys.platform == "win32":
        command = [sys.executable, "-IS", "-c", _PYTHON_CLEANER, folder]
    cleaner = start(
        command,
        Separation.NO_TERMINAL,
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        cwd="/",
    )
    try:
        yield Path(folder)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
        if Path(folder).exists():  # a program has left folders without write access, or open files
            cleaner.communicate(b"\n")
        else:
            cleaner.kill()
            cleaner.communicate()
