"""Reasons and remedies for outages that come from pools and local datastores."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.survey.analysis.harm import Case, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from fusion.base.names import some_of
from fusion.storage.pool_outages import PoolOutage, outages_of
from fusion.storage.pool_spec import Condition, Departure, PoolKind
from fusion.storage.replication import Pool
from fusion.units import format_count

_NUMBERS = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine")


class PoolReasons:
    """Finds what a pool lacks, by its model, if a trial has shown that it blocks VMs."""

    def __init__(self, impact: ImpactModel, placement: Mapping[str, str]) -> None:
        self._impact, self._placement = impact, placement
        self._specs = impact.datacenter.pools
        self._known: dict[Case, tuple[dict[str, Pool], dict[str, PoolOutage]]] = {}

    def loss(self, result: TrialResult, among: Iterable[str]) -> Reason:
        """Return the reason for those ``among`` some VMs that have lost volumes."""
        vms = [vm for vm in among if vm in result.lost]
        name = result.lost[vms[0]]
        stores = some_of(sorted({result.lost[vm] for vm in vms}))
        text = f"the volumes of {some_of(vms)} on {stores} are permanently lost"
        if self._specs[name].kind is PoolKind.LOCAL:
            return Reason(Sort.LOST, name, text)
        remedy = f"keep more copies in {name}, and backups elsewhere"
        return Reason(Sort.LOST, name, f"{text}: no up-to-date copy is left", remedy=remedy)

    def block(self, result: TrialResult, vm: str, name: str) -> Reason:
        """Return what would keep the pool ``name`` from blocking ``vm``."""
        pools, outages = self._after(result.case)
        outage = outages.get(vm)
        if outage is None or outage.condition is not Condition.BLOCKED:
            # Only a run knows the holders of a shared volume, and the hosts that watchdogs reset.
            return Reason(Sort.COPIES, name, remedy=f"keep more copies in {name}")
        name, pool = outage.datastore, pools[outage.datastore]
        if pool.spec.striped and not pool.has_quorum():
            reason = self._no_monitors(result.case, name, pool)
        else:
            reason = self._no_copies(result.case, outage, pool)
        reason = self._with_process(result.case, vm, reason)
        if before := [it.host for it in pool.spec.state.absences if not it.removed]:
            return replace(reason, remedy=f"return {some_of(before)} to {name}, or {reason.remedy}")
        return reason

    def causes(self, result: TrialResult) -> Iterator[str]:
        """Yield a clause for each pool that stalls or blocks VMs, and one on lost volumes."""
        counts = Counter(
            (each.datastore, "briefly stalls" if each.condition is Condition.STALLED else "blocks")
            for vm, each in self._after(result.case)[1].items()
            if vm in self._placement and vm not in result.lost
        )
        for (name, verb), count in sorted(counts.items()):
            yield f"pool {name} {verb} disk I/O for {format_count(count, 'VM')}"
        if result.lost:
            yield self.loss(result, result.lost).text

    def _after(self, case: Case) -> tuple[dict[str, Pool], dict[str, PoolOutage]]:
        if case not in self._known:
            affected = self._impact.pools.after(case.failures).items()
            pools = {name: it for name, it in affected if it.spec.kind is not PoolKind.LOCAL}
            self._known[case] = pools, outages_of(pools)
        return self._known[case]

    def _with_process(self, case: Case, vm: str, reason: Reason) -> Reason:
        """Return ``reason``, with another remedy if the block comes from a shared process."""
        pools, alone, together = self._impact.pools, set[str](), set[str]()
        for _, each in case.failures:
            taken = pools.taken_by(each)
            together |= taken
            alone |= taken & {each.part.name} if each.part.role == "host" else taken
        if alone == together or vm in pools.blocked(alone):
            return reason
        text = "these hosts fail together because they share a process"
        remedy = "set hosts_per_process to 1 so that hosts die one at a time, as real ones do"
        return Reason(Sort.COPIES, "hosts_per_process", text, remedy=remedy)

    def _no_monitors(self, case: Case, name: str, pool: Pool) -> Reason:
        away = {host for host, it in pool.absences.items() if it.departure is not Departure.NONE}
        gone = away.intersection(pool.monitors)
        if self._takes_several(case, gone):
            remedy = f"put each monitor of {name} in a separate rack"
        else:
            wanted = 2 * len(gone) + 1
            remedy = f"give {name} {_word(wanted)} monitors{_more(pool, wanted)}"
        return Reason(Sort.MONITORS, name, remedy=remedy)

    def _no_copies(self, case: Case, outage: PoolOutage, pool: Pool) -> Reason:
        name, spec, holders = outage.datastore, pool.spec, pool.holders_of(outage.volume)
        gone = [host for host in holders if host in pool.missing]
        domains = len({spec.domain_of[host] for host in gone})
        wanted = domains + spec.minimum
        if not spec.racks and self._takes_several(case, gone):
            remedy = f"spread the copies in {name} across {spec.least_domains} racks (domain: rack)"
        else:
            more = _more(pool, wanted if spec.striped else 2 * wanted - 1)
            remedy = f"keep {wanted} copies in {name}{more}"
        return Reason(Sort.COPIES, name, remedy=remedy)

    def _takes_several(self, case: Case, hosts: Iterable[str]) -> bool:
        """Return whether a rack fails with several of ``hosts``."""
        return any(len(self._impact.hosts_of(it) & {*hosts}) > 1 for _, it in case.failures)


def _more(pool: Pool, wanted: int) -> str:
    """Return a clause if the pool has fewer domains than are ``wanted``."""
    noun = "racks" if pool.spec.racks else "hosts"
    is_short = len(set(pool.spec.domain_of.values())) < wanted
    return f", which requires {wanted} {noun}" if is_short else ""


def _word(count: int) -> str:
    return _NUMBERS[count] if count < len(_NUMBERS) else str(count)
