"""Alarms about copies that are older than their interval allows."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup, next_change_or_turn
from cluster.roles.vrm.sites.partner import Partner
from cluster.roles.vrm.tasks.events import Severity
from fusion.policy.sites import SiteRole

#: Kind of the events.
LATE = "site.copy-late"

#: Time by which a check comes after the last allowed instant, so that no rounding hides the excess.
_AFTER_S = 0.001


@dataclass(eq=False)
class CopyAges:
    """Reports at both sites, at the very instant: however brief an excess is, more could be lost
    then than was promised.
    """

    core: Core
    _: KW_ONLY
    log: GroupLog
    partner: Partner

    async def watch(self, group: SiteGroup) -> None:
        """Report the age of the copies of a group for as long as it exists."""
        if not group.seat.sure:  # after a restart, the other site may serve it by now
            await self.core.clock.sleep(2.0 * self.core.interval_s)
        while group in self.log:
            allowed_s = group.settings.interval_s
            if group.seat.role is not SiteRole.SERVING:
                allowed_s /= self.partner.pace  # the interval is by the clock of the other site
            left_s = group.copied_s + allowed_s - self.core.clock.now()
            late = left_s < 0 or bool(group.lost_vms)
            late = late and group.seat.role is not SiteRole.OVERTAKEN and not group.ended
            if late != group.late:
                self._report(group, late=late)
            await next_change_or_turn(self.core, group, left_s + _AFTER_S if left_s >= 0 else None)

    def _report(self, group: SiteGroup, *, late: bool) -> None:
        if late and group.lost_vms:
            text = f"group {group.name} has no complete copy: {group.loss}"
        elif late:
            why = group.reason or group.other_problem or self.log.why_line_lags()
            text = (
                f"group {group.name} has had no complete copy in the last "
                f"{group.settings.interval_s:.0f} s, so it is missing its recovery point "
                f"objective (RPO){f': {why}' if why else ''}"
            )
        elif group.seat.role is SiteRole.OVERTAKEN:
            text = f"group {group.name} is no longer replicated from this site"
        else:
            text = f"group {group.name} is meeting its RPO again"
        with self.core.store.transaction():
            group.late = late
            self.log.put(group)
            severity = Severity.WARNING if late else Severity.INFO
            self.core.events.emit(severity, LATE, text, about=group.name)
