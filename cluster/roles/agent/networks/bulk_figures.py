"""Figures of the bulk traffic on the hosts of a process."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.host.host_group import HostGroup
from fusion.arrays import Floats, Ints
from fusion.networks.port_totals import ports_of
from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.division import Division

#: Columns: host, network card, bits sent and received per second, capacity.
UplinkLoads = tuple[list[str], list[str], Floats, Floats, Floats]


class BulkRates(NamedTuple):
    """Bulk traffic of ports as columns: bytes up to ``since_s``, and bytes per second from then."""

    since_s: float
    vm: Ints
    vnic: Ints
    sent_bytes: Floats
    received_bytes: Floats
    sent_bytes_s: Floats
    received_bytes_s: Floats


class BulkFigures:
    """Traffic of ports, and loads of uplinks and Dom0. Nothing is computed twice without a change.

    ``advance`` advances ``traffic`` to the present.
    """

    def __init__(
        self,
        host_group: HostGroup,
        traffic: BulkTraffic,
        uplinks: Mapping[tuple[str, str], int],
        advance: Callable[[], None],
    ) -> None:
        """``uplinks`` are rows of ``traffic`` by host and network card."""
        self._host_group = host_group
        self._traffic = traffic
        self._uplinks = uplinks
        self._advance = advance
        self._rates: tuple[Division, BulkRates] | None = None
        self._loads: tuple[Mapping[str, int], Division, UplinkLoads] | None = None

    def bulk_bytes(self) -> tuple[Ints, Ints, Floats, Floats]:
        """Return the bulk traffic of ports since they were connected here, in columns: VM, network
        card, bytes sent and received. The first two are the same objects until a rate changes.
        """
        rates = self.bulk_rates()
        lasting_s = self._traffic.now_s - rates.since_s
        return (
            rates.vm,
            rates.vnic,
            rates.sent_bytes + rates.sent_bytes_s * lasting_s,
            rates.received_bytes + rates.received_bytes_s * lasting_s,
        )

    def bulk_rates(self) -> BulkRates:
        """Return the bulk traffic of ports since they were connected here, and its present rates.

        It is the same object until a rate changes, and the totals are those of ``since_s``.
        """
        self._advance()
        division = self._traffic.division()
        if self._rates is None or self._rates[0] is not division:
            keys, *columns = self._traffic.carried_bits()
            columns += self._traffic.port_bps()
            used = (keys >= 0) & np.any(columns, axis=0)  # of VMs
            vm, vnic = ports_of(keys[used])
            figures = (column[used] / 8 for column in columns)
            self._rates = division, BulkRates(self._traffic.now_s, vm, vnic, *figures)
        return self._rates[1]

    def forget_ports(self, vm: int) -> None:
        """Drop the totals of the ports of ``vm``, which are replaced; no rate has to change."""
        if self._rates is not None and vm in self._rates[1].vm:
            self._rates = None

    def uplink_loads(self) -> UplinkLoads:
        """Return the bulk traffic of the uplinks of powered hosts, in columns: host, network card,
        bits sent and received per second, and the present capacity.

        Without a change it is the same object as before.
        """
        powered, division = self._host_group.powered, self._traffic.division()
        if self._loads is None or self._loads[0] is not powered or self._loads[1] is not division:
            keys = [key for key in self._uplinks if key[0] in powered]
            rows = [self._uplinks[key] for key in keys]
            loads = (
                [host for host, _ in keys],
                [nic for _, nic in keys],
                division.uplink_sent_bps[rows].sum(1),
                division.uplink_received_bps[rows].sum(1),
                self._traffic.uplink_bps[rows],
            )
            self._loads = powered, division, loads
        return self._loads[2]

    def dom0_loads(self) -> tuple[list[str], Floats, Floats]:
        """Return the cores that Dom0 of each host needs, for switching and all else, and has."""
        names = [spec.name for spec in self._host_group.specs]
        return names, *self._traffic.dom0_load()
