"""Invariant: at most one instance of a VM may act: that on the host to which the VRM gave it."""

from __future__ import annotations

import math

import numpy as np

from cluster.roles.agent.agent import Agent
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN
from cluster.roles.vrm.api.inspection import InventorySnapshot
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import HostProcess, Instances
from fusion.arrays import Ints, places
from fusion.base.periods import ROUNDING_S
from fusion.vms.states import vm_id


class SingleInstance(Invariant):
    """Two instances of one VM may never act, whether their hosts hang, are cut off or neither.

    An instance *may act* while its host has not frozen it and all its leases are valid, by its
    host's own clock. The VRM gives a VM away, and raises its epoch, before it sends any request. A
    host therefore holds one of these:

    - a VM that it was given last;
    - a stale copy of an earlier epoch, whose leases have yet to end;
    - a copy that may not act, of a VM that was deleted since;
    - a VM that migrated there, or continues there as on its standby, at exactly the epoch reserved
      for that.

    A primary lets nothing out that its standby has not acknowledged, so it cannot act alone.

    A host that does not hang freezes VMs without a lease.
    """

    name = "at most one instance of a VM acts"

    def __init__(self) -> None:
        self._epoch: Ints = np.zeros(0, dtype=np.int64)
        #: Earliest end of a lease on the hosts of each process, as of the last check, in the time
        #: of the world.
        self._lease_ends_s: dict[str, float] = {}
        #: Agent of each process at that check.
        self._agents: dict[str, Agent | None] = {}

    def check(self, scene: Scene, report: Report) -> None:
        self._check_duplicates(scene, report)
        for process, before in scene.moved.items():
            self._check_new_leases(scene, process, before, report)
        for process in scene.processes() if scene.regular else scene.fresh:
            if process.answers and self._lease_ends_s.get(process.name, 0.0) < scene.now_s:
                lasting_s = _check_leases(scene, process, process.held, report)
                self._lease_ends_s[process.name] = scene.now_s + lasting_s
                self._agents[process.name] = process.agent
        if scene.known is not None and (scene.instances_changed or scene.known_vms_changed):
            _check_owners(scene, scene.known, report)
        if scene.known is not None and scene.known_vms_changed:
            if scene.records_dropped:
                self._epoch = scene.known.vm_epoch
            self._check_epochs(scene.known, report)

    def _check_new_leases(
        self, scene: Scene, process: HostProcess, before: Instances, report: Report
    ) -> None:
        """Check the instances that came to ``process`` or changed their state; leases of the others
        only become longer.
        """
        name = process.name
        if self._agents.get(name) is not process.agent or not process.answers:
            self._lease_ends_s.pop(name, None)
        elif name in self._lease_ends_s:
            lasting_s = _check_leases(scene, process, process.held.since(before), report)
            self._lease_ends_s[name] = min(self._lease_ends_s[name], scene.now_s + lasting_s)

    def _check_duplicates(self, scene: Scene, report: Report) -> None:
        for number in scene.duplicates:
            rows = scene.instances.host_row[scene.instances.number == number].tolist()
            hosts = [scene.names[row] for row in rows if _may_act(scene, number, row)]
            if len(hosts) > 1:
                report(
                    vm_id(number),
                    *hosts,
                    text=f"there are {len(hosts)} instances of VM {vm_id(number)} that may act, "
                    f"on {_listed(hosts)}",
                )

    def _check_epochs(self, known: InventorySnapshot, report: Report) -> None:
        before, self._epoch = self._epoch, known.vm_epoch
        shared = min(len(before), len(self._epoch))
        exists = known.vm_state[:shared] != 0
        for number in places((self._epoch[:shared] < before[:shared]) & exists).tolist():
            report(
                vm_id(number),
                text=f"the epoch of VM {vm_id(number)} went back from {before[number]} to "
                f"{self._epoch[number]}",
            )


def _may_act(scene: Scene, number: int, row: int) -> bool:
    if not scene.has(number, row):
        return False
    holding = scene.holding(number, row)
    if holding is None:
        return True
    free = holding.causes == NOT_FROZEN and holding.gate is None
    return free and holding.leased(scene.steady_s(row))


def _check_owners(scene: Scene, known: InventorySnapshot, report: Report) -> None:
    """Check the instances on hosts that the VRM did not give them to."""
    for k in scene.misplaced.tolist():
        number, row = int(scene.instances.number[k]), int(scene.instances.host_row[k])
        if scene.stale[k] or not scene.has(number, row):
            continue
        deleted = number >= len(known.vm_state) or not known.vm_state[number]
        if deleted and not _may_act(scene, number, row):
            continue
        if _migrated_here(scene, number, row) or _taken_over_here(scene, number, row):
            continue
        host = scene.names[row]
        owner = int(known.vm_host_row[number]) if number < len(known.vm_host_row) else -1
        owner_text = f"gave it to {scene.names[owner]}" if owner >= 0 else "has it on no host"
        report(
            vm_id(number),
            host,
            text=f"host {host} holds VM {vm_id(number)}, but the VRM {owner_text}",
        )


def _migrated_here(scene: Scene, number: int, row: int) -> bool:
    """Return whether VM ``number`` migrated to the host of ``row``, unreported so far."""
    migration = scene.facts.active_migration(number) if scene.facts is not None else None
    holding = scene.holding(number, row)
    return (
        migration is not None
        and holding is not None
        and (migration.target.name, migration.epoch_there) == (scene.names[row], holding.epoch)
    )


def _check_leases(
    scene: Scene, process: HostProcess, instances: Instances, report: Report
) -> float:
    """Report ``instances`` that run without a lease; return the time until the first lease of the
    others ends.
    """
    ends_s = math.inf
    steady_s = process.steady_s
    ended_s = steady_s - ROUNDING_S
    for number, row, holding in scene.holdings(process, instances):
        if holding.causes is not NOT_FROZEN:
            continue
        if holding.lease_until_s < ended_s:
            host = scene.names[row]
            report(
                vm_id(number),
                host,
                text=f"VM {vm_id(number)} runs on host {host}, and its lease on "
                f"{_listed(holding.ended(steady_s))} ended at {holding.lease_until_s:.3f} s",
            )
        elif holding.lease_until_s < ends_s:
            ends_s = holding.lease_until_s
    return ends_s - steady_s


def _listed(names: list[str]) -> str:
    if len(set(names)) > 1:
        return " and ".join(names)
    return f"{names[0]} alone" if len(names) > 1 else names[0]


def _taken_over_here(scene: Scene, number: int, row: int) -> bool:
    """Return whether VM ``number`` continues on its standby at ``row``, unreported so far."""
    pair = scene.facts.active_pair(number) if scene.facts is not None else None
    holding = scene.holding(number, row)
    return (
        pair is not None
        and pair.standby is not None
        and holding is not None
        and (pair.standby.name, pair.epochs.taken) == (scene.names[row], holding.epoch)
    )
