"""Periodic scan of the usage of clusters, hosts and VMs against thresholds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from cluster.roles.vrm.alarms.alarm_log import AlarmLog, AlarmObject, AlarmRecord
from cluster.roles.vrm.alarms.threshold_table import ThresholdTable
from cluster.roles.vrm.alarms.usage_columns import UsageColumn, UsageColumns
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity
from cluster.runtime.quiet import Skip, SkipConditions
from fusion.arrays import some
from fusion.availability.alarm_rules.thresholds import NONE, Levels, Threshold, confirmed, levels_of
from fusion.availability.alarms import ALARMS, Level

if TYPE_CHECKING:
    from fusion.fleet.view import FleetView

#: Time between two scans; alarms begin and end when two in turn agree.
EVERY_S = 15.0


@dataclass(eq=False)
class ThresholdScan:
    """Raises and clears measured alarms. Alarms without limits cost nothing."""

    core: Core
    log: AlarmLog
    thresholds: ThresholdTable

    def __post_init__(self) -> None:
        self._usage = UsageColumns(self.core.inventory)
        self.every_s = max(EVERY_S, self.core.interval_s)
        #: Instant of the next scan.
        self.due_s = self.core.clock.now() + self.every_s
        #: Whether the last scan has found something that the next one has to confirm.
        self.is_undecided = False
        self._last: dict[str, Levels] = {}  # findings of the last scan
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)
        self.core.hooks.skip.follow(self._skip)
        self.core.published.show(self)

    async def run(self) -> None:
        """Scan until cancelled."""
        while True:
            self.due_s = self.core.clock.now() + self.every_s
            await self.core.clock.sleep(self.every_s)
            self.scan()
            self.log.raise_returning()
            self.core.hooks.check_conditions()

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        conditions.intervals_s.add(self.every_s)
        if self.log.returning:
            conditions.schedule(self.due_s - self.core.clock.now())

    def _skip(self, skip: Skip) -> None:
        self.due_s += skip.lasting_s

    def take_loads(self, views: Sequence[FleetView]) -> None:
        """Take CPU loads straight from the hosts, which send no reports in skipped time."""
        inventory = self.core.inventory
        for view in views:
            hosts = map(inventory.known_host, view.hosts.names)
            rows = [host.row if host is not None and host.reachable else None for host in hosts]
            inventory.usage.take_view(view, rows, inventory.vm_figures.host_row)

    def scan(self) -> None:
        self.is_undecided = False
        for name, threshold in self.thresholds.all().items():
            if threshold.used or self.log.active(name):
                self._apply(name, threshold, self._usage.read(name))
            else:
                self._last.pop(name, None)

    def _apply(self, name: str, threshold: Threshold, column: UsageColumn) -> None:
        active = self.log.active(name)
        before: Levels = np.full(len(column.percent), NONE, dtype=np.int8)
        if active:
            rows = {key: row for row, key in enumerate(column.keys) if key in active}
            before[list(rows.values())] = [active[key].level for key in rows]
        now = levels_of(threshold, column.percent, before)
        # The first scan after a restart has no predecessor but the alarms that are active.
        last = self._last.get(name, before)
        self._last[name] = now
        last = np.concatenate([last, before[len(last) :]])  # objects are only ever added
        levels = confirmed(now, last, before)
        self.is_undecided |= some(levels != now)
        changed = np.flatnonzero(levels != before)
        if not len(changed):
            return
        with self.core.store.transaction():
            for row in changed.tolist():
                self._change(name, threshold, column, row, int(levels[row]))

    def _change(
        self, name: str, threshold: Threshold, column: UsageColumn, row: int, level: int
    ) -> None:
        """Store a new level of the object in ``row``, and an event about it."""
        key, percent = column.keys[row], float(column.percent[row])
        about: AlarmObject | AlarmRecord
        if level == NONE:
            about = self.log.active(name)[key]
            severity = Severity.INFO
            message = (
                f"{_title(name, about)} is using {percent:.0f} % of its {_resource(name)}, which "
                "is within the thresholds"
            )
            self.log.clear(name, key)
        else:
            about = column.describe(row)
            severity = Severity.WARNING
            limit = dict(threshold.limits())[Level(level)]
            message = (
                f"{_title(name, about)} is using {percent:.0f} % of its {_resource(name)}; the "
                f"{Level(level).name.lower()} threshold is {limit:g} %"
            )
            self.log.raise_alarm(ALARMS[name], about, message, level=Level(level))
        self.core.events.emit(
            severity, name, message, cluster=about.cluster, host=about.host, vm=about.vm_id
        )


def _resource(name: str) -> str:
    return "CPU" if "cpu" in name else "memory"


def _title(name: str, about: AlarmObject | AlarmRecord) -> str:
    match name.partition(".")[0]:
        case "vm":
            return f"VM {about.vm} ({about.vm_id})"
        case "host":
            return f"host {about.host}"
    return f"cluster {about.cluster}"
