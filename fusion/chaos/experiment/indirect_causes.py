"""Causes of an outage that no row of its account shows, since no VM waited for them."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import OutageStep
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import PROTECTED, Remark, Run
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.health.accounts.outage_account import OutageAccount

#: Failures that the standby of a fault-tolerant VM has too, with their words.
_MIRRORED = {
    DownCause.GUEST_CRASH: "crash",
    DownCause.GUEST_HANG: "hang",
    DownCause.GUEST_STUN: "hang",
}


def indirect_causes(account: OutageAccount, run: Run) -> Iterator[Remark]:
    """Yield a remark on resets by watchdogs, and one on a failure that a standby has shared."""
    failures = list(_failures_behind(account, run))
    reset = QuorumLosses.of(run.events, run.lasted_s).reset
    if any(step.cause is DownCause.HOST_DEAD and step.host in reset for _, step in failures):
        whose = "its watchdog" if len(reset) == 1 else "their watchdogs"
        yield Remark("reset", f"{some_of(sorted(reset))}, by {whose}")
    for vm, step in failures:
        if step.cause in _MIRRORED and _had_standby(vm, step.from_s, run):
            failure = _MIRRORED[step.cause]
            yield Remark(
                "no takeover", f"fault tolerance mirrors a guest's {failure} to its standby"
            )
            return


def _failures_behind(account: OutageAccount, run: Run) -> Iterator[tuple[str, OutageStep]]:
    """Yield the failures of the guests for which ``account`` has waited, each with its VM."""
    for outage in run.guest_outages:
        phases = (phase for phase in account.phases if phase.vm == outage.vm)
        if any(outage.from_s < phase.to_s and phase.from_s < outage.to_s for phase in phases):
            yield from ((outage.vm, step) for step in outage.failures)


def _had_standby(vm: str, at_s: float, run: Run) -> bool:
    spans = (span for span in run.protection if span.entity == vm and span.state == PROTECTED)
    return any(span.from_s <= at_s <= span.to_s for span in spans)
