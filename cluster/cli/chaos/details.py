"""The parts that ``--verbose`` adds to the summary of an experiment."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.cli.chaos.words import names
from cluster.tools.chaos.report.answer import account_rows, format_fault
from cluster.tools.chaos.report.estate_part import explain_whole
from cluster.tools.chaos.report.left_out import approximation_of, notes_on_shortcuts
from cluster.tools.chaos.report.notices import check_outputs
from cluster.tools.chaos.report.relevant_findings import relevant_findings
from cluster.tools.chaos.report.service_lanes import service_notes
from fusion.chaos.experiment.evidence import RUNNING, Evidence, Remark, Run
from fusion.chaos.experiment.formatting import FigureKey, format_hypothesis, format_seconds
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.chaos.experiment.recovery_times import left_out_vms
from fusion.chaos.experiment.spec import Hypothesis
from fusion.chaos.experiment.verdict import explain_waits
from fusion.chaos.faults.kinds import FailureMode, PartyRole, spec_of
from fusion.health.accounts.outage_account import AccountKind
from fusion.health.accounts.words import format_need, format_span
from fusion.spec import Datacenter

_DRAWN = "The targets were chosen by the seed. To test other matching targets, use --seeds 1..20."
_OTHERS = (
    "Other {} were not tested; 'fusion chaos survey DATACENTER-FILE' tests them all, singly and "
    "in pairs."
)


def details_of(evidence: Evidence, datacenter: Datacenter) -> dict[str, list[Remark]]:
    """Return the remarks by heading. Some headings may have none."""
    run = evidence.run
    return {
        "measurements": list(_figures(evidence)),
        "outages": list(_accounts(run)),
        "what happened": [*_faults(evidence), *_orders(run), *_reactions(evidence)],
        "notes": [Remark("", note) for note in _notes(evidence, datacenter) if note],
    }


def _figures(evidence: Evidence) -> Iterator[Remark]:
    for finding in relevant_findings(evidence.verdict)[0]:
        key = FigureKey.of(finding.condition)
        name = format_hypothesis(finding.of) if isinstance(finding.of, Hypothesis) else key.phrase
        control = (
            "" if finding.control is None else f"; without faults: {key.shown(finding.control)}"
        )
        if finding.value is not None:
            left_out = left_out_vms(key.figure, evidence.run)
            error = approximation_of(key, evidence.run)
            line = f"{name}: {key.shown(finding.value)}{error and f' ({error})'}{control}"
            yield Remark("", f"{line}; {left_out}" if left_out else line)


def _accounts(run: Run) -> Iterator[Remark]:
    for account in run.accounts:
        if not account.phases:
            continue
        count = len(account.outages())
        times = f" in {count} outages" if count > 1 else ""
        began = format_span(account.phases[0].from_s)
        text = f"down for {format_seconds(account.lost_s)}{times}, starting at {began}"
        if account.kind is AccountKind.SERVICE:
            yield Remark(f"service {account.name}", f"{text}; {format_need(account)}")
        else:
            yield Remark(account.name, text)
        for row in account_rows(account):
            yield Remark("", f"  {row}")


def _faults(evidence: Evidence) -> Iterator[Remark]:
    planned = {fault.name: fault for fault in evidence.experiment.faults}
    for fault in evidence.run.faults:
        # Lost disks also affect VMs on other hosts.
        has_vms = fault.vms and not spec_of(fault.kind).destroys_host_disks
        there = f"; affected VMs: {names(fault.vms)}" if has_vms else ""
        yield Remark(fault.name, format_fault(fault, planned.get(fault.name)) + there)


def _orders(run: Run) -> Iterator[Remark]:
    """Yield the orders that were done. The answer has the others."""
    for order in run.orders:
        if not order.problem:
            done = f"{order} at {format_span(order.at_s)} completed"
            yield Remark("operation", "; ".join(filter(None, (done, order.summary))))


def _reactions(evidence: Evidence) -> Iterator[Remark]:
    run = evidence.run
    if losses := str(QuorumLosses.of(run.events, run.lasted_s)):
        yield Remark("", losses)
    if restarted := {failover.vm for failover in run.recoveries if failover.outcome == RUNNING}:
        yield Remark("restarted by HA", names(sorted(restarted)))
    for service in run.services:
        if notes := service_notes(service, evidence.verdict):
            yield Remark(service.name, notes)
    yield from check_outputs(evidence, passed=True)  # the answer has the output of the others


def _is_surveyed(kind: str) -> bool:
    """Return whether a survey tries a similar fault on each host."""
    spec = spec_of(kind)
    stops_hosts = spec.mode in (FailureMode.POWER_LOSS, FailureMode.HANG)
    return (stops_hosts and spec.targets_only(PartyRole.HOST)) or spec.cuts_links


def _notes(evidence: Evidence, datacenter: Datacenter) -> Iterator[str]:
    faults = evidence.experiment.faults
    run = evidence.run
    selectors = (it for each in faults for it in (each.targets, each.peers) if it is not None)
    if any(each.count or each.share for each in selectors):
        yield _DRAWN
    hosts = {host.name for host in datacenter.hosts}
    targets = {name for each in run.faults if _is_surveyed(each.kind) for name in each.targets}
    if evidence.verdict.judgement.is_success and hosts & targets and hosts - targets:
        yield _OTHERS.format("racks" if any(each.targets.rack for each in faults) else "hosts")
    if run.programs is not None:
        yield from run.programs.remarks()
    yield explain_waits(run)
    yield explain_whole(evidence.part)
    yield from notes_on_shortcuts(evidence)
