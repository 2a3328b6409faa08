"""Observes a datacenter from outside during one run of a chaos experiment.

The observer polls two parties over gRPC. The *VRM*, the management server, has the states of hosts
and VMs, and records of events. The *gateway* runs the emulated clients, and logs each of their
requests as an *attempt*. Faults can affect both, so a measurement never fails: the *gauges*, the
measured values, of a party that does not answer in time are missing. The run calls:

1. ``begin``, which finds the positions in all logs and the instant 0 on each clock.
2. ``measure`` at each interval, or the cheaper ``measure_requests``. A measurement returns its
   gauges, and adds to the totals of the run.
3. ``skip`` and ``note_loads``, if a simulation jumps over quiet time between two measurements.
4. ``snapshot`` at the end of the run's duration, which fixes the totals. The run may go on
   measuring in an *epilogue*, to see late effects.
5. ``failovers``, ``service_results``, ``read_back`` and the like, for the rest of the evidence.

**Clocks.** The observer, the VRM and the gateway have a clock each. Instants count from ``begin``
by each party's own clock, and those of two parties are never compared.

**Requests.** The log of the gateway is read once, from ``_log_position`` on. So each reader has to
pass on what it has read: to ``requests``, which become the totals, and to the gauges of clients and
of *services*, which are sets of VMs that serve users together. A *probe* is a repeated check of a
user's real program. Its attempts come from the supervisor of these programs, and count as those of
a further client.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import grpc

from cluster.rpc.v1 import (
    balancing_pb2,
    pairs_pb2,
    pairs_pb2_grpc,
    service_pb2,
    service_pb2_grpc,
    vrm_pb2,
    vrm_pb2_grpc,
)
from cluster.rpc.waits import WaitReader
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import GATEWAY, VRM
from cluster.telemetry.failovers.ha_cover import HaCover
from cluster.telemetry.vrm_records import VrmRecords
from cluster.tools.chaos.observation.client_gauges import ClientGauges
from cluster.tools.chaos.observation.client_turns import TurnReadings
from cluster.tools.chaos.observation.fault_tolerance import protection_of
from cluster.tools.chaos.observation.guests import ObservedGuests
from cluster.tools.chaos.observation.host_loads import HostLoads
from cluster.tools.chaos.observation.measurements import (
    ClientRequests,
    HostSample,
    VmSample,
    datastore_gauges,
    host_samples,
    matching_rows,
    vm_samples,
    vrm_gauges,
)
from cluster.tools.chaos.observation.service_links import ServiceLinks
from cluster.tools.chaos.observation.services import ObservedServices
from cluster.tools.chaos.observation.sites import SecondSiteObserver, SiteMeasurement
from cluster.tools.chaos.observation.spans import Spans
from cluster.tools.chaos.observation.user_links import UserLinks
from cluster.tools.chaos.observation.vm_loads import VmLoads
from cluster.tools.chaos.observation.vm_traffic import Pairs, VmTraffic
from fusion.availability.services.probed import with_probes
from fusion.base.request_counts import Turns
from fusion.chaos.experiment.evidence import (
    HEALTHY_STATES,
    Measurement,
    ServiceResult,
    Span,
    TrafficResult,
)
from fusion.chaos.experiment.service_outages import present_gauges, service_results
from fusion.chaos.experiment.shortages import Shortage
from fusion.chaos.experiment.spec import Selector
from fusion.health.host_vms import watched_vms
from fusion.policy.launch_space import frozen_at_launch
from fusion.spec import ClientSpec, Datacenter
from fusion.vms.guest.client_log import SkippedRequests

if TYPE_CHECKING:
    from cluster.tools.chaos.observation.programs import ExperimentPrograms

#: Time limit of the requests of a measurement, as a share of the interval.
TIME_LIMIT_SHARE = 0.8

#: Time limit of requests that are made once.
ONCE_S = 60.0

#: Time between two readings of the records of the VRM, which deletes old ones.
READ_RECORDS_S = 600.0

#: Number of requests per client, before a run, that show which clients have answers.
EARLIER_REQUESTS = 20

#: Longest wait for an attempt of each probe before a run.
FIRST_ATTEMPTS_S = 5.0

#: Heartbeat intervals for which the end of a run waits for a gateway that is late.
LAST_INTERVALS = 5

#: Position after the end of any log. A reading from there has no rows, but the present position.
END_OF_LOG = 1 << 62


@dataclass(frozen=True, slots=True)
class RunSnapshot:
    """Totals of the measurements of a run, which those of an epilogue do not change."""

    #: Length of the run that it covers.
    lasts_s: float
    #: Requests of clients and probes that have ended in that time, apart from ``skipped`` ones.
    requests: ClientRequests
    #: Periods of all states of hosts, and of those in which wanted VMs did not run.
    states: tuple[Span, ...]
    #: Figures on the loads of hosts and VMs over the whole run, by name.
    load_outcomes: dict[str, float]
    #: VMs that the second site serves at the end.
    elsewhere: frozenset[str]
    #: Results of the requests between VMs; None if the VRM has not answered.
    traffic: tuple[TrafficResult, ...] | None
    #: Counts of the requests of clients in each period of skipped time.
    skipped: tuple[SkippedRequests, ...] = ()
    #: Periods in which a resource was overloaded, or nearly so; empty unless the loads of single
    #: VMs are followed.
    shortages: tuple[Shortage, ...] = ()


class Observer:
    """Measures all gauges, and keeps the data that the evidence needs at the end of a run."""

    def __init__(
        self,
        clock: Clock,
        network: Network,
        datacenter: Datacenter,
        classes: Sequence[str],
        sample_every_s: float,
        *,
        loads: HostLoads,
        guests: ObservedGuests,
        links: ServiceLinks,
        user_links: UserLinks,
        vm_loads: VmLoads | None = None,
        services: Sequence[str] = (),
        client_rows: Sequence[int] | None = None,
        programs: ExperimentPrograms | None = None,
    ) -> None:
        """Prepare to measure every ``sample_every_s``.

        ``classes`` and ``services`` are patterns of names of VMs and of services that get gauges of
        their own. ``client_rows`` has the gateway's number for each client of ``datacenter``; by
        default that is its position.
        """
        gateway_clients = len(datacenter.clients)
        if programs is not None:
            datacenter = with_probes(datacenter)

        # What is observed

        #: The datacenter, with any probes as its last clients.
        self.datacenter = datacenter
        #: Its clients and probes. The *row* of each is its position here.
        self.clients: tuple[ClientSpec, ...] = datacenter.clients
        #: Row of the first probe. All earlier rows are clients that the gateway runs.
        self._first_probe = gateway_clients
        #: Names of the probes.
        self.probes = frozenset(client.vm for client in datacenter.clients[gateway_clients:])
        #: Names of the VMs that should run all the time.
        self.wanted = frozenset(watched_vms(datacenter))
        #: Guest clusters, which are groups of VMs with one shared volume, that have a wanted VM.
        #: Their clients name them in place of a VM.
        self.serving = frozenset(
            each.name for each in datacenter.guest_clusters if self.wanted & set(each.vms)
        )
        #: Patterns of names of VMs that get gauges of their own.
        self._classes = tuple(classes)
        #: The same for services.
        self._service_patterns = tuple(services)
        numbers = range(gateway_clients) if client_rows is None else client_rows
        #: Row of each client, by its number at the gateway, which may have further clients.
        self._row_of = {number: row for row, number in enumerate(numbers)}

        # Time

        #: The observer's own clock.
        self._clock = clock
        #: Interval between two measurements.
        self._sample_every_s = sample_every_s
        #: Time limit of each request of a measurement.
        self._limit_s = TIME_LIMIT_SHARE * sample_every_s
        #: Beginning of the run by ``_clock``. It is valid after ``begin``, like the next two.
        self.zero_s = 0.0
        #: Beginning of the run by the clock of the VRM.
        self.vrm_zero_s = 0.0
        #: Beginning of the run by the clock of the gateway; ``zero_s`` if there is none.
        self.gateway_zero_s = 0.0

        # Sources

        #: The general service of the VRM.
        self._vrm = vrm_pb2_grpc.VrmStub(network.channel(VRM))
        #: The VRM's service for VMs that have a standby on another host.
        self._fault_tolerance = pairs_pb2_grpc.FaultToleranceStub(network.channel(VRM))
        vm_requests = datacenter.traffic.requests
        #: Measures the requests between VMs; None if there are none.
        self.traffic = (
            VmTraffic(network, vm_requests, classes, datacenter.heartbeat_interval_s)
            if vm_requests
            else None
        )
        #: Observer of both sites; None if there is only one.
        self.sites = SecondSiteObserver(network, datacenter) if datacenter.second_site else None
        #: The gateway; None in a datacenter without clients, which has none.
        self._gateway = _gateway_stub(network) if gateway_clients else None
        #: Histories of the states of services; None if there are no services.
        self.services = (
            ObservedServices(datacenter, clock, network, links, has_gateway=bool(gateway_clients))
            if datacenter.services
            else None
        )
        #: The user's real programs, with their probes; None if none run.
        self._programs = programs
        #: Reads the outages of guests as their hosts have recorded them, independently of the VRM.
        self.guests = guests
        #: Keeps the faults of links, which show when users were cut off from a host.
        self.user_links = user_links
        #: Copies of the VRM's events, failovers, migrations and recommendations.
        self._records = VrmRecords(network.channel(VRM))
        #: Instant of the run at which a measurement has last updated these copies.
        self._records_read_s = 0.0
        #: Copies of the VRM's *waits*: periods in which one cause keeps a VM down.
        self.waits = WaitReader(network.channel(VRM))
        #: Failures after which the VRM would restart each VM, as of the last ``read_cover``.
        self.cover = HaCover()

        # Requests of clients

        #: Number of the attempts in the gateway's log that were read, or are from before the run.
        self._log_position = 0
        #: Held by ``measure`` and ``service_results``, which overlap during an epilogue.
        self._reading = asyncio.Lock()
        #: Requests that ``service_results`` has read. The next measurement takes them over.
        self._read_early: list[ClientRequests] = []
        #: Requests of the run so far, in one batch for each measurement or skip.
        self.requests: list[ClientRequests] = []
        #: False until the first measurement, whose requests are from before the run.
        self._has_measured = False
        #: Counts of the requests in each period of skipped time, which are not among ``requests``.
        self._skipped: list[SkippedRequests] = []
        #: Converts the totals of requests that clients could not send to counts per measurement.
        self._turns = TurnReadings()
        vms = [client.vm for client in self.clients]
        #: Calculates availability and latency, for all clients and for those of each class.
        self._client_gauges = ClientGauges(
            self.clients, {pattern: matching_rows(pattern, vms) for pattern in classes}
        )

        # States and loads

        #: Hosts of the first site, at the last measurement that the VRM has answered.
        self._hosts: Sequence[HostSample] = ()
        #: VMs at that measurement, each as it is at the site that serves it.
        self._vms: Sequence[VmSample] = ()
        #: Names of the VMs that the second site served at the last full measurement.
        self._elsewhere = frozenset[str]()
        #: Periods of the states of hosts and of wanted VMs.
        self.spans = Spans()
        #: Gauges and totals of the loads of hosts.
        self.loads = loads
        #: Follows the loads of single VMs; None unless a condition of the experiment needs them.
        self._vm_loads = vm_loads

    # --- the course of a run

    async def begin(self) -> None:
        """Start to count instants and records.

        The first measurement covers requests from before the run, like any other measurement; they
        count for no other figure.
        """
        if self.traffic is not None:
            await self.traffic.warm_up(ONCE_S)
            await self._clock.sleep(self.traffic.warm_up_s)
        if self._programs is not None:
            await self._programs.begin()
            if self.probes:  # so that the first measurement has an attempt of each
                probes = self.clients[self._first_probe :]
                longest_attempt_s = max(it.every_s + it.time_limit_s for it in probes)
                await self._clock.sleep(min(longest_attempt_s, FIRST_ATTEMPTS_S))
        if self._gateway is not None:
            await self._begin_at_gateway(self._gateway)
        elif self.services is not None:
            await self.services.begin(self._clock.now(), self._sample_every_s, ONCE_S)
        if self.traffic is not None:
            await self.traffic.begin(ONCE_S)
        self.zero_s = self._clock.now()
        if self._gateway is None:
            self.gateway_zero_s = self.zero_s
        self.vrm_zero_s = (await self.read_cover()).now_s
        if self.sites is not None:
            await self.sites.begin(ONCE_S)
        await self._records.begin(ONCE_S)

    async def _begin_at_gateway(self, gateway: service_pb2_grpc.GatewayStub) -> None:
        """Find the end of the gateway's log, and let an interval pass for the first gauges."""

        async def read_log(after: int) -> service_pb2.ReadAttemptsReply:
            request = service_pb2.ReadAttemptsRequest(after=after)
            reply: service_pb2.ReadAttemptsReply = await gateway.ReadAttempts(
                request, timeout=ONCE_S
            )
            return reply

        self._log_position = (await read_log(END_OF_LOG)).position
        earlier = await read_log(max(0, self._log_position - EARLIER_REQUESTS * len(self.clients)))
        self._client_gauges.remember(self._own_requests(earlier))
        if self.services is not None:
            await self.services.begin(earlier.now_s, self._sample_every_s, ONCE_S)
        await self._clock.sleep(self._sample_every_s)
        self.gateway_zero_s = (await read_log(END_OF_LOG)).now_s

    @property
    def host_of(self) -> dict[str, str]:
        """The host of each VM at the last measurement, by name."""
        return {vm.name: vm.host for vm in self._vms if vm.host}

    def unready(self) -> list[str]:
        """Return the wanted VMs and the hosts that did no work at the last measurement."""
        listed = {vm.name for vm in self._vms}
        states = dict.fromkeys(sorted(self.wanted - listed), "not created") if listed else {}
        states |= self.spans.present()
        unready = [name for name, state in states.items() if state not in HEALTHY_STATES]
        unready.sort(key=lambda name: name not in self.wanted)  # VMs before hosts
        return [f"{name} ({states[name]})" for name in unready]

    async def resolve_leader(self, selector: Selector) -> Selector:
        """Return the ``selector`` of a fault's targets, with the present leader in ``host_of``.

        It stays as it is unless it asks for the VM that leads a service.
        """
        if not selector.leader_of or self.services is None:
            return selector
        await self.services.read(min(self._limit_s, self.datacenter.heartbeat_interval_s))
        return replace(selector, host_of=self.services.leader_of(selector.leader_of))

    def existing_vms(self, lasts_s: float) -> frozenset[str]:
        """Return the VMs that exist during a run of ``lasts_s``, whether or not they should run."""
        return frozenset(
            vm.spec.name
            for vm in self.datacenter.vms
            if vm.created_s < self.vrm_zero_s + lasts_s and vm.deleted_s > self.vrm_zero_s
        )

    def now_s(self) -> float:
        """Return the time since the beginning of the run."""
        return self._clock.now() - self.zero_s

    async def measure(self) -> Measurement:
        """Measure all gauges. Those of parties that do not respond in time are missing."""
        async with self._reading:
            return await self._measure()

    async def _measure(self) -> Measurement:
        at_s = self.now_s()
        request = vrm_pb2.GetStatesRequest(with_loads=self._vm_loads is not None)
        measuring_sites = None
        if self.sites is not None:
            measuring_sites = asyncio.ensure_future(
                self.sites.measure(at_s, request, self._limit_s)
            )
        # Each answer is None if its party is silent, or if the datacenter has no such thing.
        states, datastores, attempts, vm_pairs, _ = await asyncio.gather(
            self._or_none(self._vrm.GetStates(request, timeout=self._limit_s)),
            self._read_datastores(),
            self._read_attempts(),
            self._read_vm_pairs(),
            self._read_services(),
        )
        if states is not None and at_s >= self._records_read_s + READ_RECORDS_S:
            self._records_read_s = at_s
            kinds = self._records.kinds
            await asyncio.gather(*(self._or_none(each.read(self._limit_s)) for each in kinds))
        await self.waits.follow(states, self._limit_s)
        self.user_links.read()

        is_vrm_up = states is not None and not states.management_down
        values = {"vrm_up": float(is_vrm_up)}
        second_site = SiteMeasurement()
        if measuring_sites is not None:
            second_site = await measuring_sites
            values.update(second_site.gauges(self.wanted, self._classes))
        self._elsewhere = frozenset(vm.name for vm in second_site.vms)
        requests = await self._take_requests(attempts)
        hosts = [] if states is None else host_samples(states)
        if states is not None:
            values.update(await self._measure_states(states, hosts, second_site, at_s))
        if datastores is not None:
            values.update(datastore_gauges(datastores.datastores))

        of_requests = self._note_requests(attempts, requests, vm_pairs, at_s)
        values.update(of_requests.values)
        if self.services is not None:
            await self._measure_services(self.services, attempts, requests)
            values.update(present_gauges(self.services.present, self._service_patterns))

        if states is not None:
            values.update(self.loads.measure(hosts, at_s))
        second_hosts = [] if second_site.states is None else host_samples(second_site.states)
        self.loads.note_demand([*hosts, *second_hosts], at_s)
        if self._vm_loads is not None:
            self._vm_loads.measure(at_s, states, second_site.states)
        return Measurement(at_s, values, of_requests.answers)

    async def _measure_states(
        self,
        states: vrm_pb2.States,
        hosts: Sequence[HostSample],
        second_site: SiteMeasurement,
        at_s: float,
    ) -> dict[str, float]:
        """Keep the states of ``hosts`` and of all VMs, and return their gauges."""
        at_first_site = vm_samples(states, self.datacenter.heartbeat_interval_s)
        self.guests.note_running(at_first_site)
        vms = second_site.with_first(at_first_site)
        self.spans.record(hosts, [vm for vm in vms if vm.name in self.wanted], at_s)
        self._hosts = hosts
        self._vms = vms
        served_here = [vm for vm in at_first_site if vm.name not in self._elsewhere]
        works = await self.guests.working(served_here, self._limit_s)
        return dict(vrm_gauges(hosts, vms, self.wanted, self._classes, works))

    async def measure_requests(self) -> Measurement:
        """Measure only the gauges of the requests of clients and VMs, which costs far less."""
        at_s = self.now_s()
        attempts = await self._read_attempts()
        vm_pairs = await self._read_vm_pairs()
        requests = await self._take_requests(attempts)
        if self.services is not None:
            await self._measure_services(self.services, attempts, requests)
        return self._note_requests(attempts, requests, vm_pairs, at_s)

    def _note_requests(
        self,
        attempts: service_pb2.ReadAttemptsReply | None,
        requests: ClientRequests | None,
        vm_pairs: Pairs | None,
        at_s: float,
    ) -> Measurement:
        """Keep the ``requests`` of clients; return their gauges, and those of ``vm_pairs``."""
        values: dict[str, float] = {}
        answers: dict[str, int] = {}
        if attempts is not None and requests is not None:
            requests = self._turns.since_last(self._with_early_ones(requests))
            if self._has_measured:
                self.requests.append(requests)
            values.update(self._client_gauges.measure(requests, attempts.now_s))
            answers.update(self._client_gauges.answers)
        if vm_pairs is not None and self.traffic is not None:
            values.update(self.traffic.gauges(vm_pairs, at_s))
            answers.update(self.traffic.answers)
        self._has_measured = True
        return Measurement(at_s, values, answers)

    def _with_early_ones(self, requests: ClientRequests) -> ClientRequests:
        """Return ``requests`` behind those of ``_read_early``, which is empty afterwards."""
        if not self._read_early:
            return requests
        joined = ClientRequests.joined([*self._read_early, requests])
        self._read_early.clear()
        return replace(joined, turns=requests.turns)  # these are totals

    async def _read_services(self) -> None:
        if self.services is not None:
            await self.services.read(self._limit_s)

    async def _measure_services(
        self,
        services: ObservedServices,
        attempts: service_pb2.ReadAttemptsReply | None,
        requests: ClientRequests | None,
    ) -> None:
        """Pass ``requests`` on to the meter for those services that the gateway lacks, if any."""
        if services.measures_itself:
            now_s = attempts.now_s if attempts is not None else 0.0
            here = {vm: host for vm, host in self.host_of.items() if vm not in self._elsewhere}
            elsewhere = {vm.name: vm.host for vm in self._vms if vm.name in self._elsewhere}
            await services.measure(requests, now_s, here, self._limit_s, elsewhere)

    async def _take_requests(
        self, attempts: service_pb2.ReadAttemptsReply | None
    ) -> ClientRequests | None:
        """Move on in the gateway's log, and return the new requests of clients and probes.

        If the gateway did not respond, the result is None. The attempts of probes then stay with
        their supervisor until a later reading.
        """
        if attempts is None:
            self._client_gauges.forget()
            return None
        self._log_position = attempts.position
        requests = self._own_requests(attempts)
        if self._programs is None or not self.probes:
            return requests
        return self._with_probes(requests, await self._programs.attempts())

    def _with_probes(self, requests: ClientRequests, of_probes: ClientRequests) -> ClientRequests:
        """Add the attempts of probes, in their rows, and with instants on the gateway's clock."""
        ahead_s = self.gateway_zero_s - self.zero_s
        converted = ClientRequests(
            client=of_probes.client + self._first_probe,
            sent_s=of_probes.sent_s + ahead_s,
            ended_s=of_probes.ended_s + ahead_s,
            answered=of_probes.answered,
        )
        turns = dict(requests.turns)
        for index, each in of_probes.turns.items():
            turns[index + self._first_probe] = replace(each, sent_s=each.sent_s + ahead_s)
        return replace(ClientRequests.joined([requests, converted]), turns=turns)

    def _own_requests(self, attempts: service_pb2.ReadAttemptsReply) -> ClientRequests:
        """Return the requests of the clients of this run, by their rows."""
        # Reading repeated fields one by one is slow; [:] copies them to lists.
        row_of = self._row_of.get
        requests = ClientRequests.of(
            [row_of(number, -1) for number in attempts.client[:]],
            attempts.sent_s[:],
            attempts.ended_s[:],
            attempts.answered[:],
        )
        has_other_clients = requests.client.min(initial=0) < 0
        if has_other_clients:
            requests = requests.rows(requests.client >= 0)
        turns = {
            self._row_of[each.client]: Turns(each.unsent, each.pending, each.sent_s)
            for each in attempts.turns
            if each.client in self._row_of
        }
        return replace(requests, turns=turns)

    async def _read_datastores(self) -> vrm_pb2.ListDatastoresAnswer | None:
        if not self.datacenter.arrays:
            return None
        request = vrm_pb2.ListDatastoresQuery()
        return await self._or_none(self._vrm.ListDatastores(request, timeout=self._limit_s))

    async def _read_attempts(self) -> service_pb2.ReadAttemptsReply | None:
        if self._gateway is None:  # an empty reply lets the attempts of probes be read
            return service_pb2.ReadAttemptsReply(now_s=self._clock.now()) if self.probes else None
        request = service_pb2.ReadAttemptsRequest(after=self._log_position)
        return await self._or_none(self._gateway.ReadAttempts(request, timeout=self._limit_s))

    async def _read_vm_pairs(self) -> Pairs | None:
        """Return the totals of each pair of VMs that exchange requests."""
        if self.traffic is None:
            return None
        return await self._or_none(self.traffic.read(self._limit_s))

    # --- skipped time

    @property
    def can_skip(self) -> bool:
        """Whether no reading is under way, and nothing that is measured here waits for a time."""
        is_steady = self.services is None or self.services.is_steady
        return is_steady and not (self._reading.locked() or self._read_early)

    def skip(
        self,
        at_s: float,
        lasting_s: float,
        read: Callable[[service_pb2.ReadAttemptsRequest], service_pb2.ReadAttemptsReply] | None,
        skipped: SkippedRequests | None,
    ) -> None:
        """Prepare for skipped time, in which clients have the ``skipped`` requests.

        The gateway is about to reduce its log to sums, so the rest of the log is read first.
        ``read`` does that without a wait, and is None unless the gateway works.
        """
        unread = ClientRequests.joined([])
        if read is not None:
            attempts = read(service_pb2.ReadAttemptsRequest(after=self._log_position))
            self._log_position = attempts.position
            # The next measurement has the totals of the turns.
            unread = replace(self._own_requests(attempts), turns={})
        self.requests.append(unread)
        if skipped is not None:
            self._skipped.append(skipped)
            self._client_gauges.count_skipped(skipped.answered)
        self._client_gauges.remember(unread)
        self._client_gauges.skip(lasting_s)
        if self.traffic is not None:
            self.traffic.skip(lasting_s)
        if self.services is not None:
            self.services.skip(unread, at_s, lasting_s)

    def note_loads(self, demand_mhz: Mapping[str, float], used_mhz: Mapping[str, float]) -> None:
        """Take a sample of the loads of hosts in skipped time, for the totals of the run."""
        hosts = [
            host._replace(cpu_demand_mhz=demand_mhz[host.name], cpu_used_mhz=used_mhz[host.name])
            if host.name in demand_mhz and host.cpu_demand_mhz
            else host
            for host in self._hosts
        ]
        if hosts:
            dict(self.loads.measure(hosts, self.now_s()))  # runs the generator, for its totals
            self.loads.note_demand(hosts, self.now_s())

    # --- what is asked at the end, and again after an epilogue

    async def snapshot(self, lasts_s: float) -> RunSnapshot:
        """Return the totals so far. ``lasts_s`` is the end of the time that they cover."""
        load_outcomes = dict(self.loads.outcomes(lasts_s))
        if self._vm_loads is not None:
            load_outcomes.update(self._vm_loads.outcomes())
        return RunSnapshot(
            lasts_s=lasts_s,
            requests=ClientRequests.joined(self.requests),
            states=self.spans.until(lasts_s),
            load_outcomes=load_outcomes,
            elsewhere=self._elsewhere,
            traffic=await self._or_none(self.traffic_results(lasts_s, self._limit_s)),
            skipped=tuple(self._skipped),
            shortages=self._vm_loads.log.shortages() if self._vm_loads else (),
        )

    async def read_cover(self) -> vrm_pb2.States:
        """Update ``cover``, and return the answer of the VRM. Raises ``AioRpcError``."""
        request = vrm_pb2.GetStatesRequest(with_ha=True)
        states: vrm_pb2.States = await self._vrm.GetStates(request, timeout=ONCE_S)
        self.cover.update(states)
        return states

    async def failovers(self) -> list[vrm_pb2.Failover]:
        """Return the failovers since the beginning. Raises ``AioRpcError``."""
        return await self._records.failovers.read(ONCE_S)

    async def migrations(self) -> list[vrm_pb2.MigrationRecord]:
        """Return the migrations since the beginning. Raises ``AioRpcError``."""
        return await self._records.migrations.read(ONCE_S)

    async def recommendations(self) -> list[balancing_pb2.Recommendation]:
        """Return the recommendations applied since the beginning. Raises ``AioRpcError``."""
        found = await self._records.recommendations.read(ONCE_S)
        return [each for each in found if each.applied_s >= self.vrm_zero_s]

    async def protection(self, lasts_s: float) -> tuple[Span, ...]:
        """Return when VMs with fault tolerance had a standby. Raises ``AioRpcError``."""
        if all(vm.spec.fault_tolerance is None for vm in self.datacenter.vms):
            return ()
        answer = await self._fault_tolerance.ListPairs(pairs_pb2.ListPairsQuery(), timeout=ONCE_S)
        return protection_of(answer.pairs, self.vrm_zero_s, lasts_s)

    async def events(self) -> list[vrm_pb2.Event]:
        """Return the platform's events since the beginning. Raises ``AioRpcError``."""
        return await self._records.events.read(ONCE_S)

    async def traffic_results(
        self, lasts_s: float, limit_s: float = ONCE_S
    ) -> tuple[TrafficResult, ...]:
        """Return the results of requests between VMs. Raises ``AioRpcError``."""
        if self.traffic is None:
            return ()
        pairs = await self.traffic.read(limit_s)
        return self.traffic.results(pairs, self.vrm_zero_s, lasts_s, self.existing_vms(lasts_s))

    async def service_results(self, lasts_s: float) -> tuple[ServiceResult, ...]:
        """Return the results of services, once their states until ``lasts_s`` are final.

        That takes a while, since a request that is open at the end may still fail.
        """
        services = self.services
        if services is None:
            return ()
        interval_s = self.datacenter.heartbeat_interval_s
        until_s = self._clock.now() + services.delay_s + LAST_INTERVALS * interval_s
        while True:
            async with self._reading:
                await services.read(interval_s)
                await self._read_for_services(services)
            are_final = services.has_settled(self.gateway_zero_s + lasts_s)
            if are_final or self._clock.now() > until_s:
                break
            await self._clock.sleep(interval_s / 2)
        datacenter, states = self.datacenter, services.final_states()
        sharing_disks = {vm for cluster in datacenter.guest_clusters for vm in cluster.vms}
        frozen = frozen_at_launch(datacenter)
        return service_results(
            datacenter.services, states, self.gateway_zero_s, lasts_s, sharing_disks, frozen=frozen
        )

    async def _read_for_services(self, services: ObservedServices) -> None:
        """Read requests between two measurements, for the services that the gateway lacks."""
        if services.measures_itself:
            attempts = await self._read_attempts()
            requests = await self._take_requests(attempts)
            await self._measure_services(services, attempts, requests)
            if requests is not None:
                self._read_early.append(requests)

    async def read_back(self) -> list[service_pb2.ReadClientsReply.Client]:
        """Have the gateway check that VMs still have all entries that they acknowledged to clients.

        Raises ``AioRpcError``.
        """
        if self._gateway is None:
            return []
        request = service_pb2.ReadClientsRequest(verify=True)
        request.arrays.extend(array.name for array in self.datacenter.arrays)
        if (second := self.datacenter.second_site) is not None:
            request.other_site_arrays.extend(array.name for array in second.datacenter.arrays)
        return list((await self._gateway.ReadClients(request, timeout=ONCE_S)).clients)

    async def _or_none[R](self, call: Awaitable[R]) -> R | None:
        """Return the response to ``call``; ``None`` if it failed."""
        try:
            return await call
        except grpc.aio.AioRpcError:
            return None


def _gateway_stub(network: Network) -> service_pb2_grpc.GatewayStub:
    return service_pb2_grpc.GatewayStub(network.channel(GATEWAY, Plane.SERVICE))
