"""An experiment without clients and services against the same one with a client for each VM."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from unittest import mock

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import RunContext
from cluster.tools.chaos.simulated import settled_datacenter
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.base.periods import within
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.spec import Experiment
from fusion.spec import VmSpec
from tests.support.generated.experiment_run import loaded_experiment
from tests.support.generated.findings import Findings
from tests.support.generated.plans import Plan, Step

_WATCHING_KEYS = ("clients", "services", "traffic")
_CLIENTS = [{"name": "user", "vms": "all", "every": "1s"}]

#: Clients shift all messages.
_SHIFT_S = 3.0
_SETTLES_S = 30.0


def check_watchers(plan: Plan, findings: Findings, folder: Path) -> None:
    file = {key: it for key, it in plan.file.items() if key not in _WATCHING_KEYS}
    script = tuple(_spread(step for step in plan.script if not _needs_watchers(step)))
    watching, loaded = (
        loaded_experiment(replace(plan, file=each, script=script), findings, folder)
        for each in (file | {"clients": _CLIENTS}, file)
    )
    if watching is None or loaded is None:
        return
    findings.reached.add("experiment")
    watched_run = run_in_new_world(watching, faulted=True).run
    watched, unwatched = _outages(watched_run), _outages(_run_from(watched_run.began_s, loaded))
    exempt = {vm.spec.name for vm in loaded.datacenter.vms if _follows_its_users(vm.spec)}
    # Without clients that write, a wait for storage is dated from the last renewal.
    error_s = loaded.datacenter.renewal_s + _SHIFT_S
    for vm in sorted((unwatched.keys() | watched.keys()) - exempt):
        without, with_clients = unwatched.get(vm, []), watched.get(vm, [])
        uncovered_s = max(_uncovered_s(without, with_clients), _uncovered_s(with_clients, without))
        message = f"{vm} was down {without} without clients, and {with_clients} with them"
        findings.expect("watchers.outages", uncovered_s <= error_s, message)


def _run_from(began_s: float, loaded: Loaded) -> Run:
    """Run an experiment from the instant at which the one with clients began.

    That has waited for the first responses. Without the same wait, faults would meet other phases
    of renewals and DRS.
    """

    async def wait(_: Experiment, context: RunContext) -> None:
        await context.clock.sleep(max(0.0, began_s - context.clock.now()))

    with mock.patch.object(settled_datacenter, "wait_for_random_phase", wait):
        return run_in_new_world(loaded, faulted=True).run


def _spread(steps: Iterable[Step]) -> Iterator[Step]:
    """Keep each step away from the end of a fault, where a shift of a second decides a race."""
    lasts_s = 0.0
    for step in steps:
        yield replace(step, after_s=lasts_s + _SETTLES_S if lasts_s else step.after_s)
        lasts_s = step.lasts_s


def _follows_its_users(vm: VmSpec) -> bool:
    """Return whether a VM hibernates when idle, or counts with its host only if it is named."""
    return vm.belongs_to_host or bool(vm.hibernation.idle_s)


def _needs_watchers(step: Step) -> bool:
    return bool(step.leader_of) or "gateway" in f"{step.fault} {step.target} {step.options}"


def _outages(run: Run) -> dict[str, list[tuple[float, float]]]:
    return {
        each.vm: [(round(a, 1), round(b, 1)) for a, b in within(each.outages, 0.0, run.lasted_s)]
        for each in run.downtimes
    }


def _uncovered_s(outages: list[tuple[float, float]], others: list[tuple[float, float]]) -> float:
    """Return the most time of one of ``outages`` that ``others`` don't cover."""
    covered_s = (sum(b - a for a, b in within(others, *outage)) for outage in outages)
    lengths_s = (to_s - from_s for from_s, to_s in outages)
    return max((s - covered for s, covered in zip(lengths_s, covered_s, strict=True)), default=0.0)
