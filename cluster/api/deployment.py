"""Facts of a datacenter that an operator has besides the answers of its VRM."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from pathlib import Path

    import grpc

    from cluster.live.run.libvirt_places import LibvirtPlaces
    from cluster.rpc.v1.black_boxes_pb2 import ReadBlackBoxesReply
    from cluster.runtime.clock import Clock
    from fusion.availability.guest_record.record import GuestRecord
    from fusion.base.time_status import TimeStatus
    from fusion.spec import PresentDatacenter


class Deployment(ABC):
    """Description, files and clocks of a running datacenter.

    Operations need them while the VRM is away. A launch has them in the folder of its run, and a
    simulated world in memory.
    """

    @abstractmethod
    def spec(self) -> PresentDatacenter:
        """Return its description, with the hosts that it has now."""

    def check_new_host(self, name: str) -> None:  # noqa: B027 - only some deployments have files
        """Raise ``Refused`` if a further host of that name cannot have files of its own."""

    def shared_pools(self) -> list[str]:
        """Return the names of its pools, without local datastores."""
        return list(self.spec().shared_pools)

    def written_keys(self) -> list[str]:
        """Return the keys that its file states; see ``Datacenter.written_keys``."""
        return list(self.spec().written_keys)

    @property
    def is_running(self) -> bool:
        """Whether it has not ended."""
        return True

    @abstractmethod
    def has_party(self, name: str) -> bool:
        """Return whether ``name`` has an address."""

    @abstractmethod
    def may_call(self, party: str) -> bool:
        """Return whether the address of ``party`` is near, and still belongs to it."""

    @property
    @abstractmethod
    def time(self) -> Clock:
        """Clock of emulated time."""

    @property
    @abstractmethod
    def patience(self) -> Clock:
        """Clock for time limits, which do not run out while the machine is behind."""

    @abstractmethod
    def time_status(self) -> TimeStatus:
        """Return the state of emulated time."""

    @abstractmethod
    def why_time_waits(self) -> str:
        """Return a sentence with a remedy if time is paused or slow, and else nothing."""

    @abstractmethod
    async def ask_gateways[T](
        self, question: Callable[[grpc.aio.Channel], Awaitable[T]]
    ) -> list[T]:
        """Return the answers of its gateway, and of one that has come from a lost site.

        Raises ``Unreachable`` where ``question`` raises ``TimeoutError``.
        """

    @abstractmethod
    async def guest_record(self) -> GuestRecord:
        """Return the outages of its guests up to now; only to be read."""

    async def lags(self) -> list[tuple[float, float]]:
        """Return the periods in which one of its processes was late, and time didn't wait."""
        return []

    @abstractmethod
    def box_files(self, host: str) -> ReadBlackBoxesReply:
        """Return the black boxes of ``host`` in the files of hosts."""

    @abstractmethod
    def stored_boxes(self, host: str) -> ReadBlackBoxesReply:
        """Return the black boxes of ``host`` in the database of the VRM."""

    @property
    @abstractmethod
    def place_of_files(self) -> str:
        """Place of these files, for messages."""

    def machines(self) -> dict[str, str]:
        """Return the address of the machine of each party; empty on one machine."""
        return {}

    def urls(self) -> dict[str, Any]:
        """Return the addresses of its console and observers, by keys that end in ``_url``."""
        return dict.fromkeys(("console_url", "prometheus_url", "grafana_url"))

    @property
    def programs_folder(self) -> Path | None:
        """Folder in which the supervisor of its real programs is found, if it has any."""
        return None

    @property
    def libvirt(self) -> LibvirtPlaces | None:
        """Places at which its hosts answer clients of libvirt, if they do."""
        return None
