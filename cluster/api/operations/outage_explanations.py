"""Makes accounts of the history of a running datacenter, with the faults that led to them."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from cluster.api.connection import Connection
from cluster.api.operations.own_site import read_own_site
from fusion.errors import FusionError
from fusion.health.accounts.accounting import all_accounts, open_accounts
from fusion.health.accounts.facts import Facts, cut_off_periods
from fusion.health.accounts.history import History
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.accounts.site_stays import OtherSite, with_stays_elsewhere
from fusion.health.accounts.site_waits import with_site_waits
from fusion.health.faults import InjectedFault
from fusion.policy.sites import SiteRole
from fusion.spec import Datacenter


async def explain(
    connection: Connection, datacenter: Datacenter, history: History, *, only_open: bool
) -> tuple[OutageAccount, ...]:
    """Return the accounts of all that has had downtime, or only of what is down now."""
    outages = history.record.outages
    facts = Facts(
        datacenter=datacenter,
        now_s=history.now_s,
        states=history.states,
        waits=history.waits,
        guests=outages if history.is_complete else None,
        places=history.record.places,
        gaps=history.gaps,
        downtimes=cut_off_periods(history.waits, datacenter),
    )
    if history.has_downtime:
        facts = replace(facts, lags=await connection.deployment.lags())
        with suppress(FusionError):
            faults = [InjectedFault.of(span) for span in await connection.faults.recent()]
            waits = with_site_waits(facts.waits, (), faults, outages)
            facts = replace(facts, waits=waits, faults=faults)
    facts = with_stays_elsewhere(facts, await _other_site(connection))
    return open_accounts(facts) if only_open else all_accounts(facts)


async def _other_site(connection: Connection) -> OtherSite:
    site = await read_own_site(connection)
    roles = (SiteRole.FOLLOWING, SiteRole.OVERTAKEN)
    return OtherSite(
        site.other,
        group_vms={vm for group in site.groups for vm in group.vms},
        served_vms={vm for group in site.groups if group.seat.role in roles for vm in group.vms},
    )
