"""Receivers of alarms outside the datacenter, and the form of their addresses.

Errors end up in reports, so they never quote an address: it may be a secret.
"""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import SplitResult, urlsplit

from fusion.errors import InvalidInput

#: Ports of syslog servers unless told otherwise.
SYSLOG_PORTS = {"udp": 514, "tcp": 601}


@dataclass(frozen=True, slots=True)
class AlarmReceivers:
    """Receivers in a datacenter file, which get alarms of ``levels``; without any, all alarms."""

    webhooks: tuple[str, ...] = ()
    syslog: tuple[str, ...] = ()
    levels: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.webhooks or self.syslog)


def web_address(url: str) -> SplitResult:
    """Return the parts of the complete URL of a web server. Raises ``InvalidInput``."""
    parts = _split(url.strip(), "a URL")
    if parts.scheme not in ("http", "https") or not parts.hostname:
        raise InvalidInput("this is not a web server URL; use the form https://example.org/alarms")
    if parts.username is not None:
        raise InvalidInput("remove the user name and password from the URL")
    return parts


def syslog_address(address: str) -> SplitResult:
    """Return the parts of ``[udp://|tcp://]HOST[:PORT]``. Raises ``InvalidInput``."""
    written = address.strip()
    parts = _split(written if "://" in written else f"udp://{written}", "an address")
    beyond = parts.path or parts.query or parts.username
    if parts.scheme not in SYSLOG_PORTS or not parts.hostname or beyond:
        raise InvalidInput("this is not a syslog server address; use the form udp://localhost:514")
    return parts


def _split(url: str, what: str) -> SplitResult:
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError as error:
        raise InvalidInput(f"this is not {what}: {error}") from None
    if port == 0:
        raise InvalidInput(f"this is not {what}: port 0 is invalid")
    return parts
