"""The tables ``waits`` and ``accounts``, calculated only when and where they can change."""

from __future__ import annotations

import math
from collections.abc import Sequence

from cluster.telemetry.metrics.outages import OutageFigures
from cluster.telemetry.state_history.accounts.fact_sources import FactSources, Horizon
from cluster.telemetry.state_history.accounts.rows import (
    account_row,
    estimate_row,
    vm_outages,
    wait_row,
)
from cluster.telemetry.state_history.accounts.totals import AccountTotals
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.source import Row, end_of
from fusion.health.accounts.accounting import all_accounts
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.waits import Wait
from fusion.settings.services import vms_of, with_needed
from fusion.spec import Datacenter

#: Time after its end in which late facts may still change an outage.
SETTLING_S = 60.0
#: Longest time between readings of the record of guests, which announces no changes.
POLL_S = 30.0
#: Outages that are calculated per second. With more of them, changes appear later.
OUTAGES_PER_S = 200.0
#: Expected ends that differ by less are the same.
_SAME_S = 1.0


class AccountTables:
    """Has a row for each wait, and for each uninterrupted outage of a service or a VM.

    The phases of an outage are rewritten until it has settled, since its end decides which waits
    have counted. Its recovery estimates (stored as ``outlooks``) keep what it was waiting for at
    each instant.
    """

    def __init__(self, datacenter: Datacenter, sources: FactSources) -> None:
        self._datacenter = datacenter
        self._sources = sources
        self._settling_s = SETTLING_S + max((it.every_s for it in datacenter.clients), default=0.0)
        self._waits: Sequence[Wait] = ()
        self._unsettled: dict[str, Row] = {}
        self._totals = AccountTotals(datacenter)
        self._sampled_s = -math.inf
        self._changed_s = -math.inf
        self._calculated_s = -math.inf
        self._due_s = 0.0

    async def follow(self, now_s: float, waits: Sequence[Wait], patch: Patch) -> None:
        """Add the changes to a ``patch`` that has those of all other tables."""
        self._put_waits(waits, patch)
        if await self._sources.follow(now_s, patch):
            self.note_change(now_s)
        # While time stands still, no later sample would catch up.
        stands_still = now_s == self._sampled_s
        self._sampled_s = now_s
        has_rested = now_s - self._calculated_s >= len(self._unsettled) // OUTAGES_PER_S
        if has_rested or stands_still:
            await self.catch_up(patch)

    def note_change(self, now_s: float) -> None:
        """Calculate again soon, because an account may have changed."""
        self._changed_s, self._due_s = now_s, min(self._due_s, now_s)

    async def catch_up(self, patch: Patch) -> None:
        """Add the changes up to the last sample."""
        if self._sampled_s >= self._due_s:
            await self._calculate(self._sampled_s, patch)

    def set_cluster(self, vm: str, cluster: str) -> None:
        self._totals.cluster_of[vm] = cluster

    def down_vms(self) -> set[str]:
        """Return the VMs with an open outage, as of the last calculation."""
        outages = vm_outages(self._unsettled.values())
        return {row["name"] for row, phase in outages if phase["ended"] is None}

    def figures(self) -> OutageFigures:
        """Return the sums of all accounts, as of their last calculation."""
        return self._totals.figures_with(self._unsettled.values())

    def _put_waits(self, waits: Sequence[Wait], patch: Patch) -> None:
        known = self._waits
        self._waits = waits
        if waits == known:
            return
        changes: dict[str, Row | None] = dict.fromkeys(map(str, range(len(waits), len(known))))
        for number, wait in enumerate(waits):
            if number >= len(known) or wait != known[number]:
                changes[str(number)] = wait_row(wait)
        patch.tables["waits"] = changes

    async def _calculate(self, now_s: float, patch: Patch) -> None:
        settled_s = self._calculated_s - self._settling_s
        before = {
            key: row for key, row in self._unsettled.items() if end_of(row["ended"]) >= settled_s
        }
        horizon = self._horizon(list(before.values()), settled_s)
        facts = await self._sources.read(now_s, self._waits, horizon)
        accounts = all_accounts(facts)
        self._totals.add_settled(row for key, row in self._unsettled.items() if key not in before)
        estimates: dict[tuple[str, str], list[Row]] = {}
        for row in before.values():
            estimates.setdefault((row["kind"], row["name"]), []).extend(row["outlooks"])
        self._unsettled = {}
        for account in accounts:
            own = estimates.get((account.kind, account.name), [])
            for outage in account.outages():
                row = account_row(outage, facts, own)
                if outage.is_open:
                    _add_estimate(row["outlooks"], estimate_row(outage, now_s))
                if end_of(row["ended"]) >= settled_s:
                    self._unsettled[f"{row['began']} {row['kind']} {row['name']}"] = row
        patch.replace_rows("accounts", before, self._unsettled)
        self._calculated_s = now_s
        self._due_s = self._next_s(accounts, facts)

    def _horizon(self, unsettled: Sequence[Row], settled_s: float) -> Horizon:
        """Return from when on facts are needed, so that one long outage does not keep all."""
        horizon = Horizon(settled_s - self._settling_s)

        def extend(names: Sequence[str], from_s: float) -> None:
            horizon.by_name.update({name: min(horizon.of(name), from_s) for name in names})

        for row in unsettled:
            names = [row["name"]]
            if row["kind"] == AccountKind.SERVICE:
                services = with_needed(row["name"], self._datacenter.services)
                names = [*(service.name for service in services), *vms_of(services)]
            extend(names, row["began"] - self._settling_s)
        for cluster in self._datacenter.guest_clusters:
            names = [cluster.name, *cluster.vms]
            extend(names, min(map(horizon.of, names)))
        return horizon

    def _next_s(self, accounts: Sequence[OutageAccount], facts: Facts) -> float:
        """Return when accounts may change although no table does."""
        now_s = facts.now_s
        if self._sources.is_reading:
            return now_s
        # Parties see a change, or the end of a timer, a little apart.
        timers_s = [wait.due_s for account in accounts for wait in account.awaited]
        recent_s = now_s - 2 * facts.slack_s
        coming_s = [at_s for at_s in (self._changed_s, *timers_s) if at_s >= recent_s]
        return max(min([now_s + POLL_S, *coming_s]), math.nextafter(now_s, math.inf))


def _add_estimate(estimates: list[Row], new: Row) -> None:
    """Append ``new`` unless it says the same as the last one."""
    if estimates and all(estimates[-1][key] == new[key] for key in ("now", "end", "then")):
        ends_s = [max(end_of(row["due"]), new["began"]) for row in (estimates[-1], new)]
        if math.isclose(*ends_s, abs_tol=_SAME_S):
            return
    estimates.append(new)
