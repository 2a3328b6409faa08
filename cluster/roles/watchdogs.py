"""Watchdogs of hosts in clusters with a quorum.

They belong to power control, since a timer in the agent would hang with its host. Power control
also has the present hosts, so its answers name those that have a vote.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol

from cluster.rpc.errors import unary
from cluster.rpc.v1 import power_pb2 as pb
from cluster.rpc.v1.power_pb2_grpc import WatchdogsServicer
from cluster.runtime.clock import Clock, Timer
from cluster.runtime.log import Logger
from fusion.base.periods import ROUNDING_S
from fusion.errors import FusionError, InvalidInput
from fusion.policy.availability.quorum import majority, round_s
from fusion.spec import Datacenter

log = Logger(__name__)


class WatchedPower(Protocol):
    """Power supply of a world, as its watchdogs need it."""

    def has_power(self, host: str, incarnation: int) -> bool: ...

    async def reset_expired(self, hosts: Mapping[str, int], cut: Callable[[str], None]) -> None:
        """Reset the ``hosts`` of one process that still have power in the given incarnations.

        ``cut`` is called with each that loses it. Raises ``FusionError`` if the process does not
        answer, and has other hosts.
        """


@dataclass(slots=True)
class _Watchdog:
    """The watchdog of one incarnation. It has a ``timer`` while it is armed."""

    incarnation: int
    #: The last count of votes that its host has sent, and the instant of its arrival.
    last: pb.FeedRequest
    last_s: float = 0.0
    had_vms_s: float | None = None  # the last count without the quorum, and with working HA VMs
    timer: Timer | None = None
    #: Instant at which ``timer`` resets the host.
    due_s: float = 0.0
    #: Whether the reset has begun. No later count can prevent it.
    has_expired: bool = False


class Watchdogs(WatchdogsServicer):
    """Resets an armed host unless it has stated its quorum within the time of its watchdog."""

    def __init__(
        self,
        datacenter: Datacenter,
        power: WatchedPower,
        clock: Clock,
        spawn: Callable[[Coroutine[Any, Any, None]], object],
    ) -> None:
        self._power = power
        self._clock = clock
        self._spawn = spawn
        self._renewal_s = datacenter.renewal_s
        self._quorums = {it.name: it.quorum for it in datacenter.clusters if it.quorum is not None}
        #: Hosts that have a vote, by cluster.
        self._voters = {
            cluster: [
                it.name for it in datacenter.hosts if it.cluster == cluster and not it.joining
            ]
            for cluster in self._quorums
        }
        self._hosts = datacenter.hosts
        #: Watchdog of the latest incarnation of each host that has sent a count.
        self._watchdogs: dict[str, _Watchdog] = {}
        self._resets: dict[str, tuple[_Watchdog, float]] = {}  # the last one, with its instant

    def change_hosts(self, datacenter: Datacenter) -> None:
        """Drop the votes of removed hosts.

        A new host gets its vote when it has booted. Before that, the vote could end the quorum.
        """
        self._hosts = datacenter.hosts
        present = {(host.cluster, host.name) for host in datacenter.hosts}
        for cluster, voters in self._voters.items():
            voters[:] = [host for host in voters if (cluster, host) in present]

    @unary
    async def Feed(self, request: pb.FeedRequest) -> pb.FeedReply:
        if request.cluster not in self._quorums or len(request.hosts) != len(request.incarnations):
            raise InvalidInput("specify a cluster with a quorum, and an incarnation for each host")
        voters, now_s = self._voters[request.cluster], self._clock.now()
        for host, incarnation in zip(request.hosts, request.incarnations, strict=True):
            if not self._power.has_power(host, incarnation):
                continue
            dog = self._watchdogs.get(host)
            if dog is None or dog.incarnation != incarnation:
                dog = self._watchdogs[host] = _Watchdog(incarnation, request)
                if host not in voters:
                    voters.append(host)
            if dog.has_expired:
                continue
            dog.last, dog.last_s = request, now_s
            if host in request.with_ha_vms:
                dog.had_vms_s = now_s
            if request.quorate and dog.timer is not None:
                dog.timer.cancel()
                dog.timer = None
            if host in request.armed and dog.timer is None:
                self._arm(dog, now_s + self._quorums[request.cluster].watchdog_s)
        return pb.FeedReply(voters=voters)

    @unary
    async def ReadWatchdogs(self, request: pb.PowerListRequest) -> pb.WatchdogLog:
        voters = {cluster: set(hosts) for cluster, hosts in self._voters.items()}
        return pb.WatchdogLog(
            without_quorum=[
                self._entry(host, dog)
                for host, dog in self._watchdogs.items()
                if not dog.last.quorate and self._power.has_power(host, dog.incarnation)
            ],
            resets=[
                self._entry(host, dog, self._clock.now() - at_s)
                for host, (dog, at_s) in self._resets.items()
            ],
            without_vote=[
                host.name
                for host in self._hosts
                if host.cluster in voters and host.name not in voters[host.cluster]
            ],
        )

    def _entry(self, host: str, dog: _Watchdog, ago_s: float = 0.0) -> pb.WatchdogLog.Entry:
        cluster = dog.last.cluster
        return pb.WatchdogLog.Entry(
            host=host,
            incarnation=dog.incarnation,
            armed=dog.timer is not None,
            quorate=dog.last.quorate,
            votes=dog.last.votes,
            needed=majority(self._quorums[cluster], len(self._voters[cluster])),
            ago_s=ago_s,
            counted_ago_s=self._clock.now() - dog.last_s,
            had_vms_ago_s=None if dog.had_vms_s is None else self._clock.now() - dog.had_vms_s,
        )

    def _arm(self, dog: _Watchdog, due_s: float) -> None:
        dog.due_s = due_s
        dog.timer = self._clock.call_later(due_s - self._clock.now(), partial(self._expire, dog))

    def _expire(self, dog: _Watchdog) -> None:
        """Reset the host of ``dog``, together with those of its process that are due as well."""
        now_s, again_s = (
            self._clock.now(),
            round_s(self._quorums[dog.last.cluster], self._renewal_s),
        )
        if now_s > dog.due_s + again_s:  # power control itself stood still, and missed the calls
            self._arm(dog, now_s + 2 * again_s)
            return
        due = {}
        for host in dog.last.hosts:
            each = self._watchdogs.get(host)
            if (
                each
                and each.timer
                and not each.has_expired
                and each.due_s <= dog.due_s + ROUNDING_S
            ):
                each.has_expired, due[host] = True, each
        if due:
            self._spawn(self._reset(due, again_s))

    async def _reset(self, due: Mapping[str, _Watchdog], again_s: float) -> None:
        def cut(host: str) -> None:
            log.warning("the watchdog is resetting a host", host=host)
            self._resets[host] = due[host], self._clock.now()

        hosts = {host: dog.incarnation for host, dog in due.items()}
        while any(self._power.has_power(*each) for each in hosts.items()):
            try:
                await self._power.reset_expired(hosts, cut)
            except FusionError as failure:
                log.warning("a reset failed", hosts=[*hosts], reason=str(failure))
                await self._clock.sleep(again_s)
