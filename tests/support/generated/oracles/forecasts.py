"""Forecasts of crashes against the same crashes."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from cluster.api.errors import SimulationFailed
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.simulated.invariants.settling import settling_s
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import FusionError
from fusion.health.accounts.causes import WaitCause
from fusion.hosts.states import HostState
from tests.support.generated.bounds import BLINDING, DELAYING, disturbed, notice_s, retry_s
from tests.support.generated.oracles.promises import BY_CHANCE
from tests.support.generated.periods import Period, longest_s, within
from tests.support.generated.truth import Truth

if TYPE_CHECKING:
    from tests.support.generated.library_run import LibraryRun

#: Length of a crash in the middle of a script.
_CRASH_S = 90

#: Words of the notes on a state that a forecast does not repeat.
_LEFT_OUT = (
    *("migrating, and treated", "hibernated, and treated", "being created", "rolling maintenance"),
    *("at the other site", "extrapolated", "is treated as dead"),
    *("missing storage heartbeats", "would have no effect right now", "differs for service"),
)
#: Words of the errors of a forecast that could not run.
_BROKEN = ("cannot be simulated", "the forecast failed", "the simulation failed")


def check_forecast_now(run: LibraryRun, place: int) -> None:
    """Crash the host with this ``place`` among the fullest, whatever is under way."""
    truth, now_s = run.truth, run.dc.now
    try:
        hosts = [it for it in run.dc.hosts.to_dicts() if it["state"] == "normal"]
        hosts.sort(key=lambda it: -it["vms"])
        by_chance = disturbed(truth, DELAYING, lambda fault: fault.kind.value in BY_CHANCE)
        if not hosts or within(by_chance, (now_s, now_s + 1)):
            run.findings.refused["forecast.present"] = "no host is normal, or chance decides"
            return
        _compare(run, hosts[(place - 1) % len(hosts)]["name"], _CRASH_S)
    except SimulationFailed:
        raise
    except FusionError as refusal:
        is_blind = within(disturbed(truth, BLINDING), (now_s, run.dc.now + 1))
        is_broken = any(words in str(refusal) for words in _BROKEN)
        run.findings.expect("forecast.present", is_blind or not is_broken, str(refusal))
        run.findings.refused["forecast.present"] = str(refusal)


def check_forecast(run: LibraryRun) -> None:
    """Crash the fullest host. Of four hosts, another one is dead by then."""
    hosts = [it for it in run.dc.hosts.to_dicts() if it["state"] == "normal"]
    hosts.sort(key=lambda it: it["vms"])
    if len(hosts) > 3:
        run.dc.fault("host_crash", hosts[0]["name"])
        run.wait(2 * run.truth.world.datacenter.lease_s + 45)
    _compare(run, hosts[-1]["name"])


def _compare(run: LibraryRun, host: str, lasts_s: float | None = None) -> None:
    dc, truth, findings = run.dc, run.truth, run.findings
    forecast = dc.forecast("host_crash", host, duration=lasts_s)
    if left_out := [note for note in forecast.notes if any(it in note for it in _LEFT_OUT)]:
        if lasts_s:
            findings.refused["forecast.present"] = left_out[0]
            return
    else:
        differences = [note for note in forecast.notes if "the simulation differs" in note]
        if differences and (
            _has_hidden_state(truth, dc.now) or _are_due_to_evacuations(differences, truth)
        ):  # the note is all that users can get
            findings.refused["forecast.present"] = differences[0]
            return
        findings.expect("forecast.present", not differences, "; ".join(differences))
    began_s, before = dc.now, {it["name"]: it for it in dc.services.to_dicts()}
    dc.fault("host_crash", host, duration=lasts_s)
    error_s = forecast.spread_s + retry_s(truth)
    # A lease that was not renewed during such a fault is older than in the copy.
    error_s += longest_s(_just_ended(truth, began_s))
    ends_s = [*(it.runs_after_s for it in forecast.vms), *(it.lost_s for it in forecast.services)]
    ends_s += [it.quorum.watchdog_s for it in truth.world.datacenter.clusters if it.quorum]
    if lasts_s:  # the host boots, and may start VMs
        ends_s.append(lasts_s + settling_s(truth.world.datacenter) / 2)
    run.wait(max([20, *filter(None, ends_s)]) + error_s + notice_s(truth))
    if any(it.restarts_per_host < len(forecast.vms) for it in truth.world.datacenter.clusters):
        # VMs wait for each other, and chance decides their order.
        queued_s = [it["phases"].get("queue_s") or 0.0 for it in dc.failovers.to_dicts()]
        error_s += max(queued_s, default=0.0)
    for vm in (it for it in forecast.vms if it.restarts_on and not it.down_already):
        # A forecast leaves out planned stops, such as a scheduled hibernation.
        unwanted_s = (to_s for _, to_s in truth.wanted_periods(vm.vm) if to_s > began_s)
        planned_s = min(unwanted_s, default=dc.now)
        stops = [it for it in within(truth.stops(vm.vm), (began_s, dc.now)) if it[0] < planned_s]
        real_s = max(stops, key=lambda it: it[1] - it[0], default=(0, began_s))[1] - began_s
        own = (it for it in forecast.accounts if it.name == vm.vm and it.kind == "vm")
        # A guest that runs again may have to wait for its pool or its needs before it works.
        works_s = max([vm.runs_after_s, *(it.phases[-1].to_s or 0.0 for it in own)])
        state = dc.hosts[vm.restarts_on].state
        # A guest that waits for its needs runs, and does not work yet.
        if vm.silent_until_healed and _has_needs(dc, vm.vm):
            holds = vm.vm not in truth.now.working
        else:
            off_by_s = min(abs(at_s - real_s) for at_s in (vm.runs_after_s, works_s))
            holds = state != "faulty" and off_by_s <= error_s
        findings.expect("forecast.vms", holds, f"{vm.to_dict()}: took {real_s} s, host {state}")
    if any(vm in note for vm in truth.now.elsewhere for note in forecast.notes):
        findings.refused["forecast.services"] = "; ".join(forecast.notes)
        return
    # A forecast has only the effects of its fault.
    wanted = (period for vm in truth.vms for period in truth.wanted_periods(vm))
    has_planned_stop = any(began_s < to_s < dc.now for _, to_s in wanted)
    told = {it.service: it.lost_s for it in forecast.services}
    for row in dc.services.to_dicts():
        name = row["name"]
        is_measured = row["unmeasured_s"] == before[name]["unmeasured_s"]
        if (
            is_measured
            and not has_planned_stop
            and (lasts_s or before[name]["answered_share"] == 1)
        ):
            told_s, real_s = told.get(name, 0.0), row["lost_s"] - before[name]["lost_s"]
            holds = row["state"] == "down" if told_s is None else abs(told_s - real_s) <= error_s
            message = f"{name} without {host}: forecast {told_s}, lost {real_s} s, {row['state']}"
            findings.expect("forecast.services", holds, message)


def _has_hidden_state(truth: Truth, now_s: float) -> bool:
    """Return whether the VRM is catching up after a fault, or an array pair has new leases."""
    lease_s = truth.world.datacenter.lease_s
    of_nodes = truth.faults(counts=lambda fault: PartyRole.ARRAY_NODE in fault.kind.spec.targets)
    return bool(_just_ended(truth, now_s) or within(of_nodes, (now_s - lease_s, now_s)))


def _are_due_to_evacuations(differences: list[str], truth: Truth) -> bool:
    """Return whether these notes name only VMs that their host refuses while it is being emptied.

    A forecast ignores operations in progress, so its copy has that host in service.
    """
    if (facts := truth.world.vrm_facts) is None:
        return False
    core = facts.part(VmLifecycle).core
    hosts = core.inventory.hosts
    emptied = {it.name for it in hosts if it.withdrawn and it.state is HostState.NORMAL}
    refused = {wait.vm for _, wait in core.waits.open() if wait.cause is WaitCause.NO_HOST}
    named = set(re.split(r"[\s,:]+", " ".join(differences))).intersection(truth.vms)
    own = {vm.name for vm in core.inventory.vms.values() if vm.last_host in emptied}
    return bool(named) and named <= refused & own


def _just_ended(truth: Truth, now_s: float) -> list[Period]:
    """Return the faults of links, arrays or the VRM after which hosts are still reconnecting."""
    since_s = now_s - notice_s(truth)
    faults = truth.faults(BLINDING | DELAYING)
    return [(from_s, to_s) for from_s, to_s in faults if since_s <= to_s <= now_s]


def _has_needs(dc, vm: str) -> bool:
    return bool(dc.vms[vm].show().boot_needs)
