"""Text output of chaos commands: verdicts, findings, planned faults and progress."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from cluster.cli.terminal import output
from cluster.cli.terminal.text import paragraph
from cluster.tools.chaos.blast_radius import planned_radius, vms_on_planned_hosts
from cluster.tools.chaos.consent import command_lines
from cluster.tools.chaos.expected_targets import ExpectedTargets, expected_targets
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.added_hosts import with_added_hosts
from cluster.tools.chaos.file.writing import selector_entry
from cluster.tools.chaos.report.findings import ON_ITS_OWN, judges_tiers
from cluster.tools.chaos.report.programs import printable
from cluster.tools.chaos.report.relevant_findings import condition_of, relevant_findings
from cluster.tools.chaos.report.service_lanes import periods
from cluster.tools.chaos.runner import ExperimentProgress
from fusion.availability.services.clients import own_clients
from fusion.availability.services.spec import USUAL_OBJECTIVE
from fusion.base.names import format_names
from fusion.base.shared_reasons import grouped
from fusion.chaos.experiment.evidence import (
    Evidence,
    Finding,
    Judgement,
    ObservedFault,
    Run,
    ServiceResult,
    Verdict,
)
from fusion.chaos.experiment.formatting import (
    FigureKey,
    format_count,
    format_finding,
    format_hypothesis,
    format_period,
    format_seconds,
)
from fusion.chaos.experiment.not_restarted import stated_reasons, why_not_restarted
from fusion.chaos.experiment.program_evidence import ProgramEvidence
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.service_figures import budget_use
from fusion.chaos.experiment.spec import Hypothesis, PlannedFault, Selector
from fusion.chaos.experiment.verdict import explain_waits
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import PLANES, Direction, LinkFault
from fusion.units import format_duration

COLOURS = {
    Judgement.PASS: "32",
    Judgement.FAIL: "1;31",
    Judgement.INCONCLUSIVE: "33",
    Judgement.ABORTED: "1;33",
}

_ARRAYS_SPARED = (
    "Storage arrays are in no rack: they fail only by faults of their own, such as array_crash. "
    "Without 'storage' in the datacenter file, all disks are on one shared array."
)

_NO_TRAFFIC = (
    "Services count a VM as up while it answers clients. To measure cuts between VMs, add "
    "'traffic' to the datacenter file, and name it as 'over' in their needs."
)
_DRAWN = "Targets were drawn from the seed; --seeds 1..20 tries others."

#: Lists of targets name up to this number.
MOST_NAMES = 8

#: VMs whose longest gaps are shown; the report has all.
MOST_GAPS = 4

#: Last lines of the output of a check that are shown; the report has more.
MOST_CHECK_LINES = 3


def judged(judgement: Judgement) -> str:
    return output.painted(judgement.value, COLOURS[judgement], sys.stdout)


def lines_of(evidence: Evidence) -> Iterator[str]:
    """Yield the verdict and its findings, in lines that fit the terminal."""
    verdict = evidence.verdict
    yield from paragraph(evidence.experiment.question)
    yield from paragraph(verdict.why, f"{judged(verdict.judgement)}: ", indent=2)
    yield from _findings(verdict)
    if judges_tiers(evidence):
        yield from paragraph(ON_ITS_OWN, "  ")
    for violation in evidence.run.violations:
        yield from paragraph(f"violation of {violation}", "  ", indent=4)
    for service in evidence.run.services:
        if when := periods(service):
            yield from paragraph(f"{service.name}: {_downtime(service)}{when}", "  ", indent=4)
        if groups := ", ".join(service.instant_takeovers):
            assumed = (
                "requests are assumed to move to another VM at once; add for example "
                f"'takeover: 5s' to its needs ({groups})"
            )
            yield from paragraph(f"{service.name}: {assumed}", "  ", indent=4)
    yield from _longest_gaps(evidence.run)
    yield from _not_restarted(evidence.run)
    planned = {each.name: each for each in evidence.experiment.faults}
    for fault in evidence.run.faults:
        yield from paragraph(_fault(fault, planned.get(fault.name)), "  ", indent=4)
    for remark in _untested(evidence):
        yield from paragraph(remark, "  ")
    yield from _orders(evidence.run)
    if evidence.run.programs is not None:
        yield from _programs(evidence.run.programs)
    if waits := explain_waits(evidence.run):
        yield from paragraph(waits, "  ")
    if evidence.timers:
        yield from paragraph(f"{evidence.timers}; see 'fusion docs platforms'", indent=2)
    yield f"repeat: {evidence.command}"


def _longest_gaps(run: Run) -> Iterator[str]:
    """Yield the VMs whose clients had no answers. A service that stayed up hides them."""
    own = own_clients(run.clients)
    noticed = {each.vm for each in own if each.gaps}
    gaps = [
        (to_s - from_s, each.vm, to_s >= run.lasted_s)
        for each in (*own, *(it for it in run.clients if it.vm not in noticed))
        for from_s, to_s in each.gaps
    ]
    longest: dict[str, str] = {}
    for gap_s, vm, is_open in sorted(gaps, key=lambda gap: -gap[0]):
        longest.setdefault(vm, f"{vm} {'at least ' * is_open}{format_seconds(gap_s)}")
    if longest:
        text = f"longest time without answers: {format_names([*longest.values()], MOST_GAPS)}"
        yield from paragraph(text, "  ", indent=4)


def _not_restarted(run: Run) -> Iterator[str]:
    """Yield the VMs whose restarts waited or never came, with the reason. A pass can hide them."""
    down = why_not_restarted(run)
    ran = {vm for vm, it in {it.vm: it for it in run.recoveries}.items() if it.outcome == "running"}
    late = {vm: why for vm, why in stated_reasons(run).items() if vm in ran and vm not in down}
    for what, reasons in (("restarted only after a wait", late), ("not restarted by HA", down)):
        for each in grouped(reasons):
            yield from paragraph(f"{what}: {names(each.vms)} ({each.why})", "  ", indent=4)


def _orders(run: Run) -> Iterator[str]:
    """Yield the orders that were simply done in one line, and each other one in its own."""
    done = [f"{it} at {format_seconds(round(it.at_s, 1))}" for it in run.orders if not it.remarks]
    if done:
        yield from paragraph(f"orders that were done: {names(done)}", "  ", indent=4)
    for order in run.orders:
        if order.remarks:
            what = f"{order} at {format_seconds(order.at_s)}"
            what += "" if order.problem else " was done;"
            yield from paragraph(f"{what} {order.remarks}", "  ", indent=4)


def _untested(evidence: Evidence) -> Iterator[str]:
    """Yield what a reader may think that the faults have covered."""
    faults, run = evidence.experiment.faults, evidence.run
    if _spares_arrays(faults):
        yield _ARRAYS_SPARED
    links = {it.name: it.parameters for it in faults if isinstance(it.parameters, LinkFault)}
    spares_clients = any(
        "service" in links[each.name].planes and GATEWAY not in (*each.targets, *each.peers)
        for each in run.faults
        if each.name in links
    )
    if spares_clients and run.services and not run.traffic and run.programs is None:
        yield _NO_TRAFFIC
    if any(each.targets.count or each.targets.share for each in faults):
        yield _DRAWN


def _spares_arrays(faults: Sequence[PlannedFault]) -> bool:
    """Return whether a rack fails without an array, which a real room may well contain."""
    losses = (FaultKind.HOST_CRASH, FaultKind.POWER_OFF)
    of_racks_s = {each.at_s for each in faults if each.targets.rack and each.kind in losses}
    return bool(of_racks_s - {each.at_s for each in faults if each.kind.startswith("array")})


def _programs(programs: ProgramEvidence) -> Iterator[str]:
    """Yield the end of the output of each check, and the remarks on the programs."""
    for check in programs.checks:
        for line in check.output.splitlines()[-MOST_CHECK_LINES:]:
            yield from paragraph(printable(line), f"  {check.name}: ", indent=4)
    for remark in programs.remarks():
        yield from paragraph(remark, "  ")


def _findings(verdict: Verdict) -> Iterator[str]:
    """Yield all findings; for a run that ended early, those that it reached."""
    findings, left_out = relevant_findings(verdict)
    widest = max((len(each.judgement) for each in findings), default=0)
    for finding in findings:
        yield from _finding(finding, widest)
    if left_out:
        yield from paragraph(left_out, "  ", indent=4)


def _finding(finding: Finding, widest: int) -> Iterator[str]:
    """Yield a finding; for a hypothesis, its claim follows below."""
    of, key = finding.of, FigureKey.of(condition_of(finding))
    value, without = key.shown(finding.value), key.shown(finding.control)
    beside = ""
    if finding.control is not None and value != without:
        known = isinstance(of, Hypothesis) and finding.value is not None
        measured = f" Measured: {value}." if known else ""
        beside = f"{measured} Without faults: {without}."
    padding = " " * (widest - len(finding.judgement))
    yield from paragraph(
        f"{format_finding(finding)}{beside}", f"  {judged(finding.judgement)}{padding}  "
    )
    if isinstance(of, Hypothesis):
        for line in paragraph(format_hypothesis(of), " " * (widest + 4)):
            yield output.painted(line, "2", sys.stdout)


def _downtime(service: ServiceResult) -> str:
    least = "at least " if service.unknown else ""
    objective = f"{100 * service.objective:.10g} %"
    objective += ", the default objective" * (service.objective == USUAL_OBJECTIVE)
    lost = f"{least}{format_seconds(service.lost_s)} ({budget_use(service)} at {objective})"
    return f"down for {lost}, " if service.outages else ""


def _fault(fault: ObservedFault, planned: PlannedFault | None) -> str:
    """Return the line of ``fault``; a random one is not ``planned``."""
    why = f" ({fault.unseen})" if fault.unseen else ""
    at = f" at {names(fault.missed)}" if fault.observed else ""
    unseen = fault.missed or not fault.observed
    seen = f", without a visible effect{at}{why}" if unseen else ""
    unhealed = f"; could not be healed: {fault.unhealed}" if fault.unhealed else ""
    period = format_period(fault.began_s, fault.ended_s)
    if fault.to_the_end:
        period = f"from {format_seconds(fault.began_s)} to the end"
    has_own_peers = planned is not None and planned.peers is not None and fault.peers
    peers = f" (peers {names(fault.peers)})" if has_own_peers else ""
    what = f"{fault.kind} of {names(fault.targets)}{peers}{_links(planned) if planned else ''}"
    empty = f"; {fault.why_empty}" if fault.why_empty else ""
    return f"{fault.name}: {what} {period}{seen}{empty}{unhealed}"


def _links(fault: PlannedFault) -> str:
    """Return the planes and the direction of a fault that spares some of its links."""
    links = fault.parameters
    if not isinstance(links, LinkFault):
        return ""
    planes = "" if {*links.planes} >= {*PLANES} else f" (planes {', '.join(links.planes)})"
    return planes + ("" if links.direction is Direction.BOTH else f" (direction {links.direction})")


def plan_lines(loaded: Loaded) -> Iterator[str]:
    """Yield the planned faults, their targets and the blast radius."""
    experiment = loaded.experiment
    yield from paragraph(experiment.question)
    lasts = format_duration(experiment.duration_s)
    yield f"{experiment.name} on {experiment.scenario}, seed {experiment.seed}, for {lasts}"
    for aim in expected_targets(loaded):
        yield from paragraph(_aim_line(aim), "  ", indent=4)
    for order in experiment.orders:
        whom = "VMs" if order.vms else f"{order.role.replace('_', ' ')}s"
        words = [order.action.replace("_", " "), *[whom] * order.has_targets, *order.arguments]
        yield f"  at {format_duration(order.at_s)}: {' '.join(words)}"
    if commands := [*command_lines(loaded)]:
        yield "with --run-programs, it runs:"
        yield from (f"  {line}" for line in commands)
    yield "blast radius:"
    for line in _radius_lines(loaded):
        yield from paragraph(line, "  ", indent=4)
    yield "nothing was started or changed"


def _radius_lines(loaded: Loaded) -> Iterator[str]:
    parties = Parties.of(with_added_hosts(loaded.datacenter, loaded.experiment))
    planned = set(planned_radius(loaded))
    for role in PartyRole:
        if found := [name for name in parties.names[role] if name in planned]:
            alone = len(found) == 1 and found[0] == role
            yield role if alone else f"{_counted(len(found), role)}: {names(found)}"
    if carried := vms_on_planned_hosts(loaded):
        yield (
            f"and whichever of {_counted(len(carried), PartyRole.VM)} run on these hosts at that "
            "time"
        )


def _counted(number: int, role: PartyRole) -> str:
    return format_count(number, "VM" if role is PartyRole.VM else role.replace("_", " "))


def _aim_line(aim: ExpectedTargets) -> str:
    fault, selector = aim.fault, aim.fault.targets
    lasting = f" for {format_duration(fault.lasts_s)}" if fault.lasts_s else ""
    lasting = " to the end" if fault.to_the_end else lasting
    if aim.targets:
        targets = names(aim.targets)
        if len(aim.targets) < len(aim.candidates):
            targets += f", chosen at random from {len(aim.candidates)}"
    elif selector.leader_of:
        host = "" if PartyRole.VM in fault.kind.spec.targets else "the host of "
        targets = f"{host}the VM that leads {selector.leader_of} at that time"
    elif selector.host_of:
        targets = f"the host that runs {selector.host_of} at that time"
    else:
        some_of = f"{aim.count} of " if aim.count < len(aim.candidates) else ""
        targets = f"{some_of}{names(aim.candidates)}, chosen by their state at that time"
    peers = f" (peers {_criteria(fault.peers)})" if fault.peers else ""
    what = f"{fault.kind} of {targets}{peers}{_links(fault)}"
    return f"at {format_duration(fault.at_s)}{lasting}: {what}"


def _criteria(selector: Selector) -> str:
    return ", ".join(
        names(value) if key == "names" else f"{key}: {value}"
        for key, value in selector_entry(selector).items()
    )


def plan_rows(loaded: Loaded) -> list[dict[str, Any]]:
    """Return the faults of an experiment with their candidates, and their targets where the seed
    alone determines them.
    """
    return [
        {
            "name": aim.fault.name,
            "kind": aim.fault.kind.value,
            "at_s": aim.fault.at_s,
            "lasts_s": aim.fault.lasts_s,
            "targets": list(aim.targets),
            "candidates": list(aim.candidates),
            "count": aim.count,
        }
        for aim in expected_targets(loaded)
    ]


def tally(judgements: Sequence[Judgement]) -> str:
    """Return the number of each judgement: ``18 pass, 2 fail``."""
    counts = Counter(judgements)
    parts = [f"{counts[each]} {judged(each)}" for each in Judgement if counts[each]]
    return ", ".join(parts) or "nothing"


def names(several: Sequence[str]) -> str:
    return format_names(several, MOST_NAMES) or "none"


def progress_text(glance: ExperimentProgress) -> str:
    """Return the phase and the faults of a running experiment in one line."""
    running = "" if glance.look is None else _running(glance.look.values)
    faults = "".join(f"; {name}: {health.detail}" for name, health in glance.faults.items())
    return f"{glance.phase} {glance.at_s:.0f} of {glance.of_s:.0f} s{running}{faults}"


def _running(values: dict[str, float]) -> str:
    if "hosts_normal" not in values:
        return ", the VRM does not answer"
    running = f"{values['vms_running']:.0f}" if "vms_running" in values else "an unknown number of"
    return f", {running} VMs running, {values['hosts_normal']:.0f} hosts up"
