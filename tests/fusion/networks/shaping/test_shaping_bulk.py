"""Bulk traffic of hosts: ports, bonded uplinks, Dom0 and time together."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.packet_cost import (
    MIRROR,
    READER,
    SWITCHING,
    CoreSpeed,
    cores_per_bps,
    packets_per_s,
)
from fusion.networks.shaping.ports import ELSEWHERE, NEW, Flow, Port, PortState
from fusion.networks.shaping.settings import MBIT, UNSHAPED, PortShaping, RateLimit
from fusion.networks.shaping.waiting import Waits, waits_s
from fusion.settings.vnics import VnicKind
from tests.support.networks.flow_reference import Flow as ExactFlow
from tests.support.networks.flow_reference import shared_exactly

GBIT = 1e9


SPEED = CoreSpeed(both_ways=1.0)


class Bonded(BulkTraffic):
    """Hosts with links of 10 Gbit/s, of which each port uses one by its number."""

    def __init__(self, hosts: int, links: int, dom0_cores: float, speed: CoreSpeed) -> None:
        self._links = links
        uplink_bps = np.append(0.0, np.full(hosts * links, 10 * GBIT))
        super().__init__(uplink_bps, np.full(hosts, dom0_cores), speed)

    def uplink(self, host: int, link: int) -> int:
        return 1 + host * self._links + link

    def add_port(self, number: int, port: Port, state: PortState = NEW) -> None:
        super().add_port(number, self._linked(number, port), state)

    def change_port(self, number: int, port: Port) -> None:
        super().change_port(number, self._linked(number, port))

    def _linked(self, number: int, port: Port) -> Port:
        return replace(port, uplink=self.uplink(port.host_row, number % self._links))


def traffic(
    hosts: int = 3, links: int = 2, dom0_cores: float = 4.0, speed: CoreSpeed = SPEED
) -> Bonded:
    """Return hosts without ports."""
    return Bonded(hosts, links, dom0_cores, speed)


LIMITS = (RateLimit(), RateLimit(500 * MBIT, 2000 * MBIT, 1000 * MBIT), RateLimit(50 * MBIT))


@dataclass(frozen=True)
class Site:
    """Random hosts with ports and flows, for one process or several."""

    ports: dict[int, Port]
    flows: dict[int, Flow]
    hosts: int = 3
    dom0_cores: float = 4.0

    @classmethod
    def drawn(cls, seed: int, **settings: float) -> Site:
        draw = np.random.default_rng(seed)
        ports = {
            port: Port(
                int(draw.integers(cls.hosts)),
                PortShaping(
                    LIMITS[draw.integers(3)],
                    LIMITS[draw.integers(3)],
                    priority=int(draw.integers(6, 8)),
                    weight=int(draw.integers(1, 101)),
                ),
                queues=int(draw.integers(1, 3)),
            )
            for port in range(8)
        }
        flows = {
            flow: Flow(
                *draw.choice(8, 2, replace=False).tolist(),
                most_bps=float(draw.choice([1 * GBIT, math.inf])),
                size_bits=float(draw.choice([10 * GBIT, math.inf])),
                packet_bytes=float(draw.choice([512, 1448])),
                buffer_bytes=float(draw.choice([1448, 65536])),
            )
            for flow in range(14)
        }
        return cls(ports, flows, **settings)  # type: ignore[arg-type]

    def traffic(self, hosts: Collection[int]) -> Bonded:
        """Return the traffic as the process that has these hosts sees it."""
        some = traffic(self.hosts, links=2, dom0_cores=self.dom0_cores)
        mine = {number: port for number, port in self.ports.items() if port.host_row in hosts}
        for number, port in mine.items():
            some.add_port(number, port)
        for number, flow in self.flows.items():
            source = flow.source if flow.source in mine else ELSEWHERE
            destination = flow.destination if flow.destination in mine else ELSEWHERE
            if (source, destination) != (ELSEWHERE, ELSEWHERE):
                some.start(number, replace(flow, source=source, destination=destination))
        return some


def gbps(some: BulkTraffic) -> dict[int, float]:
    return dict(zip(some.flows, (some.division().rate_bps / GBIT).tolist(), strict=True))


class TestUplinks:
    def test_ports_share_an_uplink_by_weight_whatever_their_number_of_flows(self) -> None:
        some = traffic(links=1)
        some.add_port(1, Port(0, PortShaping(weight=75)))
        some.add_port(2, Port(0, PortShaping(weight=25)))
        some.add_port(3, Port(1))
        some.add_port(4, Port(2))
        for number, (source, destination) in enumerate([(1, 3), (2, 3), (2, 4), (2, 4)]):
            some.start(number, Flow(source, destination))
        rates = gbps(some)
        assert rates[0] == pytest.approx(7.5)
        assert rates[1] + rates[2] + rates[3] == pytest.approx(2.5)

    def test_the_lowest_priority_number_takes_what_it_needs(self) -> None:
        some = traffic(links=1)
        first = PortShaping(sent=RateLimit(8000 * MBIT), priority=2)
        some.add_port(1, Port(0, first))
        some.add_port(2, Port(0))
        some.add_port(3, Port(1))
        some.start(1, Flow(1, 3))
        some.start(2, Flow(2, 3))
        assert gbps(some) == pytest.approx({1: 7.92, 2: 2.08})

    def test_ports_of_a_failed_link_use_another_one(self) -> None:
        some = traffic()
        for port in range(4):
            some.add_port(port, Port(port // 3))  # 0 and 2 use one link, 1 the other
            some.add_port(10 + port, Port(2))
        for port in range(3):
            some.start(port, Flow(port, 10 + port, most_bps=6 * GBIT))
        before = gbps(some)
        assert before == pytest.approx({0: 5, 1: 6, 2: 5})
        some.set_uplink(some.uplink(0, 1), 0.0)
        assert gbps(some) == pytest.approx({0: 5, 1: 0, 2: 5})
        BulkTraffic.change_port(some, 1, Port(0, uplink=some.uplink(0, 0)))
        assert gbps(some) == pytest.approx({0: 10 / 3, 1: 10 / 3, 2: 10 / 3})
        BulkTraffic.change_port(some, 1, Port(0))
        assert gbps(some) == pytest.approx({0: 5, 1: 0, 2: 5})
        some.set_uplink(some.uplink(0, 1), 10 * GBIT)
        some.change_port(1, Port(0))
        assert gbps(some) == before


class TestWaits:
    """A noisy neighbour on the uplink, as the requests of others see it."""

    def noisy(self, *, most_bps: float, first: PortShaping = UNSHAPED) -> Waits:
        """Return the waits at ports 1 to 4: the neighbour, two others here, and its peer."""
        some = traffic(links=1, dom0_cores=16.0)
        some.add_port(1, Port(0))
        some.add_port(2, Port(0))
        some.add_port(3, Port(0, first))
        some.add_port(4, Port(1))
        some.start(1, Flow(1, 4, most_bps=most_bps))
        rows = [some.row(port) for port in range(1, 5)]
        return Waits(*(each[rows] for each in some.waits))

    def test_a_full_uplink_has_a_full_buffer(self) -> None:
        waits = self.noisy(most_bps=math.inf)
        assert waits.sent_s.tolist() == pytest.approx([0.0012, 0.0012, 0.0012, 0])
        assert waits.received_s.tolist() == pytest.approx([0, 0, 0, 0.0012])

    def test_without_congestion_nobody_notices(self) -> None:
        assert max(map(max, self.noisy(most_bps=5 * GBIT))) < 2e-5

    def test_those_served_first_do_not_wait_for_the_rest(self) -> None:
        first = PortShaping(sent=RateLimit(100 * MBIT), priority=2)
        waits = self.noisy(most_bps=math.inf, first=first)
        assert waits.sent_s[1] > 0.001
        assert waits.sent_s[2] < 1e-5

    def test_a_full_dom0_delays_all_but_cards_that_bypass_it(self) -> None:
        some = traffic(dom0_cores=0.2)
        some.add_port(1, Port(0))
        some.add_port(2, Port(0))
        some.add_port(3, Port(0, work=SWITCHING[VnicKind.SR_IOV]))
        some.add_port(4, Port(1))
        some.start(1, Flow(1, 4))
        dom0_s = some.waits.dom0_s
        assert dom0_s[some.row(2)] > 0.003
        assert dom0_s[some.row(3)] == 0
        before_s = dom0_s[some.row(2)]
        some.set_other_work(np.full(3, 2.0))
        assert some.waits.dom0_s[some.row(2)] > 2 * before_s

    @given(
        st.lists(st.floats(0, 1), min_size=6, max_size=6).filter(lambda load: sum(load) > 0),
        st.floats(0.1, 1),
    )
    def test_later_priorities_wait_longer(self, shares: list[float], used: float) -> None:
        load = np.array([shares]) / sum(shares) * used
        (waits,) = waits_s(load, np.array([1e-6]), 1000)
        assert (np.diff(waits) >= -1e-12).all()
        assert waits[0] <= 1000e-6


class TestPorts:
    def test_a_changed_limit_does_not_disturb_other_traffic(self) -> None:
        some = traffic()
        for port in range(3):
            some.add_port(port, Port(port))
            some.add_port(10 + port, Port((port + 1) % 3))
            some.start(port, Flow(port, 10 + port))
        before = gbps(some)
        some.change_port(1, Port(1, PortShaping(sent=RateLimit(100 * MBIT))))
        after = gbps(some)
        assert (after[0], after[2]) == (before[0], before[2])
        assert after[1] == pytest.approx(0.099)

    def test_a_port_takes_its_state_to_another_host(self) -> None:
        limited = PortShaping(sent=RateLimit(100 * MBIT, 1000 * MBIT, 1000 * MBIT))
        source, destination = traffic(), traffic()
        source.add_port(1, Port(0, limited))
        source.add_port(2, Port(1))
        source.start(1, Flow(1, 2))
        source.advance(60.0)
        state = source.port_state(1)
        source.remove_port(1)
        assert source.flows == []
        destination.advance(5.0)
        destination.add_port(1, Port(2, limited), state)
        destination.add_port(2, Port(1))
        destination.start(1, Flow(1, 2))
        assert gbps(destination)[1] == pytest.approx(0.099)  # its burst is used up
        destination.advance(6.0)
        sent_bits = destination.port_state(1).sent_bits
        assert sent_bits == pytest.approx(state.sent_bits + 99 * MBIT)

    def test_rows_of_removed_ports_are_as_new(self) -> None:
        some = traffic()
        some.add_port(1, Port(0, PortShaping(sent=RateLimit(1 * MBIT))))
        some.remove_port(1)
        some.add_port(2, Port(0))
        some.add_port(3, Port(1))
        some.start(1, Flow(2, 3))
        assert gbps(some) == pytest.approx({1: 10})


class TestDom0:
    def test_a_vm_with_small_packets_is_limited_by_its_queues(self) -> None:
        rates = {}
        for kind, queues in (("virtio", 1), ("virtio", 4), ("vmdq", 1), ("sr-iov", 1)):
            some = traffic(dom0_cores=8.0)
            some.add_port(1, Port(0, work=SWITCHING[VnicKind(kind)], queues=queues))
            some.add_port(2, Port(1, queues=8))
            some.start(1, Flow(1, 2, packet_bytes=256, buffer_bytes=256))
            rates[kind, queues] = gbps(some)[1]
        assert rates["virtio", 4] == pytest.approx(4 * rates["virtio", 1])
        assert rates["virtio", 1] < rates["vmdq", 1] < rates["sr-iov", 1] == 10

    def test_one_queue_serves_all_flows_of_its_port(self) -> None:
        some = traffic(dom0_cores=8.0)
        for port in range(4):
            some.add_port(port, Port(port % 3, queues=1 if port == 0 else 8))
        small = {"packet_bytes": 512, "buffer_bytes": 512}
        some.start(1, Flow(0, 1, **small))
        alone = gbps(some)[1]
        some.start(2, Flow(2, 0, **small))
        assert gbps(some) == pytest.approx({1: alone / 2, 2: alone / 2})

    def test_traffic_in_both_directions_costs_a_queue_more(self) -> None:
        rates = []
        for back_bps in (0.0, math.inf):
            some = traffic(speed=CoreSpeed(both_ways=1.25))
            for port in range(3):
                some.add_port(port, Port(0, queues=2 if port else 1))
            some.start(1, Flow(0, 1))
            some.start(2, Flow(2, 0, most_bps=back_bps))
            rates.append(sum(gbps(some).values()))
        assert rates[0] == pytest.approx(1.25 * rates[1])

    def test_a_full_dom0_slows_switching_and_all_else_in_proportion(self) -> None:
        some = traffic(links=4, dom0_cores=1.0)
        for port in range(4):
            some.add_port(port, Port(0))
            some.add_port(10 + port, Port(1 + port % 2))
            some.start(port, Flow(port, 10 + port))
        some.set_other_work(np.array([0.0, 0.0, 0.0]))
        free, switching = gbps(some), some.division().switching_cores[0]
        assert sum(free.values()) == pytest.approx(1 / switching * 40)
        some.set_other_work(np.array([1.5, 0.1, 0.0]))
        pace = some.division().dom0_pace
        assert pace.tolist() == pytest.approx([1 / (1.5 + switching), 1, 1])
        assert sum(gbps(some).values()) == pytest.approx(40 * pace[0])

    def test_a_mirror_costs_its_port_throughput(self) -> None:
        rates = []
        for mirror in (False, True):
            work = SWITCHING[VnicKind.VIRTIO]
            some = traffic()
            some.add_port(1, Port(0, work=work + MIRROR + READER if mirror else work))
            some.add_port(2, Port(0))
            some.start(1, Flow(1, 2))
            rates.append(gbps(some)[1])
        assert rates[1] / rates[0] == pytest.approx(0.35, rel=0.15)


class TestTime:
    def test_flows_end_when_their_bits_are_through(self) -> None:
        some = traffic(links=1)
        for port in range(3):
            some.add_port(port, Port(port))
        some.start(1, Flow(0, 1, size_bits=20 * GBIT))
        some.start(2, Flow(0, 2, size_bits=50 * GBIT))
        assert some.next_change() == pytest.approx(4)
        assert some.advance(3.9) == []
        assert some.advance(6.9) == [1]
        assert some.advance(10.0) == [2]
        assert some.now_s == 10
        assert some.port_state(0).sent_bits == pytest.approx(70 * GBIT)
        assert some.port_state(2).received_bits == pytest.approx(50 * GBIT)

    @given(st.integers(0, 10_000), st.lists(st.floats(0.01, 5), min_size=1, max_size=20))
    def test_limits_hold_and_no_bit_is_lost_whatever_the_steps(
        self, seed: int, steps: list[float]
    ) -> None:
        site = Site.drawn(seed, dom0_cores=0.5)
        some = site.traffic(range(site.hosts))
        for instant in np.cumsum(steps).tolist():
            some.advance(instant)
            states = {port: some.port_state(port) for port in site.ports}
            for port, state in states.items():
                shaping = site.ports[port].shaping
                for limit, bits in (
                    (shaping.sent, state.sent_bits),
                    (shaping.received, state.received_bits),
                ):
                    if limit.average_bps:
                        assert bits <= limit.average_bps * instant + limit.burst + 1.0
            sent, received = np.sum([state[2:] for state in states.values()], axis=0)
            assert sent == pytest.approx(received)


class TestDivision:
    @given(st.integers(0, 10_000))
    def test_as_an_exact_solver(self, seed: int) -> None:
        site = Site.drawn(seed, dom0_cores=64.0)
        some = site.traffic(range(site.hosts))
        capacities = [10 * GBIT] * (4 * site.hosts)  # two links per host, each way
        of_port = len(capacities)
        for port in site.ports.values():
            for limit in (port.shaping.sent, port.shaping.received):
                bursting = min(limit.peak, limit.average_bps + 0.9 * limit.burst)
                capacities.append(0.99 * bursting or 1e15)
            capacities.append(port.queues)
        sending = Counter(flow.source for flow in site.flows.values())
        flows = []
        for flow in site.flows.values():
            ends = flow.source, flow.destination
            source, destination = (site.ports[port] for port in ends)
            links = {of_port + 3 * ends[0]: 1.0, of_port + 3 * ends[1] + 1: 1.0}
            cost = float(
                cores_per_bps(
                    packets_per_s(
                        source.work,
                        SPEED,
                        packet_bytes=flow.packet_bytes,
                        buffer_bytes=flow.buffer_bytes,
                    ),
                    flow.packet_bytes,
                )
            )
            links |= {of_port + 3 * port + 2: cost for port in ends}
            if source.host_row != destination.host_row:
                links[2 * source.host_row + ends[0] % 2] = 1.0
                links[2 * (site.hosts + destination.host_row) + ends[1] % 2] = 1.0
            weight = Fraction(source.shaping.weight, sending[ends[0]])
            priority = source.shaping.priority
            flows.append(ExactFlow(links, weight, priority, flow.most_bps))
        exact = [float(rate) for rate in shared_exactly(capacities, flows)]
        assert some.division().rate_bps.tolist() == pytest.approx(exact, rel=1e-6, abs=1e-6)

    @given(st.integers(0, 10_000), st.sampled_from([0.4, 64.0]))
    def test_processes_agree_on_the_rates_that_one_would_compute(
        self, seed: int, dom0_cores: float
    ) -> None:
        site = Site.drawn(seed, dom0_cores=dom0_cores)
        together = gbps(site.traffic(range(site.hosts)))
        processes = [site.traffic([0]), site.traffic([1, 2])]
        offers = [process.offers() for process in processes]
        for _ in range(2 * len(site.flows)):
            for process, received in zip(processes, reversed(offers), strict=True):
                process.set_offers(received)
            before, offers = offers, [process.offers() for process in processes]
            if all(map(np.array_equal, np.concatenate(before, 1), np.concatenate(offers, 1))):
                break
        else:
            pytest.fail("the processes do not agree")
        for process in processes:
            rates = gbps(process)
            assert rates == pytest.approx({flow: together[flow] for flow in rates}, rel=1e-6)
