"""Open outages, grouped by what they wait for."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass

from fusion.base.names import format_names
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import MOST_NAMES, format_span, recovery_estimate

#: Services that a group names, each with its downtime.
_MOST_SERVICES = 5


@dataclass(frozen=True, slots=True)
class OpenOutage:
    """Services and VMs that are down now, and wait for the same."""

    services: tuple[OutageAccount, ...]
    vms: tuple[OutageAccount, ...]

    @property
    def last_to_return(self) -> OutageAccount:
        """The account that speaks for all: of the services, or else of the VMs."""
        return max(self.services or self.vms, key=lambda account: account.returns_s)

    def lines(self, now_s: float) -> list[str]:
        """Return what is down, and then what it waits for and until when."""
        services = [
            f"{each.name} for {format_span(now_s - each.phases[0].from_s)}"
            for each in self.services
        ]
        parts = [format_names(services, _MOST_SERVICES)] if services else []
        if self.vms:
            names = format_names([each.name for each in self.vms], MOST_NAMES)
            parts.append(f"VMs {names}" if len(self.vms) > 1 else f"VM {names}")
        return [f"down: {'; '.join(parts)}", *recovery_estimate(self.last_to_return, now_s).lines()]


def open_outages(accounts: Iterable[OutageAccount]) -> list[OpenOutage]:
    """Return the groups of open ``accounts``: those with services first, then the longest waits.

    VMs that each wait for something of their own, such as their boot, form one group. VMs that
    an operator has stopped are left out, but the services that need them aren't.
    """
    groups: dict[tuple[str, str, bool, float | None], list[OutageAccount]] = {}
    for account in (it for it in accounts if not it.is_at_rest):
        wait = account.awaited[0]
        subject = "" if wait.subject == wait.vm else wait.subject
        key = wait.cause, subject, account.returns_s == math.inf, account.healed_s
        groups.setdefault(key, []).append(account)
    found = [
        OpenOutage(
            services=tuple(each for each in own if each.kind is AccountKind.SERVICE),
            vms=tuple(each for each in own if each.kind is AccountKind.VM),
        )
        for own in groups.values()
    ]
    return sorted(found, key=lambda each: (not each.services, -each.last_to_return.returns_s))
