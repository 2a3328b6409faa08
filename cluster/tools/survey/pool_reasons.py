"""Reasons and remedies for outages that come from pools and local datastores."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from cluster.tools.survey.harm import Case, Result, ended_s
from cluster.tools.survey.outlook import Outlook
from cluster.tools.survey.side_effects import lost_voters
from cluster.tools.survey.sorts import Reason, Sort
from fusion.availability.services.spec import ServiceGroup
from fusion.base.names import some_of
from fusion.storage.pool_outages import PoolOutage, outages_of
from fusion.storage.pool_sentences import rebuild_clause
from fusion.storage.pool_spec import Condition, Departure, PoolKind
from fusion.storage.replication import Pool
from fusion.units import format_count, format_duration

_NUMBERS = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine")


class PoolReasons:
    """Explains what a trial has shown by the model of its pools."""

    def __init__(self, outlook: Outlook, placement: Mapping[str, str]) -> None:
        self._outlook, self._placement = outlook, placement
        self._specs = outlook.datacenter.pools
        self._known: dict[Case, tuple[dict[str, Pool], dict[str, PoolOutage]]] = {}

    def loss(self, result: Result, among: Iterable[str]) -> Reason:
        """Return the reason for those ``among`` some VMs that have lost volumes."""
        vms = [vm for vm in among if vm in result.lost]
        name = result.lost[vms[0]]
        stores = some_of(sorted({result.lost[vm] for vm in vms}))
        text = f"the volumes of {some_of(vms)} on {stores} are lost for good"
        if self._specs[name].kind is PoolKind.LOCAL:
            return Reason(Sort.LOST, name, text)
        remedy = f"keep more copies in {name}, and backups elsewhere"
        return Reason(Sort.LOST, name, f"{text}: no current copy is left", remedy=remedy)

    def block(self, result: Result, vm: str) -> Reason | None:
        """Return the reason if a pool blocks ``vm``, or if its volumes are on a failed host."""
        spec, failures = self._outlook.specs[vm], (each for _, each in result.case.failures)
        if spec.local_host and spec.local_host in lost_voters(self._outlook.datacenter, failures):
            store = next(each.datastore for each in spec.volumes if each.host)
            text = f"{vm} waits for {spec.local_host}: its volumes are on local datastore {store}"
            return Reason(Sort.LOCAL, vm, text)
        pools, outages = self._after(result.case)
        outage = outages.get(vm)
        if outage is None or outage.condition is not Condition.BLOCKED:
            return self._shared_volume(result, vm, pools)
        name, pool = outage.datastore, pools[outage.datastore]
        if pool.spec.striped and not pool.has_quorum():
            reason = self._no_monitors(result.case, name, pool)
        else:
            reason = self._no_copies(result.case, vm, outage, pool)
        reason = self._with_process(result.case, vm, reason)
        if before := [it.host for it in pool.spec.state.absences if not it.removed]:
            return replace(reason, remedy=f"give {name} back {some_of(before)}, or {reason.remedy}")
        return reason

    def stall(self, result: Result, group: ServiceGroup) -> Reason | None:
        """Return the reason if ``group`` would have had enough VMs without the stall of a pool."""
        if not self._outlook.pools.hosts:
            return None
        outages = self._stalls(result)
        stalled = [vm for vm in group.vms if vm in outages]
        left = set(group.vms) - {each.vm for each in result.recoveries}
        left -= {vm for vm in left if self._placement.get(vm) in result.quorum.reset}
        needed = max(group.least, 1)
        decides = len(left.difference(stalled)) < needed <= len(left)
        if not stalled or not (decides or result.awaited_storage.intersection(stalled)):
            return None
        name = outages[stalled[0]].datastore
        text = (
            f"{name} stalls the disks of {some_of(stalled)} for "
            f"{format_duration(self._specs[name].stall_s)} whenever it loses a host"
        )
        remedy = f"shorten the stall of {name}, or add a VM on other storage"
        return Reason(Sort.STALL, name, text, remedy=remedy)

    def causes(self, result: Result) -> Iterator[str]:
        """Yield a clause for each pool that stalls or blocks VMs, and one on lost volumes."""
        counts = Counter(
            (each.datastore, "stalls" if each.condition is Condition.STALLED else "blocks")
            for vm, each in self._after(result.case)[1].items()
            if vm in self._placement and vm not in result.lost
        )
        for (name, verb), count in sorted(counts.items()):
            yield f"{name} {verb} {format_count(count, 'VM')}"
        if result.lost:
            yield self.loss(result, result.lost).text

    def _after(self, case: Case) -> tuple[dict[str, Pool], dict[str, PoolOutage]]:
        if case not in self._known:
            struck = self._outlook.pools.after(case.failures).items()
            pools = {name: it for name, it in struck if it.spec.kind is not PoolKind.LOCAL}
            self._known[case] = pools, outages_of(pools)
        return self._known[case]

    def _stalls(self, result: Result) -> Mapping[str, PoolOutage]:
        pools = self._outlook.pools
        taken = (pools.taken_by(each) for _, each in result.case.failures)
        return pools.without(result.quorum.reset.union(*taken))

    def _shared_volume(self, result: Result, vm: str, pools: Mapping[str, Pool]) -> Reason | None:
        """Return the reason if ``vm`` waits for a shared volume whose holders only a run knows."""
        ran = (each.vm for each in result.recoveries if ended_s(each) < result.case.repair_s)
        if vm not in result.awaited_storage or vm in result.waits or vm in ran:
            return None
        for each in self._outlook.datacenter.guest_clusters:
            name = each.volume.datastore
            if vm not in each.vms or (pool := pools.get(name)) is None or pool.spec.striped:
                continue
            if len(pool.missing) > pool.spec.copies - pool.spec.minimum:
                gone = some_of(pool.missing)
                text = f"without {gone}, {name} blocks the shared volume of {each.name}"
                return Reason(Sort.COPIES, name, text, remedy=f"keep more copies in {name}")
        return None

    def _with_process(self, case: Case, vm: str, reason: Reason) -> Reason:
        """Return ``reason``, with another remedy if the block comes from a shared process."""
        pools, alone, together = self._outlook.pools, set[str](), set[str]()
        for _, each in case.failures:
            taken = pools.taken_by(each)
            together |= taken
            alone |= taken & {each.part.name} if each.part.role == "host" else taken
        if alone == together or vm in pools.blocked(alone):
            return reason
        text = f"{reason.text}; these hosts fail together since they share a process"
        remedy = "set hosts_per_process to 1, so that hosts die one by one, as real ones do"
        return Reason(Sort.COPIES, "hosts_per_process", text, remedy=remedy)

    def _no_monitors(self, case: Case, name: str, pool: Pool) -> Reason:
        away = {host for host, it in pool.absences.items() if it.departure is not Departure.NONE}
        gone, count = away.intersection(pool.monitors), len(pool.monitors)
        dead = {host for _, it in case.failures if it.deadly for host in self._outlook.hosts_of(it)}
        verb = (("is missing", "are missing"), ("dies", "die"))[gone <= dead][len(gone) > 1]
        lacking = count // 2 + 1 - (count - len(gone))
        who = f"{_word(len(gone))} of {_word(count)} monitors" if count > 1 else "the only monitor"
        text = (
            f"{who} {verb}: {name} blocks all VMs until {_word(lacking)} "
            f"return{'s' * (lacking == 1)}"
        )
        if self._takes_several(case, gone):
            remedy = f"put each monitor of {name} into a rack of its own"
        else:
            wanted = 2 * len(gone) + 1
            remedy = f"give {name} {_word(wanted)} monitors{_more(pool, wanted)}"
        return Reason(Sort.MONITORS, name, text, remedy=remedy)

    def _no_copies(self, case: Case, vm: str, outage: PoolOutage, pool: Pool) -> Reason:
        name, spec, holders = outage.datastore, pool.spec, pool.holders_of(outage.volume)
        gone = [host for host in holders if host in pool.missing]
        domains = len({spec.domain_of[host] for host in gone})
        left, wanted = max(spec.copies - domains, 0), domains + spec.minimum
        if spec.striped:
            text = (
                f"without {some_of(gone)}, some data has {left} of {spec.copies} copies, and needs "
                f"{spec.minimum}: {name} blocks all VMs"
            )
        else:
            text = (
                f"a volume lacks {_word(len(gone))} of its {_word(len(holders))} holders "
                f"({some_of(gone)}): {name} blocks {vm}"
            )
        if math.isfinite(outage.until_s):
            text += " until a repair or the rebuild"
        else:
            later = pool.copy()
            later.advance(math.inf)
            why = (
                f"; {rebuild_clause(later, later.rebuild)}"
                if later.rebuild and spec.striped
                else ""
            )
            text += f" until a repair{why}"
        if not spec.racks and self._takes_several(case, gone):
            remedy = f"keep the copies of {name} in {spec.least_domains} racks (domain: rack)"
        else:
            more = _more(pool, wanted if spec.striped else 2 * wanted - 1)
            remedy = f"keep {wanted} copies in {name}{more}"
        return Reason(Sort.COPIES, name, text, remedy=remedy)

    def _takes_several(self, case: Case, hosts: Iterable[str]) -> bool:
        """Return whether a rack fails with several of ``hosts``."""
        return any(len(self._outlook.hosts_of(it) & {*hosts}) > 1 for _, it in case.failures)


def _more(pool: Pool, wanted: int) -> str:
    """Return a clause if the pool has fewer domains than are ``wanted``."""
    noun = "racks" if pool.spec.racks else "hosts"
    is_short = len(set(pool.spec.domain_of.values())) < wanted
    return f", which takes {wanted} {noun}" if is_short else ""


def _word(count: int) -> str:
    return _NUMBERS[count] if count < len(_NUMBERS) else str(count)
