"""The oracles by name, and what they have found and reached in one run."""

from __future__ import annotations

import re
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

#: Claim of each oracle.
ORACLES = {
    "run": "no invariant is violated, and no role or view raises an exception",
    "launch": "after a launch, services whose guests work are up, and silent ones have a warning",
    "order": "without faults, an accepted order does not fail",
    "lost.least": "lost and unmeasured time cover each real outage",
    "lost.most": "no time is lost without a cause",
    "unmeasured.most": "no time is unmeasured without a cause",
    "state.down": "a service without enough guests is not up, and health is not ok",
    "state.up": "an undisturbed service is up",
    "leader": "a service is not up while its leader is silent, or reaches no majority",
    "split.writes": "a host cut off from an active node or a pool gets no write acknowledged",
    "split.links": "a host loses a pair or a pool exactly while it is cut off from what serves it",
    "views.answer": "views answer while nothing disturbs the VRM",
    "views.services": "status, library and metrics have the same figures of services",
    "views.inventory": "status and metrics have the same hosts and VMs",
    "metrics.unique": "no series occurs twice",
    "metrics.counters": "no counter falls",
    "clients.least": "the longest gap of a client covers the longest silence of its VM",
    "clients.most": "a client has no long gap without a cause",
    "healed.tasks": "after all faults, every task ends",
    "healed.vms": "after all faults, VMs run as the VRM shows, and as they should",
    "healed.alarms": "after all faults, no alarm stays without its cause",
    "resume.figures": "no figure falls in a resume",
    "skip.exact": "a run with skips loses the same time as the exact run",
    "skip.audit": "nothing changes in time that could have been skipped",
    "report.lost": "report and status have the same lost time",
    "report.leaders": "report and status have the same leaders",
    "report.rto": "the guest record has every VM and the outage of every failover",
    "report.rto.least": "rto_s covers each restart, from the first failure of its guest",
    "report.rto.most": "rto_s has no time in which the guest worked",
    "report.downtime.least": "the downtime of a VM covers each silence while it is wanted",
    "report.downtime.most": "a VM has no downtime while it works, and users reach it",
    "report.fates.down": "exactly the wanted VMs that are silent at the end are still down",
    "report.fates.told": "the summary counts all VMs that are still down",
    "report.longer": "a condition that passed does not fail in a longer run",
    "report.gauges": "gauges count no VM and no service that is down",
    "report.verdict": "an experiment passes only if that is true, and all faults took effect",
    "accounts.sum": "the phases of an account add up to its downtime",
    "accounts.timers": "no timed phase outlasts its key by more than the polling",
    "accounts.open": "an open account has an end that is still to come, or waits for no timer",
    "accounts.promise": "a VM returns when its status said, unless a fault or an order intervenes",
    "console.lost": "console and status have the same lost time",
    "record.services": "a record has the figures of its run",
    "read-back": "all that was written is read back unchanged",
    "forecast.present": "the copy of a forecast has the waits of the datacenter",
    "forecast.vms": "VMs restart on living hosts, at the time of the forecast",
    "forecast.services": "services lose the time of the forecast",
    "shortcuts.verdict": "an experiment has the verdict of its exact run",
    "shortcuts.figures": "it has its counts and events, and its times within one interval",
    "tools.agree": "an experiment, a forecast, a survey and a branch agree with the plain fault",
    "watchers.outages": "the same VMs go down, for as long, with and without clients",
    "export": "an export starts with the same hosts and VMs",
}


@dataclass
class Findings:
    #: First message of each oracle that has failed.
    failures: dict[str, str] = field(default_factory=dict)
    #: Oracles that had something to decide, and kinds of faults and orders that took effect.
    reached: set[str] = field(default_factory=set)
    #: Steps and checks that were refused or not possible, with the reason.
    refused: dict[str, str] = field(default_factory=dict)
    #: Downtime of all services in their last accounts, and its part without a known cause.
    lost_s: float = 0.0
    unexplained_s: float = 0.0
    has_faults: bool = False  # whether those accounts knew the faults
    #: Called with the accounts of each status, and their instant.
    on_accounts: Callable[..., None] | None = None

    def expect(self, oracle: str, holds: object, message: str) -> None:
        """Note a decision. Call it only where it could fail, since it counts as reached."""
        assert oracle in ORACLES
        self.reached.add(oracle)
        if not holds:
            self.failures.setdefault(oracle, re.sub(r"(\.\d{3})\d+", r"\1", message))

    @contextmanager
    def expecting_no_error(self, oracle: str) -> Iterator[None]:
        self.reached.add(oracle)
        try:
            yield
        except* Exception as group:  # collectors of metrics raise groups
            error = group.exceptions[0]
            place = traceback.extract_tb(error.__traceback__)[-1]
            self.expect(oracle, False, f"{type(error).__name__} in {place.name}: {error}")
