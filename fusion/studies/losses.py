"""Loss of hosts and storage in a study: VMs that find no other host, with the reasons.

Standbys take over first. Other VMs are restarted as the VRM restarts them: by priority, with the
placement policy of their cluster, its rules, and the hosts that admission control keeps spare. VMs
for which availability is switched off follow, as an operator would start them, then new standbys.
Nothing starts in a cluster without its quorum, or while it needs management that is down.
VMs that a pool blocks are left out wherever they run, even if a rebuild ends that.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from math import inf
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, places
from fusion.base.reasons import ObstacleKind, is_lack_of_room, obstacle_of
from fusion.base.shared_reasons import grouped
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates.words import reason_for
from fusion.policy.availability.failover_room import all_turns
from fusion.policy.availability.lost_votes import more_votes, without_quorum
from fusion.policy.availability.restart_plan import why_no_ha
from fusion.policy.availability.restarts import Turn, Waiting, rank
from fusion.policy.launch import Launch
from fusion.policy.placement import POLICIES, PlacementPolicy, place_all
from fusion.policy.planned_copies import PlannedCopies
from fusion.policy.swap_room import take_swap_room
from fusion.spec import ClusterSpec, Datacenter, VmSpec, VolumeSpec
from fusion.storage.local_copies import on_copy
from fusion.studies.loss_results import DRS_MAY_HELP, ClusterLoss, Lack, Loss
from fusion.studies.pool_losses import Block, PoolLosses
from fusion.studies.remaining_hosts import Loads, RemainingHosts
from fusion.vms.guest.expected import expected_mhz

_NO_ROOM_FOR_COPY = "the disks are local, and no other host has room for a copy"
_ONLY_HA_USES_COPIES = "the disks are local, and only HA restarts a VM from a copy"


class _Down(NamedTuple):
    """Cause for which a VM does not run: in full, and in the words of all answers."""

    why: str
    reason: str
    lack: Lack


class Losses:
    """Computes losses of a datacenter right after its launch; each is independent of the others."""

    def __init__(
        self,
        datacenter: Datacenter,
        launch: Launch,
        policies: Mapping[str, PlacementPolicy],
        demand_mhz: Mapping[str, Floats],
    ) -> None:
        self._launch = launch
        self._datacenter = datacenter
        self._clusters = {cluster.name: cluster for cluster in datacenter.clusters}
        self._policy = {
            name: policies.get(name) or POLICIES[cluster.placement]
            for name, cluster in self._clusters.items()
        }
        self.copies = PlannedCopies(datacenter)
        self._from_copies = self.copies.restart_requests
        running = [vm.spec for vm in datacenter.vms if vm.spec.name in launch.row_of]
        self._own_vms = [vm for vm in running if vm.belongs_to_host]
        workloads = (vm for vm in running if not vm.belongs_to_host)
        self._running = sorted(workloads, key=lambda vm: rank(vm.restart_priority))
        self._row_of_vm: Ints = np.array(
            [launch.row_of[vm.name] for vm in self._running], dtype=np.int64
        )
        periods = max(map(len, demand_mhz.values()), default=1)
        self._load_mhz = np.zeros((len(launch.hosts.names), periods))
        of_own_vms = {vm.name: np.full(periods, expected_mhz(vm)) for vm in self._own_vms}
        self._demand_mhz = {**demand_mhz, **of_own_vms}
        for name, row in launch.row_of.items():
            self._load_mhz[row] += self._demand_mhz[name]

    @cached_property
    def _pools(self) -> PoolLosses:
        return PoolLosses(self._datacenter, self._running)

    def of(self, what: str, hosts: Iterable[int], disks: Iterable[str] = ()) -> Loss:
        """Return the effect of losing ``hosts`` (rows), and the ``disks`` on these arrays and
        datastores, at once.
        """
        lost = sorted(set(hosts))
        gone = frozenset(disks)
        names = tuple(self._launch.hosts.names[row] for row in lost)
        on_lost = [self._running[place] for place in places(np.isin(self._row_of_vm, lost))]

        # Each of these mappings has VMs with the reason why they do not run.
        without_disks = self._without_disks(gone, lost) if gone else {}
        blocks, pools = self._pools.of(names)
        blocks = {vm: block for vm, block in blocks.items() if vm not in self._from_copies}
        blocked = {vm: self._blocked(vm, block) for vm, block in blocks.items()}
        # A blocked VM still needs a host once its pool is rebuilt, unless the block never ends.
        endless = {vm for vm, block in blocks.items() if block.lasts_s == inf}
        blocked_for_good = {vm.name: blocked[vm.name] for vm in on_lost if vm.name in endless}
        outvoted = self._without_quorum(lost)
        cannot_run = blocked_for_good | without_disks | outvoted

        with_host = {vm.name for vm in self._own_vms if self._launch.row_of[vm.name] in lost}
        lost_vms = *(vm.name for vm in on_lost), *with_host
        now = RemainingHosts(self._launch, lost, lost_vms, self._load_mhz, self._demand_mhz)
        for name in cannot_run:
            now.stop(name)
        down, by_hand = self._recover(on_lost, cannot_run, now, with_host)
        without_standby = now.renew_standbys(self._policy, without=down)

        left_out = blocked | down
        affected = {vm.name for vm in on_lost} | cannot_run.keys() | blocked.keys()
        halted = {vm.name for vm in on_lost if not now.has_taken_over(vm.name)} | outvoted.keys()
        # Without HA a VM is not even tried, so that cause comes before all others.
        staying_down = {vm: each.reason for vm, each in left_out.items()} | self.without_ha(halted)
        outcomes = _VmOutcomes(
            left_out=_in_full(left_out),
            staying_down=staying_down,
            without_storage=blocked.keys() | without_disks.keys(),
            started_by_hand=by_hand - left_out.keys(),
        )
        clusters = [
            outcomes.of_cluster(cluster, vms, now.loads(cluster))
            for cluster, vms in self._by_cluster(lost, affected).items()
        ]
        return Loss(
            what=what,
            hosts=names,
            clusters=tuple(clusters),
            staying_down=staying_down,
            left_out=grouped(outcomes.left_out),
            blocked=grouped(_in_full(blocked)),
            without_standby=without_standby,
            pools=pools,
            lacks={vm: each.lack for vm, each in left_out.items()},
        )

    def _blocked(self, vm: str, block: Block) -> _Down:
        """Return the cause for a VM that waits for a pool, or for its local datastore."""
        if not block.is_local:
            return _Down(block.why, block.reason, Lack.POOL)
        if vm in self.copies.move_requests:
            return _Down(_ONLY_HA_USES_COPIES, block.reason, Lack.HA_FOR_COPY)
        if vm in self.copies.refused_vms and not self.copies.hosts_of[vm]:
            return _Down(_NO_ROOM_FOR_COPY, block.reason, Lack.COPY)
        return _Down(block.why, block.reason, Lack.LOCAL_DISKS)

    def _recover(
        self,
        on_lost: Sequence[VmSpec],
        cannot_run: Mapping[str, _Down],
        now: RemainingHosts,
        with_host: set[str],
    ) -> tuple[dict[str, _Down], set[str]]:
        """Move the VMs of lost hosts to those that remain: by takeovers, by HA, and by hand.

        The VMs ``with_host`` belong to lost hosts, and are gone. Return the other VMs that stay
        down, with their reasons, and those that need an operator.
        """
        down = dict(cannot_run)
        moving = [vm for vm in on_lost if vm.name not in down and not now.take_over(vm.name)]
        with_ha = [vm for vm in moving if self._is_protected(vm)]
        by_hand = [vm for vm in moving if not self._is_protected(vm)]

        def not_given_up(vms: Sequence[VmSpec]) -> list[VmSpec]:
            return [vm for vm in vms if vm.name not in down]

        if self._datacenter.manager.needed_for_ha:
            down |= self._without_management(moving, down.keys() | with_host)
        down |= self._restart(not_given_up(with_ha), now)
        down |= self._without_management(by_hand, down.keys() | with_host)
        down |= self._start(not_given_up(by_hand), now)
        return down, {vm.name for vm in by_hand}

    def _by_cluster(self, lost: Sequence[int], vms: Iterable[str]) -> dict[str, set[str]]:
        """Return the ``vms`` of each cluster that has any of them, or one of the ``lost`` hosts."""
        found = {self._datacenter.hosts[row].cluster: set[str]() for row in lost}
        for vm in vms:
            found.setdefault(self._launch.requests[vm].cluster, set()).add(vm)
        return {name: found[name] for name in self._clusters if name in found}

    def _without_disks(self, gone: frozenset[str], lost: Sequence[int]) -> dict[str, _Down]:
        """Return the VMs with a volume on the arrays and datastores that are ``gone``."""
        sharing = {
            vm: _without_storage(f"{each.name}'s shared volume is on {place}", place)
            for each in self._datacenter.guest_clusters
            if (place := _lost_place([each.volume], gone))
            for vm in each.vms
            if vm in self._launch.row_of
        }
        of_living_hosts = (vm for vm in self._own_vms if self._launch.row_of[vm.name] not in lost)
        return sharing | {
            vm.name: _without_storage(f"the disks are on {place}", place)
            for vm in (*self._running, *of_living_hosts)
            if (place := _lost_place(vm.volumes, gone))
        }

    def _without_quorum(self, lost: Sequence[int]) -> dict[str, _Down]:
        """Return the VMs that stay down for lack of votes: those of the ``lost`` hosts, and of the
        hosts that their watchdogs reset.
        """
        why, names, row_of = dict[str, _Down](), self._launch.hosts.names, self._launch.row_of
        missing = {names[row] for row in lost}
        for cluster in without_quorum(self._datacenter, missing):
            vms = [vm for vm in self._running if vm.cluster == cluster]
            armed = [vm.name for vm in vms if self._is_protected(vm)]
            # A standby takes over from a host that is lost or reset, and so arms its own.
            standbys = self._launch.standbys.row_of
            reset = {rows[vm] for rows in (row_of, standbys) for vm in armed if vm in rows}
            reset = reset.difference(lost)
            resets = ", and the watchdog resets the hosts that have HA VMs" if reset else ""
            advice = more_votes(self._datacenter, cluster, missing)
            text, down = f"cluster {cluster} loses quorum{resets}; {advice}", reset.union(lost)
            cause = _Down(text, reason_for(WaitCause.NO_QUORUM, f"cluster {cluster}"), Lack.QUORUM)
            why |= {vm.name: cause for vm in vms if row_of[vm.name] in down}
        return why

    def _without_management(self, vms: Sequence[VmSpec], down: Collection[str]) -> dict[str, _Down]:
        """Return ``vms`` with the reason if each VM of the VRM is among them, or ``down``."""
        named = self._datacenter.manager.vms
        own = [vm for vm in named if vm in self._launch.row_of]
        not_running = {*down, *(vm.name for vm in vms)}
        if not named or not not_running.issuperset(own):
            return {}
        without = " and ".join(own or named)
        text = f"management is down without {without}; add a VM that runs elsewhere to vrm.vms"
        return {
            vm.name: _Down(text, reason_for(WaitCause.MANAGEMENT), Lack.MANAGEMENT) for vm in vms
        }

    def _is_protected(self, vm: VmSpec) -> bool:
        return vm.name not in self._left_off

    @cached_property
    def _left_off(self) -> dict[str, str]:
        """VMs that HA does not restart, with the reasons."""
        found = {vm.name: why_no_ha(vm, self._clusters[vm.cluster]) for vm in self._running}
        return {vm: reason_for(WaitCause.HA_OFF, key=why.key) for vm, why in found.items() if why}

    def without_ha(self, vms: Collection[str]) -> dict[str, str]:
        """Return those of ``vms`` that HA doesn't restart, each with the reason."""
        return {vm: self._left_off[vm] for vm in sorted(vms) if vm in self._left_off}

    def _restart(self, vms: Sequence[VmSpec], now: RemainingHosts) -> dict[str, _Down]:
        """Restart ``vms`` as the VRM does; return those without a host."""
        why = dict[str, _Down]()
        for name, cluster in self._clusters.items():
            if members := [vm for vm in vms if vm.cluster == name]:
                why |= self._restart_in(cluster, members, now)
        return why

    def _restart_in(
        self, cluster: ClusterSpec, vms: Sequence[VmSpec], now: RemainingHosts
    ) -> dict[str, _Down]:
        """Restart the ``vms`` of one cluster; return those without a host.

        A host refuses a restart from a copy if it has no room for the VM's swap file. HA then tries
        the other hosts, and the VMs that wait can use the memory that was meant for that VM.
        """
        waiting = {
            vm.name: Waiting.of(
                number, vm, self._from_copies.get(vm.name) or self._launch.requests[vm.name]
            )
            for number, vm in enumerate(vms)
        }
        free_bytes, refusals = dict(self.copies.free_bytes), dict[str, str]()
        down = dict[str, _Down]()
        while True:
            policy = self._policy[cluster.name]
            for turn in all_turns([*waiting.values()], now.hosts, cluster, policy):
                vm = vms[turn.waiting.vm_number]
                if turn.host is None:
                    down[vm.name] = _not_restarted(vm, turn, refusals.get(vm.name), cluster, now)
                elif why := self._take_swap_room(vm, turn.host, free_bytes):
                    waiting[vm.name] = now.avoiding(turn.waiting, turn.host)
                    refusals[vm.name] = why
                else:
                    now.run(waiting.pop(vm.name).request, turn.host)
            if down.keys() == waiting.keys():
                return down
            down.clear()

    def _take_swap_room(self, vm: VmSpec, host: str, free_bytes: dict[str, int]) -> str:
        """Take room for a swap file that moves to ``host``; return the reason if there is none."""
        if vm.name not in self._from_copies:
            return ""
        return take_swap_room(on_copy(vm, host), self._clusters[vm.cluster], free_bytes)

    def _start(self, vms: Sequence[VmSpec], now: RemainingHosts) -> dict[str, _Down]:
        """Start ``vms`` as an operator does; return those without a host."""
        why = dict[str, _Down]()
        for name, policy in self._policy.items():
            members = [vm for vm in vms if vm.cluster == name]
            if not members:
                continue
            requests = [self._launch.requests[vm.name] for vm in members]
            now.expect(requests)
            decisions = place_all(requests, now.hosts, policy)
            for vm, request, decision in zip(members, requests, decisions, strict=True):
                if decision.host is None:
                    why[vm.name] = _without_host(vm, decision.why)
                else:
                    now.run(request, decision.host)
        return why


class _VmOutcomes(NamedTuple):
    """Outcomes of a loss for the VMs of all clusters, by their names."""

    left_out: Mapping[str, str]  # with the reasons
    staying_down: Mapping[str, str]
    without_storage: set[str]
    started_by_hand: set[str]

    def of_cluster(self, cluster: str, affected: set[str], loads: Loads) -> ClusterLoss:
        left_out = {vm: reason for vm, reason in self.left_out.items() if vm in affected}
        staying_down = {vm: reason for vm, reason in self.staying_down.items() if vm in affected}
        no_disks = len(self.without_storage.intersection(left_out))
        return ClusterLoss(
            cluster=cluster,
            vms=len(affected),
            left_out=grouped(left_out),
            stay_down=grouped(staying_down),
            no_host=len(left_out) - no_disks,
            no_disks=no_disks,
            by_hand=len(self.started_by_hand & affected),
            **loads._asdict(),
        )


def _in_full(down: Mapping[str, _Down]) -> dict[str, str]:
    return {vm: each.why for vm, each in down.items()}


def _without_storage(why: str, place: str) -> _Down:
    return _Down(why, reason_for(WaitCause.NO_STORAGE, place), Lack.STORAGE)


def _not_restarted(
    vm: VmSpec, turn: Turn, refusal: str | None, cluster: ClusterSpec, now: RemainingHosts
) -> _Down:
    """Return the cause for a VM that gets no host in its ``turn``, perhaps after a ``refusal``."""
    if refusal:
        return _Down(refusal, reason_for(WaitCause.NO_ROOM), Lack.COPY)
    if now.has_lost_all_hosts(cluster.name):
        return _Down(turn.why, reason_for(WaitCause.HOST_DOWN), Lack.HOST)
    if is_lack_of_room(turn.why) and now.could_make_room(cluster, turn.waiting):
        return _Down(turn.why, DRS_MAY_HELP, Lack.HOST)
    return _without_host(vm, turn.why)


def _without_host(vm: VmSpec, why: str) -> _Down:
    reason = reason_for(WaitCause.NO_ROOM if is_lack_of_room(why) else WaitCause.NO_HOST)
    if vm.pinned_to:
        return _Down(why, reason, Lack.PINNED_HOST)
    return _Down(why, reason, Lack.RULE if obstacle_of(why) == ObstacleKind.RULE else Lack.HOST)


def _lost_place(volumes: Iterable[VolumeSpec], gone: frozenset[str]) -> str:
    """Return the array or datastore of one of ``volumes`` that is among ``gone``."""
    found = (place for disk in volumes for place in (disk.array, disk.datastore))
    return next((place for place in found if place in gone), "")
