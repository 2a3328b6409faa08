"""The hosts, links and witnesses that were out of use during an outage of an experiment."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from itertools import combinations

from cluster.tools.chaos.actions.planned_faults import all_planned_faults
from fusion.availability.guest_record.entries import DownCause
from fusion.chaos.experiment.evidence import Evidence, ObservedFault, Span
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import Extent, FaultKind, FaultSpec, spec_of
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.party_names import ARBITER
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.ends import pairs_of
from fusion.chaos.splits.lanes import MANAGEMENT, STORAGE, Lanes
from fusion.chaos.splits.reachability import Reachability
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.faults import AFTER_INSTANT_S
from fusion.hosts.states import HostState
from fusion.spec import Datacenter

_OUT_OF_SERVICE = (HostState.MAINTENANCE, HostState.BOOTING, HostState.FAULTY)


class FaultReach:
    """The datacenter just after the last fault that began before the end of ``phase``.

    Only the outage with that phase counts, since an account can have several.
    """

    def __init__(
        self, evidence: Evidence, datacenter: Datacenter, account: OutageAccount, phase: Phase
    ) -> None:
        self.outage = next(each for each in account.outages() if phase in each.phases)
        self._evidence = evidence
        self._datacenter = datacenter
        self._from_s = self.outage.phases[0].from_s
        self._to_s = self.outage.phases[-1].to_s
        recent = [
            fault
            for fault in evidence.run.faults
            if _takes_parts_away(spec_of(fault.kind))
            and fault.began_s <= phase.to_s
            and self._from_s <= self._ends_s(fault) + AFTER_INSTANT_S
        ]
        if not self.quorum.reset:  # after a reset, even a short fault has lasting effects
            recent = self._without_passing_faults(recent, phase)
        last_s = max((fault.began_s for fault in recent), default=self._from_s)
        self._at_s = max(last_s, self._from_s)
        self._faults = [fault for fault in recent if last_s <= self._ends_s(fault)]

    @property
    def kinds(self) -> list[FaultKind]:
        return [FaultKind(fault.kind) for fault in self._faults]

    @cached_property
    def stopped(self) -> set[str]:
        """The hosts, arrays and nodes that faults have stopped."""
        found: set[str] = set()
        for fault in self._faults:
            spec = spec_of(fault.kind)
            if spec.extent is Extent.SITE:
                found.update(self._hosts_of_lost_site(fault))
            elif spec.stops_target:
                found.update(fault.targets, fault.further_hosts)
        return found

    @cached_property
    def absent(self) -> set[str]:
        """The parties that are ``stopped``, and the hosts that are out of service anyway."""
        run = self._evidence.run
        ordered = {order.host for order in run.orders if order.host}
        hosts = self._datacenter.hosts
        never_on = {host.name for host in hosts if not (host.start or host.standby)} - ordered
        # An order shuts the VMs down before their host.
        until_s = self._at_s if self._faults else self._to_s
        spans = (span for span in run.states if span.from_s <= until_s and self._at_s < span.to_s)
        unusable = (span.entity for span in spans if _is_out_of_service(span, ordered))
        return self.stopped.union(never_on, unusable)

    @cached_property
    def quorum(self) -> QuorumLosses:
        """The hosts that lost their quorum, which they do a watchdog's time before a reset."""
        clusters = self._datacenter.clusters
        watchdog_s = max((it.quorum.watchdog_s for it in clusters if it.quorum), default=0.0)
        from_s = self._from_s - watchdog_s - AFTER_INSTANT_S
        events = [event for event in self._evidence.run.events if event.at_s >= from_s]
        return QuorumLosses.of(events, self._to_s + AFTER_INSTANT_S)

    @property
    def has_halted_vms(self) -> bool:
        """Whether a host that was isolated or fenced has stopped a VM of the outage."""
        vms = {phase.vm for phase in self.outage.phases}
        outages = (it for it in self._evidence.run.guest_outages if it.vm in vms)
        during = (it for it in outages if it.from_s < self._to_s and self._from_s < it.to_s)
        return any(step.cause is DownCause.HALTED for it in during for step in it.steps)

    @cached_property
    def management(self) -> Lanes:
        return self._links.lanes(MANAGEMENT)

    def without_storage(self, hosts: Sequence[str], arrays: Sequence[str]) -> set[str]:
        lanes = self._links.lanes(STORAGE)
        return {host for host in hosts if any(lanes.is_cut(host, array) for array in arrays)}

    def without_users(self, hosts: Sequence[str]) -> set[str]:
        lanes = self._links.lanes_with_users()
        return {host for host in hosts if lanes.is_cut(host, GATEWAY)}

    def are_all_apart(self, parties: Sequence[str]) -> bool:
        """Return whether there are several ``parties``, and no link works between any two."""
        pairs = combinations(parties, 2)
        return len(parties) > 1 and all(self.management.is_cut(*pair) for pair in pairs)

    def largest_side(self, hosts: Sequence[str]) -> list[str]:
        """Return the most of ``hosts`` that are on, and that one of them reaches."""
        running = [host for host in hosts if host not in self.absent]
        sides = ([it for it in running if not self.management.is_cut(one, it)] for one in running)
        return max(sides, key=lambda side: (len(side), self.reaches_witness(side)), default=[])

    def reaches_witness(self, parties: Sequence[str]) -> bool:
        return any(not self.management.is_cut(party, ARBITER) for party in parties)

    def lacks_witness(self, pair: str) -> bool:
        """Return whether a node of an array or the VRM is left alone, and without the witness."""
        nodes = pairs_of(self._datacenter).get(pair, ())
        running = [node for node in nodes if node not in self.stopped]
        is_alone = len(running) == 1 or pair in self.stopped or self.are_all_apart(running)
        return bool(running) and is_alone and not self.reaches_witness(running)

    @cached_property
    def _links(self) -> Reachability:
        planned = all_planned_faults(self._evidence.experiment, self._datacenter)
        parameters_of = {fault.name: fault.parameters for fault in planned}
        faults = []
        for fault in self._faults:
            parameters = parameters_of.get(fault.name)
            if isinstance(parameters, LinkFault):
                parameters = replace(parameters, peers=fault.peers)
            faults.append(Fault(FaultKind(fault.kind), 0.0, 0.0, fault.targets, parameters))
        return Reachability.predicted(self._datacenter, faults)

    def _without_passing_faults(
        self, faults: list[ObservedFault], phase: Phase
    ) -> list[ObservedFault]:
        """Return the faults in force in the middle of ``phase``, if one of them has its VM.

        A short fault of all hosts doesn't make a rule useless against the long failure of one.
        """
        middle_s = (phase.from_s + phase.to_s) / 2
        in_force = [fault for fault in faults if fault.began_s <= middle_s <= self._ends_s(fault)]
        of_vm = (spec_of(fault.kind) for fault in in_force if phase.vm in fault.vms)
        return in_force if any(it.stops_target or it.cuts_links for it in of_vm) else faults

    def _ends_s(self, fault: ObservedFault) -> float:
        """Return the end of ``fault``; for a reboot, that of the boots."""
        if not spec_of(fault.kind).reboots_hosts:
            return fault.ended_s
        boots_s = (host.boot_s for host in self._datacenter.hosts if host.name in fault.targets)
        return fault.ended_s + max(boots_s, default=0.0)

    def _hosts_of_lost_site(self, fault: ObservedFault) -> list[str]:
        """Return all hosts, unless the VMs have gone on at the other site."""
        is_lost = self._datacenter.name in fault.targets and not self._evidence.run.site_takeovers
        return [host.name for host in self._datacenter.hosts if is_lost]


def _takes_parts_away(spec: FaultSpec) -> bool:
    return spec.stops_target or spec.extent is Extent.SITE or spec.of_links_or_uplinks


def _is_out_of_service(span: Span, ordered: set[str]) -> bool:
    """Return whether a host can take no VMs. Power management would wake one that it turned off."""
    is_off_by_order = span.state == HostState.POWERED_OFF and span.entity in ordered
    return is_off_by_order or span.state in _OUT_OF_SERVICE
