"""First process of a machine: makes its namespaces, and starts and signals the processes in them.

    python -m cluster.programs.init

Standard input is a socket to the supervisor, with one JSON document in each packet. When that
closes, for whatever reason, this process ends, and the kernel kills all others of the machine. Its
parent only waits for that, so its exit means that all are gone.
"""

from __future__ import annotations

import fcntl
import json
import os
import select
import signal
import socket
import termios
from contextlib import suppress

from cluster.programs import kernel

TYPE_CHECKING = False  # typing takes long to import, and each boot waits for this module

if TYPE_CHECKING:
    from typing import Any, NoReturn

#: Size of the longest packet.
MOST_BYTES = 200_000

_NAMESPACES = kernel.NETWORK | kernel.PROCESSES | kernel.MOUNTS | kernel.HOST_NAME | kernel.IPC
_PLAIN = kernel.NO_SETUID | kernel.NO_DEVICES

#: Settings of the machine's own network: its user may use all ports, and ping.
_SETTINGS = {"ip_unprivileged_port_start": "0", "ping_group_range": "0 0"}


def main() -> None:
    channel = socket.socket(fileno=0)
    with suppress(ConnectionError):
        if first := channel.recv(MOST_BYTES):
            settings = json.loads(first)
            try:
                _enter_namespaces(channel)
                _prepare(settings)
            except OSError as error:
                _send(channel, id=settings["id"], error=str(error.strerror))
                return
            _send(channel, id=settings["id"])
            _serve(channel, settings["user"], settings["group"])


def _enter_namespaces(channel: socket.socket) -> None:
    """Return in process 1 of new namespaces."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # without a handler, programs cannot signal it
    kernel.unshare(_NAMESPACES)
    if child := os.fork():
        channel.close()
        os.waitpid(child, 0)
        os._exit(0)
    kernel.end_with_parent()


def _prepare(settings: dict[str, Any]) -> None:
    kernel.mount("none", "/", "", kernel.RECURSIVE | kernel.SLAVE)
    kernel.mount("proc", "/proc", "proc", _PLAIN | kernel.NO_EXECUTION)
    for source, target in settings["files"]:
        kernel.mount(source, target, "", kernel.BIND)
    for folder in settings["empty"]:
        kernel.mount("tmpfs", folder, "tmpfs", _PLAIN)
    socket.sethostname(settings["name"])
    for name, value in _SETTINGS.items():
        with suppress(OSError):  # old kernels lack them
            kernel.write(f"/proc/sys/net/ipv4/{name}", value)


def _serve(channel: socket.socket, user: int, group: int) -> None:
    woken, wake = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
    while True:
        readable, _, _ = select.select([channel.fileno(), woken], [], [])
        if woken in readable:
            os.read(woken, 4096)
            _report_ends(channel)
        if channel.fileno() in readable:
            packet, streams, _, _ = socket.recv_fds(channel, MOST_BYTES, 3)
            if not packet:
                return
            order = json.loads(packet)
            if "signal" in order:
                with suppress(ProcessLookupError):
                    os.kill(order["pid"], order["signal"])
                _send(channel, id=order["id"])
            else:
                _send(channel, id=order["id"], **_start(order, streams, user, group))


def _report_ends(channel: socket.socket) -> None:
    with suppress(ChildProcessError):
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            _send(channel, ended=ended[0], code=os.waitstatus_to_exitcode(ended[1]))


def _start(order: dict[str, Any], streams: list[int], user: int, group: int) -> dict[str, Any]:
    """Start a process; return its id, or the reason why it cannot run."""
    failure, report = os.pipe()
    try:
        if not (pid := os.fork()):
            _execute(order, streams, user, group, report)
    except OSError as error:
        os.write(report, str(error.strerror).encode())
    for descriptor in (report, *streams):
        os.close(descriptor)
    with os.fdopen(failure, errors="replace") as file:
        reason = file.read()
    return {"error": reason} if reason else {"pid": pid}


def _execute(
    order: dict[str, Any], streams: list[int], user: int, group: int, report: int
) -> NoReturn:
    try:
        os.setsid()
        for number, descriptor in enumerate(streams):
            os.dup2(descriptor, number)
            os.close(descriptor)
        if order["terminal"]:
            fcntl.ioctl(0, termios.TIOCSCTTY, 0)
        for ignored in signal.valid_signals():
            if signal.getsignal(ignored) is signal.SIG_IGN:
                signal.signal(ignored, signal.SIG_DFL)
        kernel.become_user(user, group)
        os.chdir(order["folder"])
        os.execvpe(order["run"][0], order["run"], order["environment"])
    except Exception as error:
        os.write(report, str(getattr(error, "strerror", error)).encode())
    finally:
        os._exit(127)


def _send(channel: socket.socket, **message: object) -> None:
    channel.send(json.dumps(message).encode())


if __name__ == "__main__":
    main()
