"""The Ray actor on a node: it starts the process that runs seeds, and passes messages on."""

from __future__ import annotations

import subprocess
import threading
from contextlib import suppress
from multiprocessing.connection import Connection
from queue import Empty, SimpleQueue

from cluster.live import child_process
from cluster.live.actors.actors import ActorStart
from cluster.live.run.machine import process_space
from cluster.live.run.process_table import myself
from cluster.tools.ray_campaigns.code_version import CodeVersion, code_version

#: Time limit for a process to end its workers and delete their files.
_END_S = 3.0


class NodeActor:
    """Passes messages to and from the process that has the present task."""

    def __init__(self, name: str, version: CodeVersion) -> None:
        difference = version.difference(code_version())
        self._start = ActorStart(myself(name), process_space(), difference)
        self._process: subprocess.Popen[bytes] | None = None
        self._pipe: Connection | None = None
        self._arrived: SimpleQueue[bytes | str] = SimpleQueue()

    def describe_start(self) -> ActorStart:
        return self._start

    def begin(self, task: bytes) -> None:
        """End the process that there is, and start another one with ``task``."""
        self.end()
        self._process, self._pipe = child_process.start("cluster.tools.ray_campaigns.node_process")
        threading.Thread(target=self._read, args=(self._process, self._pipe), daemon=True).start()
        self.send(task)

    def end(self) -> None:
        """End the process, if there is one."""
        if self._process is None:
            return
        former, self._process = self._process, None
        former.terminate()
        try:
            former.wait(_END_S)
        except subprocess.TimeoutExpired:
            former.kill()

    def send(self, message: bytes) -> None:
        assert self._pipe is not None
        self._pipe.send_bytes(message)

    def receive(self) -> list[bytes]:
        """Return what has arrived, at least one message. Fails if the process has ended."""
        found = [self._arrived.get()]
        while True:
            try:
                found.append(self._arrived.get_nowait())
            except Empty:
                break
        messages = [each for each in found if isinstance(each, bytes)]
        if len(messages) < len(found):
            raise RuntimeError(next(each for each in found if isinstance(each, str)))
        return messages

    def _read(self, process: subprocess.Popen[bytes], pipe: Connection) -> None:
        with pipe:
            with suppress(EOFError, OSError):
                while True:
                    self._arrived.put(pipe.recv_bytes())
            code = process.wait()
            if process is self._process:
                self._arrived.put(f"the process that runs seeds exited with code {code}")
