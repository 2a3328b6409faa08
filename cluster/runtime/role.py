"""Interface of roles: parties that a world starts, each with its endpoint and the seams."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Addresses of a process, as ``host:port`` or URL, and its process id."""

    name: str
    address: str
    metrics_url: str
    pid: int


class Role(Protocol):
    """A party of the datacenter, such as an agent or the VRM."""

    async def run(self, serving: Callable[[], None]) -> None:
        """Serve until cancelled; call ``serving`` once ready. An exception is a crash."""
        ...
