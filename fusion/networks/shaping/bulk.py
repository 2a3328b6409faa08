"""Bulk traffic between the ports of the hosts of one process, as time passes."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import fields

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some, sums
from fusion.networks.shaping.division import Division, Flows, Hosts, divide
from fusion.networks.shaping.dom0 import dom0_pace
from fusion.networks.shaping.offered import differ
from fusion.networks.shaping.packet_cost import CoreSpeed, Work
from fusion.networks.shaping.port_table import PortTable
from fusion.networks.shaping.ports import ELSEWHERE, NEW, Flow, Offers, Port, PortState
from fusion.networks.shaping.records import Records
from fusion.networks.shaping.settings import LAST_PRIORITY, USUAL_WEIGHT
from fusion.networks.shaping.waiting import Waits, port_waits

#: Part of a second at its rate that may be left of a finished flow, by rounding.
_ROUNDING_S = 1e-6

#: Fields of a flow that decide on its rate.
_INPUTS = [field.name for field in fields(Flows)]


class BulkTraffic:
    """Flows between ports. Their rates are computed again only after a change, and ``advance`` does
    nothing until then.

    Operations take effect at the instant of the last ``advance``; an unknown number is a
    ``KeyError``. ``sent`` and ``received`` are the token buckets of all ports, by ``row``.

    A flow between two processes exists in both, with the same number. After a change they exchange
    ``offers`` until these are the same as before. Then both have the rates that a single process
    would compute; until then, the lower one counts.

    ``uplink_bps`` has the capacities of uplinks, by row. Row 0 stands for none: it carries nothing.
    Flows that end within ``slack_s`` end at the right instant, and leave their shares together.
    """

    def __init__(
        self,
        uplink_bps: Floats,
        dom0_cores: Floats,
        speed: CoreSpeed,
        now_s: float = 0.0,
        slack_s: float = 0.0,
    ) -> None:
        self.now_s = now_s
        self._slack_s = slack_s
        self._ports = PortTable()
        self.sent, self.received = self._ports.sent, self._ports.received
        self.uplink_bps = uplink_bps.copy()
        self._dom0_cores, self._speed = dom0_cores, speed
        self._other_cores = np.zeros(len(dom0_cores))
        self._flows = Records(
            **dict.fromkeys(("source", "destination", "priority", "ends"), int),
            **dict.fromkeys(("weight", "most_bps", "packet_bytes", "buffer_bytes"), float),
            **dict.fromkeys(("offered_bps", "left_bits"), float),
        )
        self._division: Division | None = None  # None after a change
        self._waits: Waits | None = None
        self._counted_s = now_s  # instant up to which bits are counted
        self._first_end_s = math.inf  # of a flow, at the present rates
        elsewhere = Port(0, work=Work(), queues=1 << 30)
        self.add_port(ELSEWHERE, elsewhere)  # gets the first row, as ``divide`` expects

    # Ports

    def row(self, port: int) -> int:
        """Return the row of a port in ``sent``, ``received`` and ``waits``."""
        return self._ports.row(port)

    def rows(self, ports: Iterable[int]) -> Ints:
        """Return the rows of ports. That of an unknown port has no limit, and no wait."""
        return self._ports.rows(ports)

    def add_port(self, number: int, port: Port, state: PortState = NEW) -> None:
        """Add a port, with its state if it comes from another host."""
        self._ports.add(number, port, state, self.now_s)
        self._waits = None

    def change_port(self, number: int, port: Port) -> None:
        """Change the settings of a port, which keeps its state."""
        if some(self._is_used_by(self.row(number))):
            self._change()
        self._ports.set(number, port, self.port_state(number), self.now_s)
        self._waits = None

    def port_state(self, number: int) -> PortState:
        """Return the state of a port."""
        self._count_bits()
        return self._ports.state(number, self.now_s)

    def remove_port(self, number: int) -> None:
        """Remove a port and its flows."""
        for flow in self._flows.numbers[self._is_used_by(self.row(number))].tolist():
            self.stop(flow)
        self._ports.remove(number, self.now_s)
        self._waits = None

    def _is_used_by(self, port_row: int) -> Bools:
        """Return which flows begin or end at a port."""
        rows, flows = self._flows.rows, self._flows.columns
        used: Bools = (flows["source"][rows] == port_row) | (flows["destination"][rows] == port_row)
        return used

    def carried_bits(self) -> tuple[Ints, Floats, Floats]:
        """Return the numbers of all ports, and the bits that each has sent and received."""
        self._count_bits()
        numbers, _, *bits = self._ports.carried_bits()
        return numbers, bits[0], bits[1]

    def port_bps(self) -> tuple[Floats, Floats]:
        """Return the rates at which each port in ``carried_bits`` sends and receives."""
        sent, received = self._at_ports(self.division().rate_bps)
        rows = self._ports.carried_bits()[1]
        return sent[rows], received[rows]

    def _at_ports(self, of_flows: Floats) -> tuple[Floats, Floats]:
        """Return the sums of what flows send from, and to, each port, by row."""
        rows, flows, ports = self._flows.rows, self._flows.columns, len(self._ports)
        sent = sums(flows["source"][rows], of_flows, ports)
        return sent, sums(flows["destination"][rows], of_flows, ports)

    # Flows

    def start(self, number: int, flow: Flow) -> None:
        """Start a flow."""
        self._change()
        source, destination = self.row(flow.source), self.row(flow.destination)
        self._flows.set(
            self._flows.add(number),
            source=source,
            destination=destination,
            priority=LAST_PRIORITY,  # until the source has sent its own
            weight=USUAL_WEIGHT,
            most_bps=flow.most_bps,
            packet_bytes=flow.packet_bytes,
            buffer_bytes=flow.buffer_bytes,
            offered_bps=math.inf,
            left_bits=flow.size_bits,
            ends=flow.ends,
        )

    def stop(self, number: int) -> float:
        """Stop a flow; return the bits that it has left."""
        self._change()
        left_bits = float(self._flows.columns["left_bits"][self._flows.row(number)])
        self._flows.remove(number)
        return left_bits

    def left_bits(self, numbers: Ints) -> Floats:
        """Return the bits that flows have left."""
        self._count_bits()
        left: Floats = self._flows.columns["left_bits"][self._flows.rows_of(numbers.tolist())]
        return left

    def offers(self) -> Offers:
        """Return what the other ends of flows must know, for all flows with one elsewhere."""
        division, rows = self.division(), self._flows.rows
        columns = self._flows.columns
        ends = columns["source"][rows], columns["destination"][rows]
        (flow,) = (np.minimum(*ends) == self.row(ELSEWHERE)).nonzero()
        return Offers(
            self._flows.numbers[flow],
            division.offer_bps[flow],
            division.priority[flow],
            division.weight[flow],
        )

    def set_offers(self, offers: Offers) -> None:
        """Set what the other ends have sent, of which the last offer for a flow counts. Flows that
        have ended are ignored.
        """
        rows = self._flows.rows_of(offers.number.tolist(), unknown=-1)
        known = rows >= 0
        rows, values = rows[known], (column[known] for column in offers[1:])
        for name, column in zip(("offered_bps", "priority", "weight"), values, strict=True):
            if differ(self._flows.columns[name][rows], column):
                self._change()
                self._flows.columns[name][rows] = column

    # Hosts

    def set_uplink(self, uplink: int, bps: float) -> None:
        """Change the capacity of an uplink; 0 is one that is down."""
        if bps != self.uplink_bps[uplink]:
            self._change()
            self.uplink_bps[uplink] = bps

    def set_other_work(self, cores: Floats) -> None:
        """Set the cores that Dom0 of each host needs for everything but these flows ``[H]``."""
        self._other_cores, last = cores.copy(), self._division
        if last is not None:
            pace = dom0_pace(self._dom0_cores, last.switching_cores, cores)
            if some(pace < 1.0) or some(last.dom0_pace < 1.0):
                self._change()

    def dom0_load(self) -> tuple[Floats, Floats]:
        """Return the cores that Dom0 of each host needs for all its work, and those that it has."""
        return self.division().switching_cores + self._other_cores, self._dom0_cores

    # Time and results

    def division(self) -> Division:
        """Return the present division. Its flows are in the order of ``flows``."""
        if self._division is None:
            self._division = self._divide()
        return self._division

    @property
    def waits(self) -> Waits:
        """Times that single packets wait at the ports, by ``row``."""
        if self._waits is None:
            division = self.division()
            self._waits = port_waits(
                division, self.uplink_bps, self._ports.inputs(self.now_s), self._speed
            )
        return self._waits

    @property
    def flows(self) -> list[int]:
        """Numbers of all flows."""
        return self._flows.listed

    def next_change(self) -> float:
        """Return the next instant at which a flow or a burst ends, or infinity."""
        self.division()
        if not self._flows:
            return math.inf
        due_s = min(self._first_end_s, self.sent.next_change(), self.received.next_change())
        return max(due_s, self.now_s)

    def advance(self, to_s: float) -> list[int]:
        """Advance to the instant ``to_s``; return the flows that ended, which are removed."""
        ended: list[int] = []
        while (due_s := self.next_change()) <= to_s:
            rate_bps = self.division().rate_bps
            self.now_s = min(due_s + self._slack_s, to_s)
            self._change()
            left_bits = self._until_end()
            done = np.isfinite(left_bits) & (left_bits <= rate_bps * _ROUNDING_S)
            for flow in self._flows.numbers[done].tolist():
                ended.append(flow)
                self._flows.remove(flow)
        self.now_s = to_s
        return ended

    def _until_end(self) -> Floats:
        """Return the bits until each flow ends."""
        rows, flows = self._flows.rows, self._flows.columns
        left_bits: Floats = np.where(flows["ends"][rows], flows["left_bits"][rows], math.inf)
        return left_bits

    def _change(self) -> None:
        """Prepare for a change: the present rates end."""
        self._count_bits()
        self._division = self._waits = None

    def _count_bits(self) -> None:
        """Count the bits that flows have carried since the last time."""
        lasting_s, self._counted_s = self.now_s - self._counted_s, self.now_s
        if self._division is None or not lasting_s:
            return
        rows, flows = self._flows.rows, self._flows.columns
        left_bits = flows["left_bits"][rows]
        carried_bits = np.minimum(self._division.rate_bps * lasting_s, left_bits)
        flows["left_bits"][rows] = left_bits - carried_bits
        self._ports.count(*self._at_ports(carried_bits))

    def _divide(self) -> Division:
        rows = self._flows.rows
        flows = Flows(**{name: self._flows.columns[name][rows] for name in _INPUTS})
        hosts = Hosts(self.uplink_bps, self._dom0_cores, self._other_cores, self._speed)
        division = divide(hosts, self._ports.inputs(self.now_s), flows)
        sent_bps, received_bps = self._at_ports(division.rate_bps)
        self.sent.set_bulk(sent_bps, self.now_s)
        self.received.set_bulk(received_bps, self.now_s)
        left_bits = self._until_end()
        lasting_s = np.divide(
            left_bits,
            division.rate_bps,
            out=np.where(left_bits > 0, math.inf, 0.0),
            where=(division.rate_bps > 0) & np.isfinite(left_bits),
        )
        self._first_end_s = self.now_s + float(np.min(lasting_s, initial=math.inf))
        return division
