"""Process in which policies of users decide, as the VRM sees it."""

from __future__ import annotations

import pickle
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path

import structlog

from cluster.live import child_process
from cluster.live.policies.messages import Answer, Loaded, Question, Setup
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.system.children import kill_with_descendants
from cluster.system.pipes import Connection
from cluster.system.resources import has_exceeded_processor_time
from fusion.errors import FusionError
from fusion.units import format_duration

log = structlog.get_logger()

#: Failures in a row after which a process rests, and for how long.
PATIENCE = 3
REST_S = 60.0

_RESTS = f"it is suspended for {format_duration(REST_S)} after {PATIENCE} failures in a row"

_BUSY = "is busy with another decision"

_WORKER = "cluster.live.policies.worker"

#: Size of a question that the system always accepts at once.
_BUFFERED_BYTES = 2**16

#: Wall time between two checks of the time that a policy has taken.
_POLL_S = 0.02


class NoAnswer(FusionError):
    """The process of a policy did not answer. ``blameless`` if it could not have."""

    def __init__(self, why: str, *, blameless: bool = False) -> None:
        super().__init__(why)
        self.blameless = blameless


class PolicyProcess:
    """Starts the process, and does so again after it has ended or was too slow.

    A thread does all that may take time. What policies print is added to the file ``output``.
    """

    def __init__(self, setup: Setup, output: Path) -> None:
        self._setup, self._output = setup, output
        self._log = log.bind(output=output.name)
        self._process: subprocess.Popen[bytes] | None = None
        self._pipe: Connection | None = None
        self._late = False  # it was ended here, since it was too slow
        self._is_over = False
        self._is_behind = False
        self._failures = 0  # in a row
        self._why = ""  # it failed the last time
        self._rests_until_s = 0.0
        #: Last message of a process after its start.
        self.loaded: Loaded | None = None
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=output.stem)
        self._ready = threading.Event()

    # For the thread of the VRM

    def load(self) -> Future[None]:
        """Start the process; return when it is ready, or why not."""
        return self._thread.submit(self._load)

    def ask(self, question: Question, limit_s: float) -> Future[Answer]:
        """Return the coming answer; its exception is ``NoAnswer``."""
        content = pickle.dumps(question)  # here, since the VRM changes its arrays
        return self._thread.submit(self._answer, content, limit_s)

    def ask_now(self, question: Question, limit_s: float, wait_s: float) -> Answer:
        """Return the answer, for which the VRM waits up to ``wait_s``. Raises ``NoAnswer``, at once
        if the process is not ready, or still busy with what the VRM has waited for.
        """
        if not self._ready.is_set():
            raise self._absent()
        if self._is_behind:
            raise NoAnswer(_BUSY, blameless=True)
        coming = self.ask(question, limit_s)
        if self._comes_within(wait_s, lambda poll_s: bool(wait([coming], poll_s).done)):
            return coming.result()
        self._is_behind = True
        if coming.cancel():
            raise NoAnswer(_BUSY, blameless=True)
        raise NoAnswer("did not respond in time")

    def stopwatch(self) -> ProcessStopwatch:
        """Return a watch of the time that the process takes; a busy machine does not add to it."""
        process = self._process
        return ProcessStopwatch(0 if process is None else process.pid)

    def _comes_within(self, limit_s: float, comes: Callable[[float], bool]) -> bool:
        """Return whether something ``comes`` before the process has taken ``limit_s``."""
        if comes(min(_POLL_S, limit_s)):  # the usual case needs no stopwatch
            return True
        watch = self.stopwatch()
        while watch.read_s() < limit_s - _POLL_S:
            if comes(_POLL_S):
                return True
        return False

    def end(self) -> None:
        """End the process for good."""
        self._is_over = True
        self._thread.shutdown(wait=False, cancel_futures=True)
        self._end_late()

    # For its own thread

    def _answer(self, content: bytes, limit_s: float) -> Answer:
        try:
            return self._exchange(content, limit_s)
        finally:
            self._is_behind = False

    def _exchange(self, content: bytes, limit_s: float) -> Answer:
        why = ""
        if self._process is not None and self._process.poll() is not None:
            why = self._end()  # somebody ended it, and the next one answers
        process, pipe = self._start()
        # A thread takes as long as a small decision.
        with self._limited(limit_s) if len(content) > _BUFFERED_BYTES else nullcontext():
            try:
                pipe.send((limit_s, content))
                if not self._comes_within(limit_s, pipe.poll):
                    self._end_late()
                answer: Answer = pickle.loads(pipe.recv_bytes())
                self._failures = 0
                return Answer(answer.found, answer.failure or why)
            except EOFError, OSError:
                process.wait()
            except Exception:  # a policy has written to the pipe, or its objects are in the answer
                self._end()
                raise self._failed("sent an unreadable response") from None
        raise self._failed(self._end(limit_s))

    def _load(self) -> None:
        self._start()

    def _start(self) -> tuple[subprocess.Popen[bytes], Connection]:
        """Return the process and its pipe; start it if necessary."""
        if self._process is not None and self._pipe is not None:
            return self._process, self._pipe
        if self._is_over or self._rests:
            raise self._absent()
        self._process, self._pipe = process, pipe = child_process.start(_WORKER, self._output)
        with self._limited(self._setup.limit_s):
            try:
                pipe.send(self._setup)
                loaded: Loaded = pipe.recv()
            except EOFError, OSError:
                loaded = Loaded()
                process.wait()
        if process.returncode is not None or loaded.mistake:
            why = self._end(self._setup.limit_s)
            raise self._failed(loaded.mistake or f"{why} while loading")
        self.loaded = loaded
        self._ready.set()
        self._log.info("policies loaded", pid=process.pid)
        return process, pipe

    def _failed(self, why: str) -> NoAnswer:
        """Count a failure, and have the process started again, perhaps after a rest."""
        if self._is_over:
            return NoAnswer("was stopped along with the VRM", blameless=True)
        self._log.warning("policies failed", why=why)
        self._failures, self._why = self._failures + 1, why
        rests = self._failures >= PATIENCE
        if rests:
            self._failures, self._rests_until_s = 0, time.monotonic() + REST_S  # noqa: TID251 - a relay is elsewhere
        again = threading.Timer(REST_S if rests else 0.0, self._start_again)
        again.daemon = True
        again.start()
        return NoAnswer(why)

    @property
    def _rests(self) -> bool:
        return time.monotonic() < self._rests_until_s  # noqa: TID251 - a relay is elsewhere

    def _absent(self) -> NoAnswer:
        """Return the reason why there is no process now."""
        if self._rests:
            return NoAnswer(f"{self._why}; {_RESTS}")
        return NoAnswer("is still loading", blameless=True)

    def _start_again(self) -> None:
        with suppress(RuntimeError):  # the VRM has ended
            self._thread.submit(self._load)

    def _end(self, limit_s: float = 0.0) -> str:
        """Clear the process away; return how it ended, as the end of a sentence."""
        self._ready.clear()
        process, pipe, late = self._process, self._pipe, self._late
        self._process, self._pipe, self._late = None, None, False
        assert process is not None
        assert pipe is not None
        pipe.close()
        kill_with_descendants(process)
        code = process.wait()
        if has_exceeded_processor_time(code) or late:
            return _too_slow(limit_s)
        if code < 0:
            return f"was killed by signal {-code} ({signal.Signals(-code).name})"
        return f"exited with code {code}"

    @contextmanager
    def _limited(self, limit_s: float) -> Iterator[None]:
        """End the process if the block takes it more than ``limit_s``."""
        is_over = threading.Event()

        def watch() -> None:
            if not self._comes_within(limit_s, is_over.wait):
                self._end_late()

        threading.Thread(target=watch, daemon=True).start()
        try:
            yield
        finally:
            is_over.set()

    def _end_late(self) -> None:
        self._late = True
        if self._process is not None:
            kill_with_descendants(self._process)


def _too_slow(limit_s: float) -> str:
    return f"did not respond within {limit_s:g} s"
