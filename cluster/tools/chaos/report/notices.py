"""Facts of a run that every answer states, whatever was asked: it did not go as its file reads."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.tools.chaos.report.left_out import lasting_doubts
from cluster.tools.chaos.report.order_reasons import OrderReasons
from cluster.tools.chaos.report.programs import printable
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import (
    Evidence,
    Judgement,
    ObservedFault,
    Remark,
    Run,
)
from fusion.chaos.experiment.figures import EXIT_CODE
from fusion.chaos.experiment.interference import describe_foreign_faults, explain_unhealed
from fusion.chaos.experiment.verdict import NAMED, explain_unapplied
from fusion.chaos.splits.unexpected_reach import SHARED_PROCESS
from fusion.health.accounts.words import format_span

#: Last lines of the output of a check that are shown; the report has more.
_MOST_CHECK_LINES = 3


def notices_of(evidence: Evidence, reasons: OrderReasons) -> tuple[Remark, ...]:
    """Return each notice once, and none that is the reason of the verdict."""
    run = evidence.run
    found = [
        *_foreign_faults(evidence),
        *_violations(evidence),
        *(notice for fault in run.faults for notice in _of_fault(fault, evidence.verdict.why)),
        *_overfilled(run),
        *_orders(run, reasons),
        *check_outputs(evidence, passed=False),
        *_unread_alerts(run),
        *(Remark("approximated", doubt) for doubt in lasting_doubts(evidence)),
    ]
    return tuple(dict.fromkeys(found))


def _foreign_faults(evidence: Evidence) -> Iterator[Remark]:
    # An inconclusive verdict names the first one.
    first = 1 if evidence.verdict.judgement is Judgement.INCONCLUSIVE else 0
    for text in describe_foreign_faults(evidence.control, evidence.run)[first:]:
        yield Remark("foreign fault", text)


def _violations(evidence: Evidence) -> Iterator[Remark]:
    # A run with violations fails because of the first one.
    first = 1 if evidence.verdict.judgement is Judgement.FAIL else 0
    for violation in evidence.run.violations[first:]:
        yield Remark("violation", violation)
    for violation in evidence.control.violations:
        yield Remark("violation without faults", violation)


def _of_fault(fault: ObservedFault, why: str) -> Iterator[Remark]:
    problems = {"missed": explain_unapplied([fault]), "not healed": explain_unhealed(fault)}
    yield from (Remark(label, text) for label, text in problems.items() if text not in ("", why))
    if fault.why_empty:
        yield Remark("empty target", f"{format_names(fault.targets, NAMED)}: {fault.why_empty}")
    if fault.spared_links:
        yield Remark("unaffected", fault.spared_links)
    if fault.further_hosts:
        hosts = format_names(fault.further_hosts, NAMED)
        yield Remark("also affected", f"{hosts}, {SHARED_PROCESS}")


def _overfilled(run: Run) -> Iterator[Remark]:
    if hosts := run.overfilled:
        effect = "by restarts (restart_ratio); VMs there may slow down"
        yield Remark("overfilled", f"memory on {format_names(hosts, NAMED)}, {effect}")


def _unread_alerts(run: Run) -> Iterator[Remark]:
    if run.why_no_alerts:
        yield Remark("alerts", f"could not be read: {printable(run.why_no_alerts)}")


def _orders(run: Run, reasons: OrderReasons) -> Iterator[Remark]:
    for order in run.orders:
        what = f"{order} at {format_span(order.at_s)}"
        if order.problem and not reasons.has_printed(order):
            yield Remark("order", f"{what} {reasons.remarks(order)}")
        elif order.warning:
            yield Remark("order", f"{what} completed with a warning: {order.warning}")


def check_outputs(evidence: Evidence, *, passed: bool) -> Iterator[Remark]:
    """Yield the last output lines of the checks that ``passed``, or of those that didn't.

    The conditions decide that, since they may expect an exit code other than 0.
    """
    programs = evidence.run.programs
    failed = {
        finding.condition.pattern
        for finding in evidence.verdict.findings
        if finding.condition.figure == EXIT_CODE and finding.judgement is not Judgement.PASS
    }
    for check in programs.checks if programs else ():
        has_passed = check.name not in failed
        if has_passed == passed:
            for line in check.output.splitlines()[-_MOST_CHECK_LINES:]:
                yield Remark(check.name, printable(line))
