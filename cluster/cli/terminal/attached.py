"""A command in a VM or among the clients, attached to the streams and the terminal of this one."""

from __future__ import annotations

import fcntl
import os
import select
import signal
import sys
import termios
import tty
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import Any

from cluster.programs.client import Call, SupervisorClient
from cluster.programs.commands import Command, rest_of

_PASSED = (signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGHUP)
_CTRL_C = b"\x03"
_CHUNK_BYTES = 1 << 16


def run_attached(client: SupervisorClient, command: Command) -> Mapping[str, Any]:
    """Return the result of the request ``exec``. Raises ``FusionError``.

    Signals go to the command. A paused one cannot answer them, so they kill it.
    """
    with ExitStack() as held:
        signals = held.enter_context(_signals_as_bytes())
        if _is_in_foreground():
            terminal, theirs = os.openpty()
            held.callback(os.close, terminal)
            with os.fdopen(theirs, "rb"):  # closes it
                termios.tcsetattr(theirs, termios.TCSANOW, termios.tcgetattr(0))
                _copy_size(terminal)
                streams = theirs, theirs, theirs if os.isatty(2) else 2
                call = command.start(client, streams, terminal=True)
            os.set_blocking(terminal, False)
            held.callback(termios.tcsetattr, 0, termios.TCSADRAIN, termios.tcgetattr(0))
            tty.setraw(0, termios.TCSANOW)
        else:
            terminal, call = None, command.start(client, (0, 1, 2))
        return _Relay(held.enter_context(closing(call)), signals, terminal).run()


class _Relay:
    """Passes signals to ``call``, and bytes between this terminal and that of the command."""

    def __init__(self, call: Call, signals: int, terminal: int | None) -> None:
        self._call = call
        self._terminal = terminal
        self._is_paused = False
        self._given_up = 0  # signal that came during a pause
        self._typed = b""
        self._readers: dict[int, Callable[[int], None]] = {
            call.connection.fileno(): self._read_answer,
            signals: self._read_signals,
        }
        if terminal is not None:
            self._readers |= {0: self._read_keys, terminal: self._read_output}

    def run(self) -> Mapping[str, Any]:
        while not self._call.is_over:
            if self._given_up:
                failure = "the command was killed because its VM is paused"
                return {"exit_code": -self._given_up, "failure": failure}
            full = [self._terminal] if self._typed and self._terminal is not None else []
            readable, writable, _ = select.select([*self._readers], full, [])
            for descriptor in readable:
                self._readers[descriptor](descriptor)
            for terminal in writable:
                self._type(terminal)
        if self._terminal is not None:
            _show(rest_of(self._terminal))
        result: Mapping[str, Any] = self._call.result
        return result

    def _read_answer(self, _: int) -> None:
        for item in self._call.read():
            self._is_paused = item["paused"]

    def _read_signals(self, signals: int) -> None:
        for number in os.read(signals, 64):
            if number == signal.SIGWINCH:
                if self._terminal is not None:
                    _copy_size(self._terminal)
            elif self._is_paused:
                self._given_up = number
            elif not self._call.is_over:
                self._call.send(number)

    def _read_keys(self, keys: int) -> None:
        typed = self._read(keys)
        self._typed += typed
        if self._is_paused and _CTRL_C in typed:
            self._given_up = signal.SIGINT

    def _read_output(self, terminal: int) -> None:
        _show(self._read(terminal))

    def _type(self, terminal: int) -> None:
        try:
            self._typed = self._typed[os.write(terminal, self._typed) :]
        except BlockingIOError:
            pass
        except OSError:
            self._typed = b""

    def _read(self, descriptor: int) -> bytes:
        try:
            data = os.read(descriptor, _CHUNK_BYTES)
        except BlockingIOError:
            return b""
        except OSError:  # the other side of a terminal has closed it
            data = b""
        if not data:
            del self._readers[descriptor]
        return data


def _is_in_foreground() -> bool:
    """Return whether input and output are a terminal, whose settings this process may change."""
    if not (os.isatty(0) and os.isatty(1)):
        return False
    try:
        return os.tcgetpgrp(0) == os.getpgrp()
    except OSError:  # it is not the controlling terminal, so no shell has a claim to it
        return True


def _copy_size(terminal: int) -> None:
    with suppress(OSError):
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, fcntl.ioctl(0, termios.TIOCGWINSZ, bytes(8)))


def _show(data: bytes) -> None:
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()


@contextmanager
def _signals_as_bytes() -> Iterator[int]:
    """Yield a descriptor with the numbers of signals. Those that are ignored stay so."""
    with ExitStack() as held:
        reading, writing = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        held.callback(os.close, reading)
        held.callback(os.close, writing)
        held.callback(signal.set_wakeup_fd, signal.set_wakeup_fd(writing))
        for number in (*_PASSED, signal.SIGWINCH):
            if signal.getsignal(number) is not signal.SIG_IGN:
                held.callback(signal.signal, number, signal.signal(number, lambda *_: None))
        yield reading
