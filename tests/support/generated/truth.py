"""Facts of a simulated world: the guests that executed, and those that clients could reach.

They are read from the hosts. No measurement of the gateway or the VRM enters them.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from itertools import pairwise, permutations
from typing import NamedTuple
from unittest import mock

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.vms.vm_copy import FreezeCause
from cluster.roles.vrm.inventory.records import Desired
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from cluster.simulated.invariants.scene import Scene
from cluster.simulated.invariants.storage.pools import unserved_vms
from cluster.simulated.world.links import WorldLinks
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import SERVICE_PORT
from fusion.storage.pool_spec import Condition
from fusion.vms.states import VmState
from tests.support.generated.periods import Period, within
from tests.support.generated.splits import CutHistory, NamedLinks

ALWAYS = (-math.inf, math.inf)
_GOING_TO_SLEEP = (VmState.PAUSING, VmState.HIBERNATING)


class Guests(NamedTuple):
    """Names of VMs at one instant."""

    #: Their hosts work, and run them.
    running: frozenset[str] = frozenset()
    #: Of these, the guests that neither hang nor have crashed.
    working: frozenset[str] = frozenset()
    #: Of these, the ones that no port and no partition keeps from clients.
    reachable: frozenset[str] = frozenset()
    #: Those that run at the second site, which has no traffic between VMs.
    elsewhere: frozenset[str] = frozenset()
    #: Of the running ones, those with a volume that its pool does not serve.
    unserved: frozenset[str] = frozenset()
    #: Pairs of running ones, in both orders, between whose hosts the service plane is cut.
    separated: frozenset[tuple[str, str]] = frozenset()


class Truth:
    """The guests of a world over time, at all its sites."""

    def __init__(self, world: SimulatedWorld) -> None:
        self.world = world
        #: Some facts are read only at each heartbeat, so their instants can be this late.
        self.error_s = world.datacenter.heartbeat_interval_s
        #: Beginning of a world that continues a saved state; nothing is known of earlier times.
        self.resumed_s = world.loop.now_s if world.resumed else -math.inf
        self.cuts = CutHistory()
        self._changes = [(-math.inf, Guests())]
        self._by_site: dict[Scene, Guests] = {}
        #: Host of each VM, and the instants at which each was found to have failed.
        self._host_of: dict[str, str] = {}
        self._failed_s: dict[str, list[float]] = defaultdict(list)
        #: VMs that operators want to run, at each site and over time.
        self._wanted_by_site: dict[Scene, frozenset[str]] = {}
        self._wanted = [(-math.inf, frozenset[str]())]
        #: Hosts with a standby, each with the ``timeout`` of its pair, over time.
        self._standbys = [(-math.inf, frozenset[tuple[str, float]]())]
        self._followed: set[HostSwitches] = set()

    @property
    def now(self) -> Guests:
        return self._changes[-1][1]

    @property
    def changed_s(self) -> float:
        return self._changes[-1][0]

    @property
    def vms(self) -> set[str]:
        """All that have ever run."""
        return {vm for _, guests in self._changes for vm in guests.running}

    def read(self, scene: Scene) -> None:
        self._follow_ports(scene)
        if scene.world is self.world:
            self._note_failures(scene)
            self._note_standbys()
            self.cuts.read(self.world)
        self._note_wishes(scene)
        self._by_site[scene] = _guests_of(scene)
        by_field = zip(*self._by_site.values(), strict=True)
        guests = Guests(*(frozenset().union(*names) for names in by_field))
        if guests != self.now:
            self._changes.append((self.world.loop.now_s, guests))

    def _note_wishes(self, scene: Scene) -> None:
        if (facts := scene.world.vrm_facts) is None:
            return
        vms = facts._inventory.vms.values()
        running = (vm for vm in vms if vm.desired is Desired.RUNNING and not vm.paused)
        awake = (vm for vm in running if vm.state not in _GOING_TO_SLEEP)
        # An operator who takes a host out of use also stops the VMs that belong to it.
        withdrawn = {host.name for host in facts._inventory.hosts if host.withdrawn}
        wanted = (
            vm.name for vm in awake if not (vm.stops_with_host and vm.spec.pinned_to in withdrawn)
        )
        self._wanted_by_site[scene] = frozenset(wanted)
        anywhere = frozenset().union(*self._wanted_by_site.values())
        if anywhere != self._wanted[-1][1]:
            self._wanted.append((self.world.loop.now_s, anywhere))

    def wanted_periods(self, vm: str) -> list[Period]:
        """Return when operators wanted ``vm`` to run, which only the VRM knows."""
        pairs = pairwise([*self._wanted, (math.inf, frozenset())])
        return within([(from_s, to_s) for (from_s, it), (to_s, _) in pairs if vm in it], ALWAYS)

    def _note_failures(self, scene: Scene) -> None:
        host_of, working_hosts, failed = {}, set(), set()
        for process in scene.processes():
            agent, view = process.agent, process.view
            if agent is None or view is None or not process.answers:
                continue
            working_hosts.update(agent.powered)
            faulty = agent._host_group.guest_faults._domains.faulty
            for row, name in enumerate(view.vms.names):
                host, number = int(view.vms.host_row[row]), int(view.vms.number[row])
                state = view.vms.state_of(row)
                if state is VmState.STOPPED:
                    continue
                host_of[name] = view.hosts.names[host]
                copy = agent.copies.get(host_of[name], number)
                is_frozen = copy is not None and copy.causes & ~FreezeCause.HAND_OVER
                if is_frozen or (host, number) in faulty or state is VmState.FAULT_RESUMING:
                    failed.add(name)
        failed.update(vm for vm, host in self._host_of.items() if host not in working_hosts)
        self._host_of = host_of
        for vm in failed:
            self._failed_s[vm].append(self.world.loop.now_s)

    def failures_in(self, vm: str, period: Period) -> list[float]:
        """Return when a guest was found crashed, hung or frozen, or had just lost its host."""
        return [at_s for at_s in self._failed_s[vm] if period[0] <= at_s <= period[1]]

    def _note_standbys(self) -> None:
        if (facts := self.world.vrm_facts) is None:
            return
        standbys = frozenset(
            (pair.standby.name, pair.vm.spec.fault_tolerance.timeout_s)
            for pair in facts.pairs()
            if pair.under_way and pair.standby and pair.vm.spec.fault_tolerance
        )
        if standbys != self._standbys[-1][1]:
            self._standbys.append((self.world.loop.now_s, standbys))

    def standby_timeout_s(self, hosts: Collection[str], at_s: float) -> float:
        """Return the longest ``timeout`` of the pairs that had their standby on ``hosts``."""
        around = (at_s, at_s + self.error_s)
        return max(
            (
                timeout_s
                for (from_s, standbys), (to_s, _) in pairwise([*self._standbys, (math.inf, ())])
                if within([(from_s, to_s)], around)
                for host, timeout_s in standbys
                if host in hosts
            ),
            default=0.0,
        )

    def _follow_ports(self, scene: Scene) -> None:
        """A port can be open for less than a heartbeat, and let one answer through."""
        for switches in {it.agent.switches for it in scene.processes() if it.agent}:
            if switches not in self._followed:
                self._followed.add(switches)
                switches.changed.follow(lambda: self.world.loop.call_soon(self.read, scene))

    def refresh(self) -> None:
        """Read ports and partitions now, for a comparison with a view of this instant."""
        for scene in self._by_site:
            self.read(scene)

    def periods(self, holds: Callable[[Guests], bool]) -> list[Period]:
        """Return when ``holds`` was true. A period that lasts has an infinite end."""
        pairs = pairwise([*self._changes, (math.inf, Guests())])
        return within([(from_s, to_s) for (from_s, it), (to_s, _) in pairs if holds(it)], ALWAYS)

    def silences(self, vm: str) -> list[Period]:
        return self.periods(lambda guests: vm not in guests.reachable)

    def stops(self, vm: str) -> list[Period]:
        return self.periods(lambda guests: vm not in guests.working)

    def separations(self, vms: tuple[str, str]) -> list[Period]:
        return self.periods(lambda guests: vms in guests.separated)

    def faults(
        self,
        kinds: Collection[FaultKind] = frozenset(FaultKind),
        counts: Callable[[Fault], bool] = lambda _: True,
    ) -> list[Period]:
        """Return the periods of those faults of these kinds that count."""
        spans = [it for site in self.world.sites for it in site.faults if it.fault.kind in kinds]
        return [
            (it.began_s, math.inf if it.ended_s is None else it.ended_s)
            for it in spans
            if counts(it.fault)
        ]


@contextmanager
def recording() -> Iterator[dict[SimulatedWorld, Truth]]:
    """Record the truth of all worlds of the block, at checks of invariants and changes of links."""
    truths: dict[SimulatedWorld, Truth] = {}
    update = Scene.update
    update_links = WorldLinks._update

    def update_and_record(scene: Scene, *, full: bool = False) -> None:
        update(scene, full=full)
        if scene.regular or scene.instances_changed or scene.reshaped:
            world = _first_site(scene)
            truths.setdefault(world, Truth(world)).read(scene)

    def update_links_and_record(links: WorldLinks) -> None:
        update_links(links)
        if truth := truths.get(links._world):
            truth.world.loop.call_soon(truth.refresh)  # a fault that ends is still listed now

    with (
        mock.patch.object(Scene, "update", update_and_record),
        mock.patch.object(WorldLinks, "_update", update_links_and_record),
    ):
        yield truths


def _guests_of(scene: Scene) -> Guests:
    running, working, reachable = set(), set(), set()
    unserved, waiting = set(), unserved_vms(scene.world, *Condition)
    host_of = {}
    # A request can outlast the turn of a flapping link.
    to_clients = NamedLinks(scene.world, Plane.SERVICE, with_flapping=False)
    for process in scene.processes():
        agent, view = process.agent, process.view
        if agent is None or view is None or not process.answers:
            continue
        faulty = agent._host_group.guest_faults._domains.faulty  # also those not yet detected
        for row, name in enumerate(view.vms.names):
            host, number = int(view.vms.host_row[row]), int(view.vms.number[row])
            if view.vms.state_of(row) not in (VmState.RUNNING, VmState.MIGRATING):
                continue
            running.add(name)
            host_of[name] = view.hosts.names[host]
            if number in waiting:
                unserved.add(name)
            if (host, number) in faulty or _is_stopped_container(agent, host_of[name], number):
                continue
            working.add(name)
            is_admitted = not agent.switches.enabled or agent.switches.admits(number, SERVICE_PORT)
            if is_admitted and not to_clients.is_cut(host_of[name], GATEWAY):
                reachable.add(name)
    elsewhere = () if _first_site(scene) is scene.world else running
    links = NamedLinks(scene.world, Plane.SERVICE)
    separated = [
        (one, other)
        for one, other in permutations(running, 2)
        if links.is_cut(host_of[one], host_of[other])
    ]
    return Guests(*map(frozenset, (running, working, reachable, elsewhere, unserved, separated)))


def _is_stopped_container(agent, host: str, number: int) -> bool:
    """A container is in the state migrating from the beginning of its shutdown."""
    spec = agent._host_group.spec_of(host, number)
    return bool(spec and spec.container and agent._host_group.down_cause(host, number))


def _first_site(scene: Scene) -> SimulatedWorld:
    return scene.world if scene.is_first_site or scene.other is None else scene.other.world
