"""Counters of ports, as hosts last reported them."""

from __future__ import annotations

import copy
import math
from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.uplink_loads import ReportedUplinks
from cluster.rpc import figures
from cluster.rpc.figures import FIGURE_BYTES
from cluster.rpc.port_counters import counters_to_message
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import registry_pb2
from fusion.errors import InvalidInput
from fusion.networks.port_rates import PortRates, PortUse, Report
from fusion.networks.port_totals import COLUMNS, keys_of


class ReportedCounters:
    """Last counters of all ports. A VM that starts again continues with those of its ports."""

    def __init__(self, core: Core) -> None:
        self._clock = core.clock
        self._inventory = core.inventory
        self._interval_s = core.interval_s
        self._rates = PortRates(core.interval_s)
        self._pending: list[Report] = []
        self._added_s = 0.0  # instant at which the pending reports were last added
        self.uplinks = ReportedUplinks(core.inventory)

    def apply(self, rows: registry_pb2.PortRows) -> None:
        """Apply the counters and uplinks in a report. Raises ``InvalidInput``."""
        ports, now_s = len(rows.vm_number), self._clock.now()
        if (
            len(rows.vnic) != ports
            or len(rows.steady) not in (0, ports)
            or len(rows.counters) != COLUMNS * FIGURE_BYTES * ports
        ):
            raise InvalidInput("ports: the columns differ in length")
        if rows.HasField("uplinks"):
            self.uplinks.apply(rows.uplinks)
        if not ports:
            return
        keys = keys_of(np.array(rows.vm_number, np.int64), np.array(rows.vnic, np.int64))
        totals = figures.from_message(rows.counters, COLUMNS)
        self._pending.append(Report(now_s, keys, totals, rows.steady[:]))
        if now_s - self._added_s >= self._rates.beats * self._interval_s:
            self._add_pending()  # together they take less time

    def states(self, vm: Vm) -> Sequence[pb.PortState]:
        """Return the state with which the ports of ``vm`` continue on another host."""
        self._add_pending()
        return [
            pb.PortState(vnic=vnic, counters=counters_to_message(totals))
            for vnic, totals in self._rates.of_vm(vm.number)
        ]

    def use(self) -> PortUse:
        """Return the counters of all ports that have had traffic, and their present rates."""
        rates = self._rates
        if self._pending:  # in a copy, since rates depend on which reports are added together
            rates = copy.deepcopy(rates)
            rates.add(self._pending, self._inventory.vms)
        heard_s = np.append(self._inventory.host_figures.last_report_s, -math.inf)
        return rates.use(self._clock.now(), heard_s, self._inventory.vm_figures.host_row)

    def port_loads(self, of_vms: Iterable[Vm]) -> Mapping[str, pb.NetworkLoad]:
        """Return the load of each port of these VMs that has had traffic, by its name."""
        use, vms = self.use(), self._inventory.vms
        rows = np.isin(use.vm, [vm.number for vm in of_vms])
        bits = 8.0 * np.vstack((use.rates[:2], use.peaks.max(axis=0))).T[rows]
        return {
            f"{vms[vm].name}.{vnic}": pb.NetworkLoad(sent_bps=sent, received_bps=got, peak_bps=peak)
            for vm, vnic, (sent, got, peak) in zip(
                use.vm[rows].tolist(), use.vnic[rows].tolist(), bits.tolist(), strict=True
            )
        }

    def uplink_loads(self) -> Mapping[tuple[str, str], pb.NetworkLoad]:
        """Return the load of each uplink of the hosts that report, by host and network card."""
        return {
            uplink: pb.NetworkLoad(
                sent_bps=load.sent_bps, received_bps=load.received_bps, peak_bps=load.peak_bps
            )
            for uplink, load in self.uplinks.present()
        }

    def _add_pending(self) -> None:
        """Add the pending reports to the totals."""
        self._added_s = self._clock.now()
        self._rates.add(self._pending, self._inventory.vms)
        self._pending.clear()
