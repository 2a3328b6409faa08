"""The tools against each other, and an experiment with shortcuts against the exact one."""

from __future__ import annotations

import re
import warnings
from dataclasses import replace
from pathlib import Path
from unittest import mock

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.chaos.experiment.evidence import NO_CONTROL, Run
from fusion.chaos.experiment.verdict import judge
from fusion.errors import InvalidInput, Refused
from tests.support.experiments.shortcut_differences import differences
from tests.support.experiments.tool_answers import Question, answers_to
from tests.support.generated.findings import Findings
from tests.support.generated.plans import Plan

#: Time before the first step and after the last one, so that there is quiet time to skip.
_CALM_S = 120.0

#: Counts in which exact runs differ too: a response can race with a heartbeat or a time limit.
_RACY_COUNTS = ("alarms", "errors")
#: Further exact runs, of which one has to match in full if these counts differ.
_OTHER_DRAWS = range(1, 5)

#: Instant of the fault, by which power management has put hosts on standby, and its length.
_AT_S, _LASTS_S = 600.0, 1800.0

#: The tools meet other phases of heartbeats, renewals, retries and samples of DRS.
_PHASES_S, _PHASES_SHARE = 35.0, 0.1

#: Warnings of a launch whose file experiments or surveys refuse.
_NO_ROOM, _SERVICE_DOWN = ".* VMs did not start", "services not responding"


def check_shortcuts(loaded: Loaded, findings: Findings) -> None:
    """Run an experiment with its shortcuts, and without them."""
    planned = loaded.experiment
    experiment = replace(
        planned,
        faults=tuple(replace(it, at_s=it.at_s + _CALM_S) for it in planned.faults),
        orders=tuple(replace(it, at_s=it.at_s + _CALM_S) for it in planned.orders),
        duration_s=planned.duration_s + 2 * _CALM_S,
    )
    loaded = replace(loaded, experiment=experiment)
    findings.reached.add("experiment")
    short = run_in_new_world(replace(loaded, is_exact=False), faulted=True).run
    findings.expect(
        "run", not (short.aborted or short.violations), f"{short.aborted}{short.violations}"
    )
    if short.left_out is None or not (short.left_out.skips or short.left_out.spared_requests):
        findings.refused["shortcuts.figures"] = short.why_repeated or "none was possible"
        return
    exact = run_in_new_world(loaded, faulted=True).run
    wanted, found = (judge(experiment, NO_CONTROL, run) for run in (exact, short))
    message = f"{found.why} But without shortcuts: {wanted.why}"
    findings.expect("shortcuts.verdict", found.judgement is wanted.judgement, message)
    site = loaded.datacenter
    senders = (*site.clients, *site.traffic.requests)
    interval_s = max((site.heartbeat_interval_s, *(sender.every_s for sender in senders)))
    wrong = list(differences(exact, short, interval_s))
    is_right = not wrong
    if wrong and any(exact.outcomes.get(it) != short.outcomes.get(it) for it in _RACY_COUNTS):
        others = (_exact_run_with_other_delays(loaded, draw) for draw in _OTHER_DRAWS)
        is_right = any(not any(differences(other, short, interval_s)) for other in others)
    findings.expect("shortcuts.figures", is_right, "; ".join(wrong[:4]))


def _exact_run_with_other_delays(loaded: Loaded, draw: int) -> Run:
    """Return an exact run whose faults keep their phase, but whose messages have other delays."""
    with settled_datacenter(loaded) as settled:
        settled.world.reseed(loaded.experiment.seed + draw)
        with mock.patch.object(settled.world, "reseed"):  # the run would restore its own seed
            return settled.run(loaded.experiment, faulted=True).run


def check_tools(plan: Plan, findings: Findings, folder: Path) -> None:
    """Ask all tools what the death of the host of ``db-1`` costs."""
    leaves_vm_off = any(vm.get("start") is False or "created_at" in vm for vm in plan.file["vms"])
    expected_warning = f"{_NO_ROOM}|{_SERVICE_DOWN}" if leaves_vm_off else _NO_ROOM
    try:
        with warnings.catch_warnings():
            warnings.filterwarnings("error", expected_warning, RuntimeWarning)
            answers = answers_to(Question(plan.file, "db-1", _AT_S, _LASTS_S), folder)
    except (InvalidInput, Refused, RuntimeWarning) as refusal:
        if isinstance(refusal, RuntimeWarning) and not re.match(expected_warning, str(refusal)):
            raise
        findings.refused["file"] = str(refusal)
        return
    findings.reached.add("file")
    for service, real_s in answers["plain fault"].items():
        error_s = _PHASES_S + _PHASES_SHARE * min(real_s, _LASTS_S)
        told_s = {tool: lost[service] for tool, lost in answers.items()}
        agrees = all(it == real_s or abs(it - real_s) <= error_s for it in told_s.values())
        findings.expect("tools.agree", agrees, f"{service}: {told_s}")
