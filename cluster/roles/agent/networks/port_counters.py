"""Counters of the ports on the hosts of a process."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np

from cluster.roles.agent.networks.parts import NetworkContext, NetworkPart
from cluster.roles.agent.networks.uplink_use import UplinkUse
from cluster.rpc import figures
from cluster.rpc.port_counters import counters_from_message, counters_to_message
from cluster.rpc.v1 import network_pb2, registry_pb2
from cluster.runtime.hooks import Event
from cluster.runtime.quiet import SkipConditions
from fusion.arrays import Bools, Floats, Ints, some
from fusion.networks.port_totals import (
    BEATS_OF_MANY,
    COLUMNS,
    MANY_PORTS,
    PortTotals,
    keys_of,
    ports_of,
)
from fusion.networks.shaping.packet_cost import PACKET_BYTES
from fusion.networks.switching.trace import Reason

#: Ports with their traffic so far, as columns: VM, network card, bytes sent and received.
BulkBytes = tuple[Ints, Ints, Floats, Floats]

#: Additions that are kept apart until the next report, which adds them up at once.
_MOST_ADDED = 4096

#: Bulk traffic is added up when its rates have changed, at the next heartbeat, and then after this
#: number of them: the VRM knows that the rates remain.
_STEADY_BEATS = 10.0
#: Shortest time between two heartbeats, in intervals: others are prompt reports.
_BEAT = 0.8

#: Columns after the totals: bytes over uplinks since their last measurement, bulk traffic here as
#: of the last sum, whether it continues, and whether the VRM has the totals.
_PASSED, _BULK = slice(COLUMNS, COLUMNS + 2), slice(COLUMNS + 2, COLUMNS + 4)
_STEADY, _STATE = COLUMNS + 4, COLUMNS + 5
_KNOWN, _SENT, _CHANGED = 0.0, 1.0, 2.0


class PortCounters(NetworkPart):
    """Traffic of ports since the creation of their VMs.

    Reports have the ports whose counters have changed since the last one that was answered. Where
    there are many ports, they wait for every fifth heartbeat. The VRM keeps the counters, and a VM
    that starts on another host continues with them. A VM that migrates takes them along. Wherever
    two hosts differ, the higher total counts.
    """

    def __init__(
        self, context: NetworkContext, bulk_bytes: Callable[[], BulkBytes], uplinks: UplinkUse
    ) -> None:
        """``bulk_bytes`` returns the bulk traffic of each port since it was attached here."""
        self._context = context
        self._bulk_bytes = bulk_bytes
        self.uplinks = uplinks
        self._ports = PortTotals(others=_STATE + 1 - COLUMNS)
        self._added: list[tuple[Ints, Ints, Floats]] = []
        self._bulk_due_s = 0.0
        self._rows_due_s = 0.0
        # Rows of ports with bulk traffic, as long as these two are the same.
        self._bulk_rows = self._bulk_vm = self._bulk_keys = np.zeros(0, np.int64)
        self._kept = 0  # number of ports after those without a host were removed
        #: Requests that the switch did not let through, by VM, network card and reason.
        self.refused: dict[tuple[int, int, str], int] = {}
        #: Called at each report.
        self.counted = Event[[]]()
        if context.switches.enabled:
            context.switches.states.append(self)

    def add(  # noqa: PLR0917 - columns in the order of messages
        self,
        vm: Ints,
        vnic: Ints,
        sent_bytes: Floats | Ints,
        received_bytes: Floats | Ints,
        sent_packets: Floats | Ints,
        received_packets: Floats | Ints,
        dropped: Floats | Ints | Bools,
        *,
        local: Bools | None = None,
    ) -> None:
        """Add the traffic of messages ``[M]`` at ports here. A port can occur several times.

        Directions are as the VM sees them. Packets that the port dropped count only as ``dropped``.
        ``local`` messages stay on their host; without it, all of them use its uplink.
        """
        passed = (sent_bytes, received_bytes)
        if local is not None:
            passed = (sent_bytes * ~local, received_bytes * ~local)
        columns = sent_bytes, received_bytes, sent_packets, received_packets, dropped, *passed
        self._added.append((vm, vnic, np.array(columns, np.float64)))
        if len(self._added) >= _MOST_ADDED:
            self._add_up()

    def refuse(self, vm: int, vnic: int, reason: Reason, requests: int = 1) -> None:
        """Count requests to a port here that the switch does not let through."""
        key = vm, vnic, reason.value
        self.refused[key] = self.refused.get(key, 0) + requests

    def totals(self) -> tuple[Ints, Floats]:
        """Return the keys of all ports, and the totals ``[COLUMNS, N]`` of the last report."""
        return self._ports.keys, self._ports.values[:COLUMNS].copy()

    # Reports

    def changed_rows(self) -> registry_pb2.PortRows | None:
        """Return the counters and uplinks that the VRM does not know; ``None`` if it knows all."""
        if not self._context.switches.enabled:
            return None
        now_s, changed = self._context.clock.now(), self.uplinks.read_transfers()
        if len(self._ports.keys) > MANY_PORTS:
            if now_s < self._rows_due_s and not changed:
                return None
            self._rows_due_s = now_s + (BEATS_OF_MANY - 1.0 + _BEAT) * self._context.interval_s
        self._add_up()
        if changed or now_s >= self._bulk_due_s:
            self._add_bulk()
            beats = _BEAT if changed else _STEADY_BEATS
            self._bulk_due_s = now_s + beats * self._context.interval_s
        ports, state = self._ports, self._ports.values[_STATE]
        if some((state == _CHANGED) & (ports.values[_STEADY] > 0.0)):
            self._complete_changed()  # their rows are sent anyway, and have all traffic so far
        uplinks = self.uplinks.changed_rows(
            ports.keys, ports.values[_PASSED], transfers_changed=changed
        )
        self.counted()
        rows = state.nonzero()[0]
        if not len(rows):
            return None if uplinks is None else registry_pb2.PortRows(uplinks=uplinks)
        state[rows] = _SENT
        vm, vnic = ports_of(ports.keys[rows])
        steady = ports.values[_STEADY, rows] > 0.0
        return registry_pb2.PortRows(
            vm_number=vm.tolist(),
            vnic=vnic.tolist(),
            counters=figures.to_message(*ports.values[:COLUMNS].take(rows, axis=1)),
            uplinks=uplinks,
            steady=steady.tolist() if some(steady) else (),
        )

    def note_answer(self) -> None:
        """Note that the VRM has received the last ``changed_rows``."""
        if not self._context.switches.enabled:
            return
        self.uplinks.note_answer()
        state = self._ports.values[_STATE]
        state[state == _SENT] = _KNOWN
        if len(state) > 2 * self._kept + 16:
            self._forget_departed()

    def report_all(self) -> None:
        """Report all counters again: the VRM may have lost them."""
        self._ports.values[_STATE] = _CHANGED
        self.uplinks.report_all()

    def _forget_departed(self) -> None:
        """Remove the ports of VMs that are not here any more, once they have been reported."""
        here = self._context.host_group.current_view().vms.number
        vm, _ = ports_of(self._ports.keys)
        self._ports.keep(np.isin(vm, here) | (self._ports.values[_STATE] != _KNOWN))
        self._kept = len(self._ports.keys)
        there = {*here.tolist()}
        self.refused = {key: count for key, count in self.refused.items() if key[0] in there}

    # Skipped time

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        if len(self._ports.keys) > MANY_PORTS:
            conditions.intervals_s.add(BEATS_OF_MANY * self._context.interval_s)

    def read(self) -> list[float]:
        """Return the totals without bulk traffic, as ``RoutineCounters``."""
        if not len(self._ports.keys):
            return []
        totals, bulk = self._ports.values[:COLUMNS].copy(), self._ports.values[_BULK]
        totals[:4] -= np.concatenate((bulk, bulk / PACKET_BYTES))
        values: list[float] = totals.ravel().tolist()
        return values

    def grow(self, by: Sequence[float]) -> None:
        more = np.round(by).reshape(COLUMNS, -1 if by else 0)
        self._ports.values[:COLUMNS] += more
        self._change(more.any(axis=0).nonzero()[0])

    def add_skipped_bulk(self, vm: Ints, vnic: Ints, carried_bytes: Floats) -> None:
        """Add the bytes ``[2, M]`` that ports have sent and received in skipped time."""
        amounts = np.concatenate((carried_bytes, carried_bytes / PACKET_BYTES))
        self._change(self._ports.add(keys_of(vm, vnic), amounts))

    # State that goes with VMs

    def export(self, vm: int, states: Sequence[network_pb2.PortState]) -> None:
        """Write the counters of the ports of a VM into ``states``."""
        self._add_up()
        self._add_bulk()
        totals = self._ports.of(_keys(vm, states))
        for state, values in zip(states, totals.T.tolist(), strict=True):
            if any(values):
                state.counters.CopyFrom(counters_to_message(values))

    def restore(self, vm: int, states: Sequence[network_pb2.PortState]) -> None:
        """Continue with the counters in ``states``."""
        self._add_up()
        of_vm = ports_of(self._ports.keys)[0] == vm
        self._ports.values[_BULK, of_vm] = self._ports.values[_STEADY, of_vm] = 0.0
        counted = [state for state in states if state.HasField("counters")]
        if counted:
            totals = np.array([counters_from_message(state.counters) for state in counted])
            self._change(self._ports.raise_to(_keys(vm, counted), totals.T))

    # Sums

    def _add_up(self) -> None:
        """Add all single additions to the totals."""
        if not self._added:
            return
        vm, vnic, amounts = zip(*self._added, strict=True)
        self._added.clear()
        keys = keys_of(np.concatenate(vm), np.concatenate(vnic))
        self._change(self._ports.add(keys, np.concatenate(amounts, axis=1)))

    def _add_bulk(self) -> None:
        """Add the bulk traffic of all ports since the last call."""
        ports, (rows, so_far) = self._ports, self._bulk()
        new_bytes = self._count(rows, so_far)
        steady = ports.values[_STEADY]
        ended = steady > 0.0
        moving = rows[new_bytes.any(axis=0)]
        ended[moving] = False
        steady[moving], steady[ended] = 1.0, 0.0
        self._change(moving)
        self._change(ended.nonzero()[0])

    def _complete_changed(self) -> None:
        """Add the bulk traffic of the ports that have changed otherwise."""
        rows, so_far = self._bulk()
        changed = self._ports.values[_STATE, rows] == _CHANGED
        self._count(rows[changed], so_far[:, changed])

    def _bulk(self) -> tuple[Ints, Floats]:
        """Return the rows of ports with bulk traffic, and its bytes ``[2, M]``."""
        vm, vnic, *columns = self._bulk_bytes()
        if vm is not self._bulk_vm or self._ports.keys is not self._bulk_keys:
            self._bulk_rows = self._ports.rows(keys_of(vm, vnic))
            self._bulk_vm, self._bulk_keys = vm, self._ports.keys
        return self._bulk_rows, np.array(columns)

    def _count(self, rows: Ints, so_far: Floats) -> Floats:
        """Add the bulk traffic of ports up to ``so_far``; return what was new."""
        values = self._ports.values
        new_bytes: Floats = so_far - values[_BULK].take(rows, axis=1)
        values[_BULK, rows] = so_far
        values[:2, rows] += new_bytes
        values[2:4, rows] += new_bytes / PACKET_BYTES
        return new_bytes

    def _change(self, rows: Ints) -> None:
        self._ports.values[_STATE, rows] = _CHANGED


def _keys(vm: int, states: Sequence[network_pb2.PortState]) -> Ints:
    vnic = np.array([state.vnic for state in states], np.int64)
    return keys_of(np.full_like(vnic, vm), vnic)
