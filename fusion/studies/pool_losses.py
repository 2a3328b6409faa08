"""Effect of lost hosts on pools and local datastores, played through on the model of a run."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import NamedTuple

from fusion.base.reasons import Reason
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates.fates import Until
from fusion.health.vm_fates.words import reason_for, with_end
from fusion.policy.planned_pools import add_shared_volumes, pools_at_launch
from fusion.spec import Datacenter, VmSpec
from fusion.storage.pool_outages import advance_until_served
from fusion.storage.pool_sentences import rebuild_clause
from fusion.storage.pool_spec import Condition, PoolKind, SavedCopies, volume_key
from fusion.storage.replication import Pool, RebuildStep
from fusion.units import format_count, format_duration, format_percent

FITS = "fits"


class Block(NamedTuple):
    """Time for which a VM has no disk, infinite if only a repair ends it, and the reason.

    ``reason`` has it in the words of all answers.
    """

    lasts_s: float
    why: str
    reason: str
    is_local: bool


@dataclass(frozen=True, slots=True)
class PoolLoss:
    """Effect on a pool. It blocks ``blocked_vms``, the last for ``blocked_s`` (None: until a
    repair), and ``stalled_vms`` others wait for ``stall_s``.

    ``rebuild`` is ``FITS``, or what it lacks. If it fits, it ends ``rebuilt_s`` after the loss. The
    data needs a share ``filling`` of the remaining disks; None if they cannot have all copies.
    ``why_no_rebuild`` has the lack in words.
    """

    pool: str
    blocked_vms: int
    blocked_s: float | None
    stalled_vms: int
    stall_s: float
    rebuild: str
    rebuilt_s: float | None
    filling: float | None
    why_no_rebuild: str

    @property
    def harm(self) -> tuple[float, ...]:
        """Key by which worse losses are greater."""
        lacks = self.rebuild == RebuildStep.NO_SPACE, self.rebuild != FITS
        return self.blocked_vms, self.blocked_s is None, *lacks, self.filling or 0.0

    def __str__(self) -> str:
        parts = []
        if self.blocked_vms:
            parts.append(f"blocks {format_count(self.blocked_vms, 'VM')} {_until(self.blocked_s)}")
        if self.stalled_vms:
            vms = format_count(self.stalled_vms, "VM")
            parts.append(f"stalls disk I/O on {vms} for {format_duration(self.stall_s)}")
        if self.rebuilt_s is not None:
            parts.append(
                f"the rebuild fits ({format_percent(self.filling or 0.0)} full) and finishes "
                f"after {format_duration(round(self.rebuilt_s))}"
            )
        else:
            stays = "" if self.blocked_s is None else ", so it stays degraded until it is repaired"
            parts.append(self.why_no_rebuild + stays)
        return f"pool {self.pool}: {'; '.join(parts)}"


class PoolLosses:
    """Computes losses for the ``running`` VMs of a datacenter, right after its launch."""

    def __init__(self, datacenter: Datacenter, running: Iterable[VmSpec]) -> None:
        pools = pools_at_launch(datacenter)
        vm_of = {
            volume_key(vm.name, index): vm.name
            for vm in (running if pools else ())
            for index, _ in vm.indexed_volumes()
        }
        names = set(vm_of.values())
        vm_of |= {it: vm for it, vm in add_shared_volumes(pools, datacenter).items() if vm in names}
        self._pools = [_Trials(name, pool, vm_of) for name, pool in pools.items()]

    def of(self, hosts: Collection[str]) -> tuple[dict[str, Block], tuple[PoolLoss, ...]]:
        """Return the VMs that are blocked if ``hosts`` fail at once, and the effects on pools."""
        blocked, effects = dict[str, Block](), []
        for pool in self._pools:
            if pool.is_affected_by(hosts):
                blocks, effect = pool.without(hosts)
                blocked |= {vm: max(it, blocked.get(vm, it)) for vm, it in blocks.items()}
                if not pool.is_local:
                    effects.append(effect)
        return blocked, tuple(effects)


class _Trials:
    """Losses in one pool.

    Volumes fare alike if the same hosts are gone at the same places among their holders. So one of
    each such group is tried, which keeps thousands of losses quick.
    """

    def __init__(self, name: str, pool: Pool, vm_of: Mapping[str, str]) -> None:
        self._name, self._pool, self._state = name, pool, pool.state()
        self.is_local = pool.spec.kind is PoolKind.LOCAL
        #: Running VMs that use each entry of ``PoolState.copies``.
        self._vms = [
            [vm_of[key] for key in each.volumes if key in vm_of] for each in self._state.copies
        ]
        #: Indexes of the entries of which each host is a holder.
        self._held: dict[str, list[int]] = {host: [] for host in pool.spec.hosts}
        for place, each in enumerate(self._state.copies):
            for host in each.holders:
                self._held[host].append(place)

    def is_affected_by(self, hosts: Collection[str]) -> bool:
        return any(host in self._held for host in hosts) or not self._pool.condition.served

    def without(self, hosts: Collection[str]) -> tuple[dict[str, Block], PoolLoss]:
        spec, gone = self._pool.spec, {*hosts, *self._pool.absences}
        examples, vms = self._groups(gone)
        pool = Pool(spec, self._pool.used_bytes, replace(self._state, copies=examples))
        pool.leave(hosts)
        stalled = [key for key in vms if pool.condition_of(key) is Condition.STALLED]
        stall_s = max(map(pool.stall_left_s, stalled), default=0.0)
        causes = {
            key: "too few copies" if pool.has_quorum(key) else "no quorum"
            for key in vms
            if pool.condition_of(key) in (Condition.BLOCKED, Condition.LOST)
        }
        began_s = pool.now_s
        lasts_s = {key: at_s - began_s for key, at_s in advance_until_served(pool, causes).items()}
        pool.advance(inf)
        rebuild = pool.rebuild
        blocks = dict[str, Block]()
        for key in sorted(causes, key=lasts_s.__getitem__):
            why = self._why(causes[key], lasts_s[key])
            block = Block(lasts_s[key], why, self._reason(lasts_s[key]), self.is_local)
            blocks |= dict.fromkeys(vms[key], block)
        longest_s = max((lasts_s[key] for key in causes if vms[key]), default=0.0)
        room_bytes = spec.room_bytes(host for host in spec.hosts if host not in gone)
        return blocks, PoolLoss(
            pool=self._name,
            blocked_vms=len(blocks),
            blocked_s=longest_s if longest_s < inf else None,
            stalled_vms=len(set[str]().union(*(vms[key] for key in stalled)).difference(blocks)),
            stall_s=stall_s,
            rebuild=rebuild.step.value if rebuild else FITS,
            rebuilt_s=None if rebuild else pool.now_s - began_s,
            filling=pool.used_bytes / room_bytes if room_bytes else None,
            why_no_rebuild=rebuild_clause(pool, rebuild) if rebuild else "",
        )

    def _groups(
        self, gone: Collection[str]
    ) -> tuple[tuple[SavedCopies, ...], Mapping[str, Sequence[str]]]:
        """Return one volume of each group with a holder that is ``gone``, and VMs by its key."""
        copies, alike = self._state.copies, defaultdict[object, list[int]](list)
        for place in sorted({place for host in gone for place in self._held.get(host, ())}):
            each = copies[place]
            holders = tuple(host if host in gone else "" for host in each.holders)
            alike[holders, each.stale, each.lost].append(place)
        groups = {str(places[0]): places for places in alike.values()}
        return (
            tuple(replace(copies[its[0]], volumes=(key,)) for key, its in groups.items()),
            {key: [vm for it in its for vm in self._vms[it]] for key, its in groups.items()},
        )

    def _reason(self, lasts_s: float) -> str:
        if self.is_local:
            return reason_for(WaitCause.HOST_DOWN)
        reason = reason_for(WaitCause.POOL_BLOCKED, self._name)
        return with_end(reason, Until.REBUILD if lasts_s < inf else None)

    def _why(self, cause: str, lasts_s: float) -> str:
        if self.is_local:
            why = Reason(
                f"the disks are on local datastore {self._name}, which is unavailable until its "
                "host comes back"
            )
            why.brief = "local disks"
            return why
        return f"blocked by pool {self._name} ({cause}) {_until(lasts_s)}"


def _until(lasts_s: float | None) -> str:
    if lasts_s is None or lasts_s == inf:
        return "until it is repaired"
    return f"for {format_duration(round(lasts_s))}, until it is rebuilt"
