"""Injects the faults of experiments and operators into the simulated world."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cluster.runtime.injector import (
    KEEPS_DISK,
    MANAGEMENT_IS_DOWN,
    MANAGEMENT_IS_UP,
    NO_LINK,
    NO_WORKING_GUEST,
    OLD_PORTS,
    Health,
    health_of,
    other_ends,
)
from cluster.simulated.chaos.chaos import FaultRunner
from cluster.simulated.chaos.management import leaves_active_node_up
from cluster.simulated.world.process import SimulatedProcess
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import Extent, FailureMode, FaultKind, FaultMechanism, PartyRole
from fusion.chaos.faults.management import affects_management
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.errors import FusionError


@dataclass(slots=True)
class _UnderWay:
    """An active fault, the incarnations of the hosts that had power at its beginning, its task, and
    the event that ends it.
    """

    fault: Fault
    found: dict[str, int]
    task: asyncio.Task[None]
    end: asyncio.Event
    kept: tuple[str, ...]  # nodes that should have lost their disks
    of_management: bool


class SimulatedInjector:
    """``cluster.runtime.injector.Injector`` for the simulated world."""

    def __init__(self, world: SimulatedWorld, runner: FaultRunner | None = None) -> None:
        self._world = world
        self.runner = runner or FaultRunner(world, ())
        self._under_way: dict[str, _UnderWay] = {}
        self._count = 0

    async def inject(self, fault: Fault) -> str:
        supply = self._world.supply
        found = {host: n for host, n in supply.incarnations.items() if supply.requested[host]}
        kept = tuple(self._kept_disks(fault))
        of_management = affects_management(fault, self._world.datacenter)
        begun = asyncio.get_running_loop().create_future()
        end = asyncio.Event()
        task = self._world.spawn(self._keep_active(fault, begun, end))
        await begun
        self._count += 1
        name = f"fault-{self._count}"
        self._under_way[name] = _UnderWay(fault, found, task, end, kept, of_management)
        return name

    async def heal(self, name: str) -> None:
        under_way = self._under_way[name]
        under_way.end.set()
        await asyncio.shield(under_way.task)  # it goes on if the caller gives up
        del self._under_way[name]

    def spans(self) -> Sequence[FaultSpan]:
        return self._world.faults

    def is_ending(self, name: str) -> bool:
        """Return whether the active fault called ``name`` is being healed."""
        return self._under_way[name].end.is_set()

    async def health(self, name: str) -> Health:
        under_way = self._under_way[name]
        fault = under_way.fault
        if under_way.of_management and not leaves_active_node_up(self._world, fault):
            facts = self._world.vrm_facts
            is_down = facts is None or facts.management_down()
            return MANAGEMENT_IS_DOWN if is_down else health_of(fault, (), MANAGEMENT_IS_UP)
        if fault.kind.spec.mechanism is FaultMechanism.GUEST:
            return health_of(fault, self.runner.guests.affected_by(fault), NO_WORKING_GUEST)
        affected = [target for target in fault.targets if self._is_affected(under_way, target)]
        why = OLD_PORTS if fault.kind.spec.mechanism is FaultMechanism.PORT else "is not affected"
        health = health_of(fault, affected, NO_LINK if fault.kind.spec.of_links else why)
        if health.acting and (kept := under_way.kept):
            missed = tuple(dict.fromkeys((*health.missed, *kept)))
            return Health(True, f"{', '.join(affected)} is dead; {kept[0]} {KEEPS_DISK}", missed)
        return health

    def _kept_disks(self, fault: Fault) -> Iterator[str]:
        """Yield the nodes that would keep their disks if ``fault`` began now."""
        world, broken = self._world, list[object]()
        for node in fault.targets if fault.kind.spec.destroys_node_disk else ():
            pairs = (world.vrm_pair, *world.storage.pairs.values())
            for pair in (it for it in pairs if it is not None and node in it.names):
                if pair in broken or not pair.paired:
                    yield node
                broken.append(pair)

    async def _keep_active(
        self, fault: Fault, begun: asyncio.Future[None], end: asyncio.Event
    ) -> None:
        """Start and end ``fault`` in one task, as its context managers require."""
        try:
            async with self.runner.active(fault):
                begun.set_result(None)
                await end.wait()
        except FusionError as refusal:
            if begun.done():
                raise
            begun.set_exception(refusal)

    def _is_affected(self, under_way: _UnderWay, target: str) -> bool:
        """Return whether the state of ``target`` shows the effect of the fault."""
        world, kind = self._world, under_way.fault.kind
        if kind.spec.mechanism is FaultMechanism.UPLINK:
            return self.runner.uplinks.has_effect(under_way.fault, target)
        if kind.spec.mechanism is FaultMechanism.PORT:
            return self.runner.ports.has_effect(target)
        if kind.spec.mechanism is FaultMechanism.HOST:
            return self.runner.hosts.has_effect(kind, target)
        if kind.spec.mechanism is FaultMechanism.SITE:
            return self.runner.sites.has_effect(kind, target)
        if kind.spec.targets_only(PartyRole.ARRAY) and target in world.storage.pairs:
            pair = world.storage.pairs[target]  # its other node may have taken over
            if kind.spec.hangs_process:
                return any(map(_hangs, pair.processes.values()))
            return not pair.all_up
        if kind.spec.hangs_process:
            return _hangs(self.process(kind, target))
        if kind.spec.kills_server:
            process = self.process(kind, target)
            return process is None or not process.alive
        if kind.spec.keeps_hosts_off or kind.spec.extent is Extent.MACHINE:
            off = not world.supply.powered[target] or world.supply.process(target) is None
            return off and target in under_way.found
        if kind.spec.reboots_hosts:
            found = under_way.found.get(target)
            off = not world.supply.powered[target]
            return found is not None and (off or world.supply.incarnations[target] > found)
        if kind.spec.destroys_host_disks:
            pools = (it for each in world.storage.living_pools() for it in each.pools.values())
            return any(target in pool.destroyed for pool in pools)
        if kind.spec.mode is FailureMode.NO_SPACE:
            return self._is_filled(target)
        return self._has_link(under_way.fault, target)

    def _has_link(self, fault: Fault, target: str) -> bool:
        datacenter, node_of = self._world.datacenter, self._world.fabric.node_of
        gone = {it.name for it in datacenter.all_hosts} - {it.name for it in datacenter.hosts}
        peers = (name for name in other_ends(fault, target) if name not in gone)
        return target not in gone and any(node_of(name) != node_of(target) for name in peers)

    def process(self, kind: FaultKind, target: str) -> SimulatedProcess | None:
        """Return the process that a crash or hang of ``kind`` targets."""
        world = self._world
        if kind.spec.targets_only(PartyRole.VRM):
            return world.vrm_process
        if kind.spec.targets_only(PartyRole.GATEWAY):
            return world.gateway_process
        if kind.spec.targets_only(PartyRole.ARRAY):
            return world.array_process(target)
        if kind.spec.targets_only(PartyRole.VRM_NODE):
            return world.vrm_pair.processes.get(target) if world.vrm_pair else None
        if kind.spec.targets_only(PartyRole.ARRAY_NODE):
            return world.storage.pair_of(target).processes.get(target)
        return world.supply.process(target)

    def _is_filled(self, datastore: str) -> bool:
        facts = (array.facts for array in self._world.arrays.values())
        return any(each is not None and each.is_filled(datastore) for each in facts)


def _hangs(process: SimulatedProcess | None) -> bool:
    return process is not None and process.party.frozen
