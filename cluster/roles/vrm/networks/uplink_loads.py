"""Use of uplinks, as hosts last reported it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.rpc import figures
from cluster.rpc.figures import FIGURE_BYTES
from cluster.rpc.v1 import registry_pb2
from fusion.errors import InvalidInput

_COLUMNS = 3


class UplinkLoad(NamedTuple):
    """Use of an uplink in bits per second. One without a capacity has failed.

    ``peak_bps`` is the highest rate of one direction since the VRM started.
    """

    sent_bps: float
    received_bps: float
    capacity_bps: float
    peak_bps: float


class ReportedUplinks:
    """Last use of each uplink, by host and network card."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._loads: dict[tuple[str, str], UplinkLoad] = {}
        self._failed: set[tuple[str, str]] = set()

    def apply(self, rows: registry_pb2.UplinkRows) -> None:
        """Apply the uplinks in a report. Raises ``InvalidInput``."""
        uplinks = len(rows.host)
        if len(rows.nic) != uplinks or len(rows.loads) != _COLUMNS * FIGURE_BYTES * uplinks:
            raise InvalidInput("ports.uplinks: the columns differ in length")
        loads = figures.from_message(rows.loads, _COLUMNS).T.tolist()
        for host, nic, (sent_bps, received_bps, capacity_bps) in zip(
            rows.host, rows.nic, loads, strict=True
        ):
            before = self._loads.get((host, nic))
            peak_bps = max(sent_bps, received_bps, before.peak_bps if before else 0.0)
            self._loads[host, nic] = UplinkLoad(sent_bps, received_bps, capacity_bps, peak_bps)
            (self._failed.discard if capacity_bps else self._failed.add)((host, nic))

    def present(self) -> Iterator[tuple[tuple[str, str], UplinkLoad]]:
        """Return the uplinks of the hosts that report, with their use."""
        return ((key, load) for key, load in self._loads.items() if self._reports(key[0]))

    def failed(self) -> list[tuple[str, str]]:
        """Return those of the ``present`` uplinks that do not work."""
        return sorted(key for key in self._failed if self._reports(key[0]))

    def _reports(self, host: str) -> bool:
        known = self._inventory.known_host(host)
        return known is not None and known.reachable
