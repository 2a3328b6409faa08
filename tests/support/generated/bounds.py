"""Bounds on the figures of a service, from the truth alone and without the product's formulas."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Set
from itertools import permutations

from fusion.base.packet_loss import KEEPALIVE_S
from fusion.chaos.faults.kinds import FaultKind, FaultMechanism, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.settings.services import GroupKind, ServiceGroup
from tests.support.generated.periods import Period, covers, widened, within
from tests.support.generated.truth import ALWAYS, Guests, Truth

#: Longest interval of the clients by which services are measured.
INTERVAL_S = 1.0
#: That interval with the usual time limit of requests.
ERROR_S = INTERVAL_S + 2.0
#: An answer that is this late counts as missing, whatever the time limit of its request.
_OVERDUE_S = 5.0


def _kinds(*mechanisms: FaultMechanism, of: tuple[PartyRole, ...] = ()) -> frozenset[FaultKind]:
    return frozenset(
        it for it in FaultKind if it.spec.mechanism in mechanisms or it.spec.targets[0] in of
    )


_OF_NETWORKS = _kinds(FaultMechanism.LINK, FaultMechanism.UPLINK, FaultMechanism.SITE)
_IMPAIRING = frozenset({FaultKind.SLOW_LINK, FaultKind.LOSSY_LINK, FaultKind.BANDWIDTH})
_OF_HOSTS = _kinds(of=(PartyRole.HOST,))
_OF_NODES = _kinds(of=(PartyRole.VRM_NODE, PartyRole.ARRAY_NODE))
#: The manual's limit for the takeover in a pair. A node that is back empty can't shorten it.
_TAKEOVER_HEARTBEATS = 7
_OF_GATEWAY = _kinds(of=(PartyRole.GATEWAY,))
#: Faults under which a working guest may not answer in time, since messages or writes wait.
DELAYING = (
    _OF_NETWORKS
    | _kinds(FaultMechanism.DATASTORE, of=(PartyRole.ARRAY, PartyRole.ARRAY_NODE))
    | {FaultKind.GUEST_NETWORK_HOG}
)
#: Faults that can keep measurements from being made, or from reaching the VRM.
BLINDING = _OF_NETWORKS | _kinds(of=(PartyRole.GATEWAY, PartyRole.VRM, PartyRole.VRM_NODE))


def interval_s(truth: Truth) -> float:
    """Return the interval of the clients of services, by which two views may differ."""
    intervals_s = [it.every_s for it in truth.world.datacenter.clients if it.every_s <= INTERVAL_S]
    return max(intervals_s, default=INTERVAL_S)


def retry_s(truth: Truth) -> float:
    """Return the time by which an outage can be measured too long: until the next request."""
    datacenter = truth.world.datacenter
    often = (it for it in datacenter.clients if it.every_s <= INTERVAL_S)
    askers = (*often, *datacenter.traffic.requests)
    return max([ERROR_S, *(it.every_s + it.time_limit_s for it in askers)])


def unseen_s(truth: Truth) -> float:
    """Return the longest outage that a request can outlast."""
    return min(retry_s(truth), INTERVAL_S + _OVERDUE_S)


def notice_s(truth: Truth) -> float:
    """Return the time after which the VRM shows a silence, or that reports about it are missing."""
    return unseen_s(truth) + 5 * truth.world.datacenter.heartbeat_interval_s


def disturbed(
    truth: Truth, kinds: frozenset[FaultKind], counts: Callable[[Fault], bool] = lambda _: True
) -> list[Period]:
    """Return the periods of faults, until connections that they broke have been replaced."""
    periods = widened(truth.faults(kinds, counts), ERROR_S, KEEPALIVE_S + retry_s(truth))
    takeover_s = _TAKEOVER_HEARTBEATS * truth.world.datacenter.heartbeat_interval_s
    periods += widened(truth.faults(kinds & _OF_NODES, counts), 0.0, takeover_s)
    if kinds >= DELAYING:  # a pool delays writes after the fault of a host, too
        stalls = truth.periods(lambda guests: bool(guests.unserved))
        periods += widened(stalls, ERROR_S + truth.error_s, retry_s(truth))
        periods += _held_output(truth)
    return periods


def _held_output(truth: Truth) -> list[Period]:
    """Return when a protected VM may hold its output for a lost standby, for longer than usual."""
    periods = []
    for span in (span for site in truth.world.sites for span in site.faults):
        if span.fault.kind in _OF_HOSTS:
            timeout_s = truth.standby_timeout_s(span.fault.targets, span.began_s)
            if timeout_s > ERROR_S:
                periods.append((span.began_s, span.began_s + timeout_s + retry_s(truth)))
    return periods


def without_gateway(truth: Truth) -> list[Period]:
    """Return when clients may not ask, or a crash may lose results that were not yet stored.

    A restarted gateway also needs the VRM, and asks it again within two heartbeat intervals.
    """
    absences, heartbeat_s = truth.faults(_OF_GATEWAY), truth.world.datacenter.heartbeat_interval_s
    periods = [it for it in within(disturbed(truth, BLINDING), ALWAYS) if within(absences, it)]
    crashes = truth.faults({FaultKind.GATEWAY_CRASH})
    starts = [(to_s, to_s + heartbeat_s) for _, to_s in crashes]
    waits = [it for it in truth.faults(BLINDING - _OF_GATEWAY) if within(starts, it)]
    periods += widened(waits, 0.0, 2 * heartbeat_s + retry_s(truth))
    return periods + widened(crashes, heartbeat_s, 0.0)


def _unread_senders(truth: Truth) -> list[Period]:
    """Return when a gateway that then fails may not have read the requests between VMs.

    It reads them once in a heartbeat interval, waits for up to 0.8 of one, and only then measures.
    """
    datacenter = truth.world.datacenter
    if not any(group.over for service in datacenter.services for group in service.groups):
        return []
    unread_s = 1.8 * datacenter.heartbeat_interval_s
    return widened(truth.faults(_OF_GATEWAY), unread_s, 0.0)


class ServiceBounds:
    def __init__(self, truth: Truth, name: str) -> None:
        self._truth = truth
        self.groups = list(self._needed_groups(name))

    def outages(self) -> list[Period]:
        """Return when no user can have had an answer."""
        return self._truth.periods(lambda guests: any(_lacks(it, guests) for it in self.groups))

    def is_plainly_down(self, span: Period) -> bool:
        """Return whether the same guests and links were missing in all of ``span``.

        If one returns just after another has failed, clients notice the return first.
        """
        return any(not self._may_have_served(group, span) for group in self.groups)

    def lacked_quorum(self, leader: str, span: Period) -> bool:
        """Return whether ``leader`` of a majority reached too few others in all of ``span``."""
        led = [it for it in self.groups if it.led and leader in it.vms]
        return bool(led) and all(leader not in self._may_have_served(it, span) for it in led)

    def has_all_it_needs(self) -> bool:
        """Return whether its VMs can be reached now, and a sender of each ``over`` to show that."""
        requests, now = self._truth.world.datacenter.traffic.requests, self._truth.now.reachable
        return all(now.issuperset(it.vms) for it in self.groups) and all(
            any(it.sender in now for it in requests if it.traffic == group.over)
            for group in self.groups
            if group.over
        )

    def possible_outages(self) -> list[Period]:
        """Return when some users may have had no answer."""
        periods = self._truth.periods(
            lambda guests: any(
                not _serving(it, guests.reachable, guests.separated) for it in self.groups
            )
        )
        for group in self.groups:
            for vm in group.vms:
                for from_s, to_s in self._absences(group, vm):
                    # A takeover that began before a save goes on after the resume.
                    latest_s = max(from_s, self._truth.resumed_s)
                    periods.append((from_s, min(to_s, latest_s + group.takeover_s)))
        periods += self._unconfirmed_returns(periods) + self._blocked_senders()
        delays = disturbed(self._truth, DELAYING, self._may_delay)
        return widened(periods, INTERVAL_S, retry_s(self._truth)) + delays

    def possibly_unmeasured(self) -> list[Period]:
        """Return the time before the first answer, without a gateway, or with a doubtful quorum."""
        before_first_answer = within(self.possible_outages(), ALWAYS)[:1]
        periods = before_first_answer + without_gateway(self._truth) + _unread_senders(self._truth)
        if any(it.kind is GroupKind.MAJORITY for it in self.groups):
            periods += self._truth.faults(_IMPAIRING, lambda it: "service" in it.parameters.planes)
        return periods

    def least_lost_s(self, span: Period) -> float:
        """An outage begins up to an interval before a request, and ends for one that waits."""
        outages = within(self.outages(), span)
        return sum(max(to_s - from_s - unseen_s(self._truth), 0.0) for from_s, to_s in outages)

    def _may_have_served(self, group: ServiceGroup, span: Period) -> set[str]:
        """Return the VMs that serve if only what was missing in all of ``span`` is missing."""
        truth = self._truth
        absences = truth.stops if group.over else truth.silences
        answering = {vm for vm in group.vms if not covers(absences(vm), span)}
        separated = {it for it in permutations(answering, 2) if covers(truth.separations(it), span)}
        return _serving(group, answering, separated)

    def _absences(self, group: ServiceGroup, vm: str) -> list[Period]:
        """Return the periods at whose beginning a takeover from ``vm`` can begin."""
        periods = self._truth.silences(vm)
        if group.kind is GroupKind.MAJORITY:
            periods += self._truth.periods(
                lambda it: vm not in _serving(group, it.reachable, it.separated)
            )
        return periods

    def _may_delay(self, fault: Fault) -> bool:
        """Clients do not use the service plane between hosts, so its faults excuse nothing."""
        if not fault.kind.spec.of_links or any(it.over for it in self.groups):
            return True
        hosts = {it.name for it in self._truth.world.datacenter.hosts}
        is_between_hosts = hosts.issuperset((*fault.targets, *fault.parameters.peers))
        return not (is_between_hosts and fault.parameters.planes == ("service",))

    @property
    def _senders(self) -> set[str]:
        names, traffic = {group.over for group in self.groups}, self._truth.world.datacenter.traffic
        return {it.sender for it in traffic.requests if it.traffic in names}

    def _blocked_senders(self) -> list[Period]:
        """Return when a sender works, but its own port keeps its requests from arriving."""
        senders = self._senders
        return self._truth.periods(lambda it: not senders.isdisjoint(it.working - it.reachable))

    def _unconfirmed_returns(self, outages: list[Period]) -> list[Period]:
        """An outage that senders have noticed lasts until a sender can get an answer."""
        truth, senders = self._truth, self._senders
        if not senders:
            return []
        away = truth.periods(lambda guests: senders.isdisjoint(guests.reachable - guests.elsewhere))
        causes = widened(outages, 0.0, retry_s(truth)) + disturbed(truth, DELAYING)
        return [it for it in away if within(causes, it)]

    def _needed_groups(self, name: str) -> Iterator[ServiceGroup]:
        (service,) = (it for it in self._truth.world.datacenter.services if it.name == name)
        for group in service.needs:
            yield from self._needed_groups(group.service) if group.service else [group]


def _lacks(group: ServiceGroup, guests: Guests) -> bool:
    return not _serving(group, guests.working if group.over else guests.reachable, guests.separated)


def _serving(group: ServiceGroup, answering: Set[str], separated: Set[tuple[str, str]]) -> set[str]:
    """Return the VMs that have enough others beside them. Only a majority has to reach these."""
    members = [vm for vm in group.vms if vm in answering]
    cuts = separated if group.kind is GroupKind.MAJORITY else ()
    return {vm for vm in members if sum((vm, it) not in cuts for it in members) >= group.least}
