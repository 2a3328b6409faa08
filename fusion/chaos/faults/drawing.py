"""Draws a schedule of faults from their statistics. It depends on the seed alone, not on the run.

Each host, the VRM, each array and each VM has one random stream per kind of fault, so that an
additional host does not change the faults of the others. Each episode takes the same number of
values from its stream whatever the shares are, so that changing a share moves no instant.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import TYPE_CHECKING

from fusion.availability.sites import sites_of
from fusion.base.seeds import derive, generators
from fusion.chaos.faults import vrm_links
from fusion.chaos.faults.array_links import ArrayLinks
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import ClockOffset, Direction, LinkFault
from fusion.chaos.faults.party_names import VRM_NODES
from fusion.chaos.faults.plan import OF_HOSTS, Between, FaultPlan, Recurrence
from fusion.chaos.faults.racks import with_arrays_of_rack
from fusion.chaos.faults.schedule import Fault, Schedule, in_order
from fusion.chaos.faults.uplinks import physical_switches_of, uplinks_of
from fusion.errors import InvalidInput

if TYPE_CHECKING:
    from fusion.spec import Datacenter

VRM = "vrm"
GATEWAY = "gateway"

#: Limit of faults per kind and target; a plan with more has the wrong unit.
MOST_PER_TARGET = 10_000

#: Places of each host on the ring from which the other ends of links are picked.
PLACES = 16


@dataclass(frozen=True, slots=True)
class _Episode:
    """Time of one fault of one target, and numbers in [0, 1) that decide the rest."""

    at_s: float
    lasts_s: float
    chances: tuple[float, ...]


def draw(plan: FaultPlan, datacenter: Datacenter, for_s: float, seed: int) -> Schedule:
    """Return the faults of ``datacenter`` in a run of ``for_s``, by ``plan`` and ``seed``.

    All faults end before the last ``heal_s`` begin. Raises ``InvalidInput`` where a kind is too
    frequent for any run.
    """
    return in_order(_Drawing(plan, datacenter, max(0.0, for_s - plan.heal_s), seed).faults())


class _Drawing:
    def __init__(self, plan: FaultPlan, datacenter: Datacenter, end_s: float, seed: int) -> None:
        self._plan = plan
        self._datacenter = datacenter
        self._end_s = end_s
        self._rack_of = {host.name: host.rack for host in datacenter.hosts}
        self._ring = _Ring(list(self._rack_of))
        self._arrays = [array.name for array in datacenter.arrays if not array.local]
        self._gateway = bool(datacenter.clients)
        # A VM that is not started has no guest to target.
        started = [planned.spec for planned in datacenter.vms if planned.at_launch]
        self._boot_s = {vm.name: vm.boot_s for vm in started}
        targets = {
            PartyRole.HOST: list(self._rack_of),
            PartyRole.VM: [vm.name for vm in started],
            PartyRole.ARRAY: [array.name for array in datacenter.arrays if not array.on_hosts],
            PartyRole.DATASTORE: [
                store.name for array in datacenter.arrays for store in array.datastores
            ],
            PartyRole.VRM: [VRM],
            PartyRole.GATEWAY: [GATEWAY] if self._gateway else [],
            PartyRole.UPLINK: list(uplinks_of(datacenter)),
            PartyRole.PHYSICAL_SWITCH: list(physical_switches_of(datacenter)),
            PartyRole.SITE: list(sites_of(datacenter)),
            PartyRole.VRM_NODE: list(VRM_NODES) if datacenter.standby_vrm else [],
            PartyRole.ARRAY_NODE: list(datacenter.array_nodes),
        }
        switched = datacenter.network is not None
        kinds = [kind for kind in plan.kinds if switched or not kind.spec.needs_switch]
        # Links are targeted at their end at a host, the first role of these kinds.
        eligible = {kind: targets[kind.spec.targets[0]] for kind in kinds}
        for kind in kinds:
            if kind.spec.destroys_host_disks:
                eligible[kind] = list(datacenter.hosts_with_disks)
        streams = [(kind, name) for kind in kinds for name in eligible[kind]]
        self._array_links = ArrayLinks(datacenter.arrays)
        paired = (*(vrm_links.PARTIES if datacenter.standby_vrm else ()), *self._array_links.nodes)
        streams += [(kind, name) for kind in kinds if kind.spec.of_links for name in paired]
        purposes = [("faults", *stream) for stream in streams]
        self._streams = dict(zip(streams, generators(seed, purposes), strict=True))

    def faults(self) -> Iterator[Fault]:
        for kind, target in self._streams:
            statistics = self._plan.kinds[kind]
            for episode in self._episodes(kind, target, statistics):
                if isinstance(statistics.parameters, LinkFault):
                    yield from self._of_links(kind, target, statistics, episode)
                else:
                    fault = self._alone(kind, target, statistics, episode)
                    yield from with_arrays_of_rack(fault, self._datacenter)

    def _alone(
        self, kind: FaultKind, target: str, statistics: Recurrence, episode: _Episode
    ) -> Fault:
        """Return a fault of ``target``, or of the whole rack of a host."""
        chance = episode.chances[0]
        is_of_rack = chance < statistics.rack_share
        targets = self._rack(target) if is_of_rack else (target,)
        parameters = statistics.parameters
        if isinstance(parameters, ClockOffset):
            parameters = ClockOffset(offset_s=parameters.offset_s * (1 if chance < 0.5 else -1))
        is_timed = kind.spec.can_be_timed and statistics.lasts is not None
        fault = Fault(kind, episode.at_s, episode.lasts_s, targets, parameters, is_timed=is_timed)
        return replace(fault, is_power_cut=is_of_rack and kind is FaultKind.HOST_CRASH)

    def _of_links(
        self, kind: FaultKind, host: str, statistics: Recurrence, episode: _Episode
    ) -> Iterator[Fault]:
        """Yield a fault of the links of ``host``, if the drawn ends exist."""
        assert isinstance(statistics.parameters, LinkFault)
        targets, peers = self._ends(statistics, host, episode.chances)
        if peers:
            direction = _direction(statistics, episode.chances[2])
            parameters = replace(statistics.parameters, peers=peers, direction=direction)
            yield Fault(kind, episode.at_s, episode.lasts_s, targets, parameters)

    def _episodes(self, kind: FaultKind, target: str, statistics: Recurrence) -> Iterator[_Episode]:
        """Yield the times of all faults of ``kind`` on ``target``."""
        rng = self._streams[kind, target]
        boot_s = self._boot_s[target] if kind.spec.targets == (PartyRole.VM,) else 0.0
        now_s = 0.0
        for _ in range(MOST_PER_TARGET):
            now_s += statistics.after.draw(rng)
            if not now_s < self._end_s:
                return
            lasts_s = boot_s if statistics.lasts is None else statistics.lasts.draw(rng)
            ends_s = min(now_s + lasts_s, self._end_s)
            chances = tuple(rng.random(4).tolist())
            # Milliseconds are precise enough, and easier to read.
            at_s = round(now_s, 3)
            yield _Episode(at_s, round(max(ends_s - at_s, 0.0), 3), chances)
            now_s = ends_s
        raise InvalidInput(
            f"faults.{kind}: more than {MOST_PER_TARGET} in {self._end_s:g} s on {target} alone; "
            "make them less frequent or shorten the run"
        )

    def _ends(
        self, statistics: Recurrence, host: str, chances: Sequence[float]
    ) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the targets and peers of a fault of the links of ``host``, or of a party of a role
        with a standby; no peers if none exist.
        """
        if host in self._array_links.nodes:
            return self._array_links.ends(host, statistics, chances[0])
        if host in vrm_links.PARTIES:
            return (host,), vrm_links.peers_of(host, statistics, chances[0])
        possible = statistics.ends(OF_HOSTS)
        if not possible:
            return (host,), ()
        between = possible[int(chances[0] * len(possible))]
        targets = self._rack(host) if chances[1] < statistics.rack_share else (host,)
        match between:
            case Between.HOST_VRM:
                return targets, (VRM,)
            case Between.HOST_ARRAY:
                first = int(chances[3] * len(self._arrays))
                return targets, tuple(self._arrays[first : first + 1])
            case Between.HOST_GATEWAY:
                return targets, (GATEWAY,) if self._gateway else ()
        outside = tuple(name for name in self._rack_of if name not in targets)
        if len(targets) > 1 and outside:
            return targets, outside
        return (host,), self._ring.other(host, chances[3])

    def _rack(self, host: str) -> tuple[str, ...]:
        rack = self._rack_of[host]
        return tuple(name for name, its in self._rack_of.items() if its == rack)


class _Ring:
    """Consistent hashing of hosts: an additional one changes only the peers that it becomes."""

    def __init__(self, hosts: Sequence[str]) -> None:
        self._hosts = len(hosts)
        self._places = _places(tuple(hosts))

    def other(self, host: str, place: float) -> tuple[str, ...]:
        """Return the first host behind ``place`` (from 0 to 1) that is not ``host``."""
        if self._hosts < 2:
            return ()
        at = bisect(self._places, (place, ""))
        turn = (self._places[(at + k) % len(self._places)][1] for k in range(len(self._places)))
        return (next(name for name in turn if name != host),)


@lru_cache(maxsize=4)
def _places(hosts: tuple[str, ...]) -> tuple[tuple[float, str], ...]:
    """Return the sorted places of ``hosts``, which are the same under every seed of a campaign."""
    return tuple(
        sorted(
            (derive(0, "ring", host, str(k)) / 2**64, host) for host in hosts for k in range(PLACES)
        )
    )


def _direction(statistics: Recurrence, chance: float) -> Direction:
    if chance >= statistics.one_way_share:
        return Direction.BOTH
    return Direction.OUT if chance < statistics.one_way_share / 2 else Direction.IN
