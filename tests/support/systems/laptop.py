"""A user's laptop: the installed command, in a folder with a space and an accent in its name."""

from __future__ import annotations

import ctypes
import json
import os
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

WINDOWS = sys.platform == "win32"
#: Wine does not show which process has a socket.
WINE = WINDOWS and hasattr(ctypes.WinDLL("ntdll"), "wine_get_version")
MACOS_IMITATION = Path(__file__).with_name("macos")

#: Time limit for a command or a condition. Under Wine, a launch on Ray takes minutes.
PATIENCE_S = 600.0

only_on_windows = pytest.mark.skipif(not WINDOWS, reason="it needs Windows")

#: Program that presses Ctrl-C in the console of another process.
_CTRL_C = """
import ctypes, sys
kernel = ctypes.WinDLL("kernel32")
kernel.FreeConsole()
assert kernel.AttachConsole(int(sys.argv[1]))
kernel.SetConsoleCtrlHandler(None, True)
assert kernel.GenerateConsoleCtrlEvent(0, 0)
"""


def until(condition, what):
    """Return the first true result of ``condition``."""
    give_up_s = time.monotonic() + PATIENCE_S
    while not (found := condition()):
        assert time.monotonic() < give_up_s, f"waited in vain for {what}"
        time.sleep(0.02)
    return found


class Started:
    """A program with a terminal of its own, whose outputs go to files through pipes."""

    def __init__(self, process, encoding):
        self.process = process
        self._encoding = encoding
        self.out = self.err = ""

    def end(self, code=0):
        """Wait for its end, check its exit code unless that is None, and return its result."""
        outputs = self.process.communicate(timeout=PATIENCE_S)
        self.out, self.err = (each.decode(self._encoding).replace("\r\n", "\n") for each in outputs)
        assert code in (None, self.process.returncode), f"{self.out}\n{self.err}"
        assert "Traceback" not in self.err, self.err
        return self.out

    def press_ctrl_c(self):
        if WINDOWS:
            command = [sys.executable, "-c", _CTRL_C, str(self.process.pid)]
            subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=True)
        else:
            os.killpg(self.process.pid, signal.SIGINT)


class Laptop:
    """Runs programs below ``place``. Their pipes have the code page of Windows."""

    encoding = "cp1252"

    def __init__(self, place, *, imitates_macos):
        self.folder = place / "café estate"
        self.home = self.folder / "home"
        self.temporary = place / "tmp é"
        self.folder.mkdir()
        self.temporary.mkdir()
        if not WINDOWS:  # other tests run meanwhile, and all have to know each other's ports
            registry = Path(tempfile.gettempdir(), f"fusion-ports-{os.getuid()}")
            registry.mkdir(mode=0o700, exist_ok=True)
            (self.temporary / registry.name).symlink_to(registry)
        self.variables = {
            **{name: value for name, value in os.environ.items() if not name.startswith("RAY_")},
            **dict.fromkeys(("TMPDIR", "TEMP", "TMP"), str(self.temporary)),
            "FUSION_HOME": str(self.home),
            "FUSION_TEST_LAPTOP": str(place),
            "PYTHONIOENCODING": self.encoding,
        }
        self.variables.pop("PYTEST_XDIST_WORKER", None)
        if imitates_macos:
            self.variables["PYTHONPATH"] = str(MACOS_IMITATION)

    def remove_ray(self):
        """Have the imitation of macOS be that of an Intel Mac."""
        self.variables["FUSION_TEST_WITHOUT_RAY"] = "1"

    def write(self, name, text):
        """Write a file as Notepad does, with the line ends of Windows."""
        (self.folder / name).write_text(text, encoding="utf-8", newline="\r\n")

    def start(self, program, *words):
        """Start ``fusion``, ``python`` or ``pytest``."""
        scripts = sysconfig.get_path("scripts")
        file = sys.executable if program == "python" else shutil.which(program, path=scripts)
        terminal = (
            {"creationflags": subprocess.CREATE_NO_WINDOW}
            if WINDOWS
            else {"start_new_session": True}
        )
        process = subprocess.Popen(
            [file, *map(str, words)],
            cwd=self.folder,
            env=self.variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            **terminal,
        )
        return Started(process, self.encoding)

    def fusion(self, *words, code=0):
        return self.start("fusion", *words).end(code)

    def json(self, *words, code=0):
        return json.loads(self.fusion(*words, "--json", code=code))

    def refusal(self, *words):
        """Return the one line with which a command is refused."""
        command = self.start("fusion", *words)
        command.end(code=2)
        (line,) = command.err.splitlines()
        return line

    def python(self, source):
        self.write("script.py", source)
        return self.start("python", "script.py").end()

    def processes(self):
        """Return all running processes that were started here, with their descendants."""
        found = []
        for process in psutil.process_iter():
            with suppress(psutil.Error, OSError):
                mark = process.environ().get("FUSION_TEST_LAPTOP")
                if mark == self.variables["FUSION_TEST_LAPTOP"]:
                    found.append(process)
        return found

    def wait_until_nothing_runs(self):
        until(lambda: not self.processes(), "the end of all processes")

    def close(self):
        for process in self.processes():
            with suppress(psutil.Error):
                process.kill()
