"""Loss of hosts and storage in a study: VMs that find no other host, with the reasons.

Standbys take over first. Other VMs are restarted as the VRM restarts them: by priority, with the
placement policy of their cluster, its rules, and the hosts that admission control keeps spare. VMs
for which availability is switched off follow, as an operator would start them, then new standbys.
Nothing starts in a cluster without its quorum, or while it needs management that is down.
VMs that a pool blocks are left out wherever they run, even if a rebuild ends that.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from math import inf
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, places
from fusion.base.reasons import is_lack_of_room
from fusion.base.shared_reasons import grouped
from fusion.health.accounts.causes import Cause
from fusion.health.vm_fates.words import reason_for
from fusion.policy.availability.failover_room import all_turns, without_hosts
from fusion.policy.availability.lost_votes import more_votes, without_quorum
from fusion.policy.availability.restart_plan import why_no_ha
from fusion.policy.availability.restarts import Waiting, rank
from fusion.policy.balancing.estimates import automations_of
from fusion.policy.balancing.settings import Automation
from fusion.policy.costs import ROUNDING_MHZ
from fusion.policy.launch import Launch
from fusion.policy.placement import POLICIES, PlacementPolicy, place_all
from fusion.policy.planned_copies import PlannedCopies
from fusion.policy.snapshot import NORMAL, PlacementRequest, companions
from fusion.spec import ClusterSpec, Datacenter, VmSpec, VolumeSpec
from fusion.studies.loss_results import DRS_MAY_HELP, ClusterLoss, Loss
from fusion.studies.pool_losses import PoolLosses
from fusion.vms.guest.expected import expected_mhz


class _Down(NamedTuple):
    """Cause for which a VM does not run: in full, and in the words of all answers."""

    why: str
    reason: str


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
        self._from_copies = PlannedCopies(datacenter).restart_requests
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
        blocked = {vm: _Down(block.why, block.reason) for vm, block in blocks.items()}
        # A blocked VM still needs a host once its pool is rebuilt, unless the block never ends.
        endless = {vm for vm, block in blocks.items() if block.lasts_s == inf}
        blocked_for_good = {vm.name: blocked[vm.name] for vm in on_lost if vm.name in endless}
        outvoted = self._without_quorum(lost)
        cannot_run = blocked_for_good | without_disks | outvoted

        now = _Remaining(self._launch, lost, self._load_mhz, self._demand_mhz)
        for name in cannot_run:
            now.stop(name)
        down, by_hand = self._recover(on_lost, cannot_run, now, lost)
        without_standby = now.renew_standbys(self._policy, without=down)

        left_out = blocked | down
        affected = {vm.name for vm in on_lost} | cannot_run.keys() | blocked.keys()
        halted = {vm.name for vm in on_lost if not now.has_taken_over(vm.name)} | outvoted.keys()
        # Without HA a VM is not even tried, so that cause comes before all others.
        staying_down = {vm: each.reason for vm, each in left_out.items()} | self._without_ha(halted)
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
        )

    def _recover(
        self,
        on_lost: Sequence[VmSpec],
        cannot_run: Mapping[str, _Down],
        now: _Remaining,
        lost: Sequence[int],
    ) -> tuple[dict[str, _Down], set[str]]:
        """Move the VMs of lost hosts to those that remain: by takeovers, by HA, and by hand.

        Return the VMs that stay down, with their reasons, and those that need an operator.
        """
        down = dict(cannot_run)
        moving = [vm for vm in on_lost if vm.name not in down and not now.take_over(vm.name)]
        with_ha = [vm for vm in moving if self._is_protected(vm)]
        by_hand = [vm for vm in moving if not self._is_protected(vm)]

        def not_given_up(vms: Sequence[VmSpec]) -> list[VmSpec]:
            return [vm for vm in vms if vm.name not in down]

        with_host = {vm.name for vm in self._own_vms if self._launch.row_of[vm.name] in lost}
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
            vm: _without_storage(f"the shared volume of {each.name} is on {place}", place)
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
            resets = ", and the watchdog resets its hosts with HA VMs" if reset else ""
            advice = more_votes(self._datacenter, cluster, missing)
            text, down = f"cluster {cluster} loses its quorum{resets}; {advice}", reset.union(lost)
            cause = _Down(text, reason_for(Cause.NO_QUORUM, f"cluster {cluster}"))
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
        text = f"management is down without {without}; add a VM elsewhere to vrm.vms"
        return {vm.name: _Down(text, reason_for(Cause.MANAGEMENT)) for vm in vms}

    def _is_protected(self, vm: VmSpec) -> bool:
        return vm.name not in self._left_off

    @cached_property
    def _left_off(self) -> dict[str, str]:
        """VMs that HA does not restart, with the reasons."""
        found = {vm.name: why_no_ha(vm, self._clusters[vm.cluster]) for vm in self._running}
        return {vm: reason_for(Cause.HA_OFF, key=why.key) for vm, why in found.items() if why}

    def _without_ha(self, vms: Collection[str]) -> dict[str, str]:
        return {vm: self._left_off[vm] for vm in sorted(vms) if vm in self._left_off}

    def _restart(self, vms: Sequence[VmSpec], now: _Remaining) -> dict[str, _Down]:
        """Restart ``vms`` as the VRM does; return those without a host."""
        why = dict[str, _Down]()
        for name, cluster in self._clusters.items():
            waiting = [
                Waiting.of(
                    number, vm, self._from_copies.get(vm.name) or self._launch.requests[vm.name]
                )
                for number, vm in enumerate(vms)
                if vm.cluster == name
            ]
            for turn in (
                all_turns(waiting, now.hosts, cluster, self._policy[name]) if waiting else ()
            ):
                vm = vms[turn.waiting.vm_number].name
                if turn.host is not None:
                    now.run(turn.waiting.request, turn.host)
                elif now.has_lost_all_hosts(name):
                    why[vm] = _Down(turn.why, reason_for(Cause.HOST_DOWN))
                elif is_lack_of_room(turn.why) and now.could_make_room(cluster, turn.waiting):
                    why[vm] = _Down(turn.why, DRS_MAY_HELP)
                else:
                    why[vm] = _without_host(turn.why)
        return why

    def _start(self, vms: Sequence[VmSpec], now: _Remaining) -> dict[str, _Down]:
        """Start ``vms`` as an operator does; return those without a host."""
        why = dict[str, _Down]()
        for name, policy in self._policy.items():
            requests = [self._launch.requests[vm.name] for vm in vms if vm.cluster == name]
            now.expect(requests)
            for request, decision in zip(
                requests, place_all(requests, now.hosts, policy) if requests else (), strict=True
            ):
                if decision.host is None:
                    why[request.vm] = _without_host(decision.why)
                else:
                    now.run(request, decision.host)
        return why


class _Loads(NamedTuple):
    memory_load: float
    cpu_load: float
    cpu_short: float
    busiest: str
    overfilled: tuple[str, ...]


class _VmOutcomes(NamedTuple):
    """Outcomes of a loss for the VMs of all clusters, by their names."""

    left_out: Mapping[str, str]  # with the reasons
    staying_down: Mapping[str, str]
    without_storage: set[str]
    started_by_hand: set[str]

    def of_cluster(self, cluster: str, affected: set[str], loads: _Loads) -> ClusterLoss:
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


class _Remaining:
    """Hosts that remain after a loss, with the VMs that they get."""

    def __init__(
        self,
        launch: Launch,
        lost: Sequence[int],
        load_mhz: Floats,
        demand_mhz: Mapping[str, Floats],
    ) -> None:
        self._launch, self._demand_mhz = launch, demand_mhz
        self.hosts = replace(without_hosts(launch.hosts.working_copy(), lost), kept_back=None)
        self._standbys = launch.standbys.copy()
        self._load_mhz = load_mhz.copy()
        self._load_mhz[lost] = 0.0
        self._lost = frozenset(lost)
        self._moved = dict[str, int]()
        self._taken_over = set[str]()
        for name, row in launch.row_of.items():
            request = launch.requests[name]
            if row in self._lost and request.rules and self.hosts.tenancy is not None:
                self.hosts.tenancy.add(request.rules, row, times=-1)

    def stop(self, vm: str) -> None:
        """Count the load of a VM that cannot run without its disks no longer."""
        row = self._launch.row_of[vm]
        if row not in self._lost:
            self._load_mhz[row] -= self._demand_mhz[vm]

    def expect(self, requests: Sequence[PlacementRequest]) -> None:
        """Keep room for those of ``requests`` that have to share a host with others."""
        tenancy = self.hosts.tenancy
        if tenancy is not None:
            self.hosts = replace(self.hosts, companions=companions(requests, tenancy.rules))

    def run(self, request: PlacementRequest, host: str) -> None:
        """Run a VM on ``host``."""
        row = self.hosts.names.index(host)
        self.hosts.commit(row, request)
        self._load_mhz[row] += self._demand_mhz[request.vm]
        self._moved[request.vm] = row

    def take_over(self, vm: str) -> bool:
        """Return whether the standby of a lost VM takes over."""
        row = self._standbys.row_of.get(vm)
        if row is None or row in self._lost:
            return False
        self._standbys.end(vm, self._launch.row_of[vm], self.hosts)
        self.run(self._launch.requests[vm], self.hosts.names[row])
        self._taken_over.add(vm)
        return True

    def has_taken_over(self, vm: str) -> bool:
        return vm in self._taken_over

    def has_lost_all_hosts(self, cluster: str) -> bool:
        return self._lost.issuperset(places(self.hosts.of_cluster(cluster)).tolist())

    def could_make_room(self, cluster: ClusterSpec, vm: Waiting) -> bool:
        """Return whether DRS moves VMs by itself, and all free memory together would take ``vm``.

        A study makes no such moves.
        """
        hosts = self.hosts
        on = hosts.of_cluster(cluster.name) & (hosts.state == NORMAL)
        free_bytes = int(np.maximum(hosts.memory_free_bytes[on], 0).sum())
        is_automatic = Automation.AUTOMATIC in automations_of(cluster)
        return is_automatic and free_bytes >= vm.request.memory_bytes

    def renew_standbys(
        self, policy: Mapping[str, PlacementPolicy], without: Collection[str]
    ) -> int:
        """Place standbys for VMs that have lost theirs; return for how many there is no host."""
        before = self._launch.standbys.row_of
        for vm, row in before.items():
            if vm in self._standbys.row_of and row in self._lost:
                self._standbys.end(vm, self._launch.row_of[vm], self.hosts)
        lacking = [
            (self._launch.requests[vm], self._moved.get(vm, self._launch.row_of[vm]))
            for vm in before
            if vm not in self._standbys.row_of and vm not in without
        ]
        for request, primary in lacking:
            self._standbys.expect(request, primary)
        return sum(
            not self._standbys.add(request, primary, self.hosts, policy[request.cluster])
            for request, primary in lacking
        )

    def loads(self, cluster: str) -> _Loads:
        """Return the loads of the hosts of ``cluster`` that are on."""
        hosts = self.hosts
        on = places(hosts.of_cluster(cluster) & (hosts.state == NORMAL))
        if not on.size:
            return _Loads(0.0, 0.0, 0.0, "", ())
        used_bytes = hosts.memory_committed_bytes[on]
        capacity_bytes = np.maximum(hosts.memory_bytes[on], 1)
        fullest_first = on[np.argsort(-used_bytes / capacity_bytes, kind="stable")]
        overfilled = fullest_first[: np.count_nonzero(used_bytes > capacity_bytes)]
        capacity_mhz = hosts.cpu_mhz[on, None]
        load = self._load_mhz[on] / np.maximum(capacity_mhz, 1.0)
        is_short = (self._load_mhz[on] > capacity_mhz + ROUNDING_MHZ).any(axis=0)
        return _Loads(
            memory_load=float(used_bytes.sum() / capacity_bytes.sum()),
            cpu_load=max(0.0, float(load.max())),  # stopped VMs leave rounding errors
            cpu_short=float(is_short.mean()),
            busiest=hosts.names[on[load.max(axis=1).argmax()]],
            overfilled=tuple(hosts.names[row] for row in overfilled),
        )


def _in_full(down: Mapping[str, _Down]) -> dict[str, str]:
    return {vm: each.why for vm, each in down.items()}


def _without_storage(why: str, place: str) -> _Down:
    return _Down(why, reason_for(Cause.NO_STORAGE, place))


def _without_host(why: str) -> _Down:
    return _Down(why, reason_for(Cause.NO_ROOM if is_lack_of_room(why) else Cause.NO_HOST))


def _lost_place(volumes: Iterable[VolumeSpec], gone: frozenset[str]) -> str:
    """Return the array or datastore of one of ``volumes`` that is among ``gone``."""
    found = (place for disk in volumes for place in (disk.array, disk.datastore))
    return next((place for place in found if place in gone), "")
