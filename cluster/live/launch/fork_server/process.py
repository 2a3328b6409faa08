"""Start and end of the fork server, by the process that starts Ray."""

from __future__ import annotations

import os
import socket
import subprocess
from contextlib import suppress
from pathlib import Path

from cluster.live.launch.fork_server import client
from cluster.runtime.children import python_command

SERVER = "cluster.live.launch.fork_server.server"

#: Copies have none of the threads that these libraries would start at their import.
_WITHOUT_THREADS = {"OPENBLAS_NUM_THREADS": "1", "OMP_NUM_THREADS": "1"}


class ForkServer:
    """A server with its socket in a private folder. It ends with this process at the latest."""

    def __init__(self, folder: Path, module: str = SERVER) -> None:
        """Start it; clients wait until it is ready. Raises ``OSError``."""
        self.path = folder / "forks"
        self._output = folder / "fork-server.err"
        with (
            socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as listener,
            self._output.open("ab") as output,
        ):
            listener.bind(str(self.path))
            listener.listen(socket.SOMAXCONN)
            self._process = subprocess.Popen(
                # The folder marks it as a process of the run.
                python_command(module, str(listener.fileno()), str(folder)),
                pass_fds=[listener.fileno()],
                stdin=subprocess.PIPE,
                bufsize=0,
                stdout=output,
                stderr=output,
                cwd="/",
                env={**os.environ, **_WITHOUT_THREADS},
            )

    @property
    def pid(self) -> int:
        return self._process.pid

    @property
    def client_arguments(self) -> list[str]:
        """Arguments for Python that go before those of a worker."""
        return ["-IS", client.__file__, str(self.path), str(self.pid)]

    def serve(self, raylet: int) -> None:
        """Have it make workers for the raylet with this pid."""
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):  # it has ended, so clients do without it
            self._process.stdin.write(b"%d\n" % raylet)

    def failure(self) -> str:
        """Return "" unless a client has given up on it, and then its last message."""
        if self.path.exists():
            return ""
        lines = self._output.read_text(encoding="utf-8", errors="replace").splitlines()
        return lines[-1] if lines else "see raylet.err in the Ray logs"

    def close(self) -> None:
        """End the server; its copies go on."""
        self.path.unlink(missing_ok=True)
        with self._process:
            self._process.kill()
