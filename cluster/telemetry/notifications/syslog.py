"""Syslog: each notification is a message by RFC 5424, over UDP or TCP."""

from __future__ import annotations

import os
import socket
import time
from codecs import BOM_UTF8
from datetime import UTC, datetime

from cluster.system import sockets
from cluster.telemetry.notifications.notification import AlarmChangeKind, Notification
from cluster.telemetry.notifications.receiver import TIME_LIMIT_S, NotDelivered
from fusion.settings.alarm_receivers import SYSLOG_PORTS, syslog_address

_LOCAL0 = 16
_INFORMATIONAL = 6
_SEVERITIES = {"critical": 2, "major": 3, "minor": 4, "warning": 5}

#: RFC 5424 reserves this enterprise number for examples; the emulator has none of its own.
_ENTERPRISE = 32473

#: Interval between two checks of a connection that is about to close.
_POLL_S = 0.01


class Syslog:
    """A syslog server. Over UDP, lost messages are not noticed."""

    def __init__(self, address: str) -> None:
        """Raise ``InvalidInput`` unless ``address`` is ``[udp://|tcp://]HOST[:PORT]``."""
        parts = syslog_address(address)
        host = parts.hostname or ""
        self._protocol, self._address = (
            parts.scheme,
            (host, parts.port or SYSLOG_PORTS[parts.scheme]),
        )
        self.name = f"syslog {parts.scheme}://{host}:{self._address[1]}"

    def send(self, notification: Notification) -> None:
        message = syslog_message(notification, datetime.now(UTC))
        try:
            if self._protocol == "tcp":
                with socket.create_connection(self._address, TIME_LIMIT_S) as connection:
                    connection.sendall(b"%d %s" % (len(message), message))
                    connection.shutdown(socket.SHUT_WR)
                    _wait_until_read(connection)
            else:
                family, kind, _, _, address = socket.getaddrinfo(
                    *self._address, type=socket.SOCK_DGRAM
                )[0]
                with socket.socket(family, kind) as datagrams:
                    datagrams.sendto(message, address)
        except OSError as error:
            raise NotDelivered(str(error)) from None


def _wait_until_read(connection: socket.socket) -> None:
    """Return once the receiver has read everything and closed the connection.

    Syslog has no answers, and a successful ``send`` means only that this machine has the bytes.
    Raises ``OSError`` where the receiver does not read them, or not in time.
    """
    deadline = time.monotonic() + TIME_LIMIT_S
    while connection.recv(4096):
        _check(deadline)
    # A receiver that closed too early resets the connection when the bytes arrive.
    while sockets.is_known_to_be_open(connection):
        _check(deadline)
        time.sleep(_POLL_S)
    if code := connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
        raise OSError(code, os.strerror(code))


def _check(deadline: float) -> None:
    if time.monotonic() > deadline:
        raise TimeoutError("timed out")


def syslog_message(notification: Notification, now: datetime) -> bytes:
    """Return a notification as a message of RFC 5424; a cleared alarm is informational."""
    alarm = notification.alarm
    cleared = notification.change is AlarmChangeKind.CLEARED
    severity = _INFORMATIONAL if cleared else _SEVERITIES.get(alarm["level"], _INFORMATIONAL)
    fields = {
        "serial": alarm["serial"],
        "name": alarm["name"],
        "number": alarm["number"],
        "level": alarm["level"],
        "cluster": alarm["cluster"],
        "host": alarm["host"],
        "vm": alarm["vm"],
        "object": alarm["object"],
    }
    data = "".join(f' {key}="{_escaped(str(each))}"' for key, each in fields.items() if each)
    sender = "".join(each if "!" <= each <= "~" else "-" for each in notification.datacenter)
    return (
        f"<{8 * _LOCAL0 + severity}>1 {now.isoformat(timespec='milliseconds')} "
        f"{sender[:255] or '-'} fusion - {notification.change} [alarm@{_ENTERPRISE}{data}] "
    ).encode() + _text(alarm["message"])


def _text(message: str) -> bytes:
    """Return the text of a message; RFC 5424 wants a byte-order mark if it is not ASCII."""
    line = _one_line(message)
    return line.encode() if line.isascii() else BOM_UTF8 + line.encode()


def _escaped(text: str) -> str:
    for special in ("\\", '"', "]"):
        text = text.replace(special, f"\\{special}")
    return _one_line(text)


def _one_line(text: str) -> str:
    return "".join(each if each.isprintable() else " " for each in text)
