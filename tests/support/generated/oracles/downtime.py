"""The downtime and the fate of each VM, against the truth."""

from __future__ import annotations

import math

from cluster.tools.chaos.report.answer import answer_of
from fusion.chaos.experiment.evidence import Evidence, Run
from fusion.health.host_vms import unwatched_vms
from fusion.health.vm_fates.downtime import VmDowntime
from tests.support.generated.bounds import DELAYING, disturbed
from tests.support.generated.findings import Findings
from tests.support.generated.periods import Period, covers, total_s, widened, within, without
from tests.support.generated.truth import Truth

#: The truth is read after each step of the world, and the end of a boot can be a moment late.
_ERROR_S = 0.5


def check_downtimes(findings: Findings, truth: Truth, evidence: Evidence) -> None:
    run = evidence.run
    span = run.began_s, run.began_s + run.lasted_s
    measured = {each.vm: each for each in run.downtimes}
    told_down = {fate.vm for fate in run.fates if fate.is_down}
    for vm in sorted(truth.vms - unwatched_vms(truth.world.datacenter)):
        downtime = measured.get(vm, VmDowntime(vm))
        certain = _certain_outages(truth, vm, span)
        possible = _possible_outages(truth, vm, span)
        _check_length(findings, truth, run, downtime, certain=certain, possible=possible)
        last_moments = span[1] - truth.error_s - _ERROR_S, span[1]
        if covers(certain, last_moments) and vm not in truth.now.reachable:
            findings.expect("report.fates.down", vm in told_down, f"{vm} is down in {certain}")
        if vm in told_down:
            is_possible = within(possible, last_moments) and _may_be_wanted(truth, run, vm, span)
            findings.expect("report.fates.down", is_possible, f"{vm} is told as down")
    if told_down:
        text = answer_of(evidence).text()
        words = "1 VM is" if len(told_down) == 1 else f"{len(told_down)} VMs are"
        findings.expect("report.fates.told", f"{words} still down: " in text, text)


def _check_length(
    findings: Findings,
    truth: Truth,
    run: Run,
    downtime: VmDowntime,
    *,
    certain: list[Period],
    possible: list[Period],
) -> None:
    vm = downtime.vm
    if certain:
        least_s = total_s(certain) - len(certain) * (truth.error_s + _ERROR_S)
        found_s = downtime.total_s(run.lasted_s)
        message = f"{vm} has {found_s} s; down in {certain}"
        findings.expect("report.downtime.least", found_s >= least_s, message)
    # The truth takes a VM for running during the pause of a migration.
    outages = widened(within(downtime.outages, (0.0, run.lasted_s)), -run.began_s, run.began_s)
    if outages:
        without_cause = without(outages, widened(possible, truth.error_s + _ERROR_S, _ERROR_S))
        message = f"{vm} has downtime in {without_cause}; it may be down in {possible}"
        findings.expect("report.downtime.most", not without_cause, message)


def _certain_outages(truth: Truth, vm: str, span: Period) -> list[Period]:
    """Return the silences that began while the VM was wanted, for as long as it was."""
    wanted = truth.wanted_periods(vm)
    found = []
    for from_s, to_s in within(truth.silences(vm), (-math.inf, math.inf)):
        if from_s > span[0]:
            found += [(from_s, min(to_s, it[1])) for it in wanted if it[0] < from_s < it[1]]
    # The VRM cannot end the lifetime of a VM on a silent host, and goes on wanting it.
    ends_s = (it.deleted_s for it in truth.world.datacenter.vms if it.spec.name == vm)
    return within(found, (span[0], min([span[1], *ends_s])))


def _possible_outages(truth: Truth, vm: str, span: Period) -> list[Period]:
    """Return its silences, and the time in which it may have waited for links or storage."""
    renewal_s = truth.world.datacenter.renewal_s
    doubts = widened(disturbed(truth, DELAYING), renewal_s, renewal_s)
    return within([*truth.silences(vm), *doubts], span)


def _may_be_wanted(truth: Truth, run: Run, vm: str, span: Period) -> bool:
    """Return whether anything but the wish of an operator may keep ``vm`` down at the end."""
    last_moments = span[1] - truth.error_s - _ERROR_S, span[1]
    has_unfinished_order = any(order.problem for order in run.orders)
    has_failed = any(outage.vm == vm and outage.is_open for outage in run.guest_outages)
    is_wanted = bool(within(truth.wanted_periods(vm), last_moments))
    return is_wanted or has_unfinished_order or has_failed
