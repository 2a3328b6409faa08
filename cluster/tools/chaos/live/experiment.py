"""Runs an experiment in a running datacenter: first the control, then the faults."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from cluster.api.worlds.remote import RemoteConnection
from cluster.live.chaos.injector import LiveInjector
from cluster.live.chaos.shared_book import refresh_machines
from cluster.live.launch.raised_alerts import raised_alerts
from cluster.live.network.addresses import AddressBook
from cluster.live.network.network import LiveNetwork
from cluster.live.network.process_delays import delays_of_processes
from cluster.live.network.tls import Tls
from cluster.live.run.machines import machines_of
from cluster.live.run.observer_record import observers_of, why_absent
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.timing.calendar import calendar_of
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.members import MemberKind
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from cluster.live.timing.window import Limits
from cluster.programs.client import SupervisorClient
from cluster.simulated.runs import provenance
from cluster.system import shell
from cluster.telemetry.observe.programs import PROMETHEUS
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.live.clients import (
    ClientChoice,
    added_clients,
    choose_clients,
    needs_own_gateway,
)
from cluster.tools.chaos.live.delays import (
    delays_behind,
    late_faults_in,
    silences_in,
    stalls_in,
)
from cluster.tools.chaos.live.foreign_faults import ForeignFaults
from cluster.tools.chaos.live.site_checks import violations_of_sites
from cluster.tools.chaos.observation.programs import ExperimentPrograms
from cluster.tools.chaos.preflight.blast_radius import blast_radius
from cluster.tools.chaos.preflight.consent import check_programs
from cluster.tools.chaos.retries import PATIENCE_S
from cluster.tools.chaos.runner import (
    ExperimentProgress,
    RunContext,
    measure,
    ready_limit_s,
    settle,
    wait_for_random_phase,
)
from fusion.availability.sites import sites_of
from fusion.chaos.experiment.caveats import with_caveats
from fusion.chaos.experiment.epilogue import longest_epilogue_s
from fusion.chaos.experiment.evidence import NO_CONTROL, Evidence, ObservedAlert, Run, World
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.experiment.verdict import judge
from fusion.errors import FusionError
from fusion.spec import Datacenter, LaunchedDatacenter, PresentDatacenter

NOT_DONE = "The experiment could not be run"

#: A run that does not take place, since a foreign fault has decided the verdict.
_LEFT_OUT = Run((), {}, aborted="The run was skipped because someone else injected a fault.")


def difference(loaded: Loaded, running: PresentDatacenter) -> str:
    """Return the part in which ``running`` differs from the datacenter of an experiment; empty if
    the experiment can run there, where missing clients can be added.
    """
    wanted = loaded.datacenter
    same_clients = not wanted.clients or wanted.clients == running.clients
    fixed_clients = not running.clients or needs_own_gateway(loaded.experiment)
    for what, ours, theirs in (
        ("platform", wanted.platform, running.platform),
        ("hosts", wanted.hosts, running.with_hosts(running.hosts).hosts),
        ("VMs", [vm.spec.name for vm in wanted.vms], [vm.spec.name for vm in running.vms]),
        ("arrays", wanted.arrays, running.arrays),
        ("networks", wanted.network, running.network),
        ("traffic", wanted.traffic, running.traffic),
        ("sites", sites_of(wanted), sites_of(running)),
        ("groups", wanted.site_groups, running.site_groups),
        ("programs", _programs_of(wanted), _programs_of(running)),
        ("clients", True, same_clients or not fixed_clients),
    ):
        if ours != theirs:
            return what
    return ""


def _programs_of(datacenter: Datacenter) -> object:
    """Return its programs, wherever its file is: a copy of a packaged one has the same."""
    return datacenter.programs and replace(datacenter.programs, folder="", services=())


async def carry_out(
    loaded: Loaded,
    run: RunState,
    injector: LiveInjector,
    *,
    control: Run | None = None,
    only_control: bool = False,
    choice: ClientChoice | None = None,
    watcher: Callable[[ExperimentProgress], None],
    interrupted: Callable[[], bool],
) -> Evidence:
    """Return the evidence of ``loaded``, run in the datacenter of ``run``.

    ``control`` replaces the run without faults, and ``choice`` the clients of the datacenter. With
    ``only_control``, no fault is injected.
    """
    check_programs(loaded)
    loaded = replace(loaded, experiment=loaded.experiment.for_live_world())
    launched = load_datacenter(Path(run.folder))  # it may have been running before
    clock = clock_of(run)
    network = LiveNetwork(AddressBook(run.file, run.addresses), clock, Tls.recorded(run.tls))
    choice = choice or choose_clients(loaded.datacenter.clients, loaded.datacenter.clients)
    # Otherwise its faults would last longer than planned while this process is starved or stopped.
    limits = _limits_of(loaded.experiment, choice)
    membership = clock.join("the experiment", MemberKind.EXPERIMENT, lambda: limits)
    foreign = ForeignFaults(run, injector.started)
    programs = None
    if loaded.datacenter.programs is not None:
        programs = ExperimentPrograms(
            loaded, SupervisorClient(Path(run.folder)), clock, interrupted
        )
    try:
        if await foreign.met(clock.now()):  # nothing is measured, and the gateway may be down
            choice = ClientChoice((), ())
        async with added_clients(choice, network, _longest_s(loaded)) as rows:
            context = RunContext(
                datacenter=LaunchedDatacenter(replace(loaded.datacenter, clients=choice.clients)),
                clock=clock,
                network=network,
                operator=RemoteConnection(run, network),
                injector=injector,
                watcher=watcher,
                interrupted=interrupted,
                client_rows=rows,
                programs=programs,
                speed=lambda: status_of(clock).speed,
            )
            then = loaded
            if not loaded.experiment.has_faults:
                control = NO_CONTROL
            if control is None:
                control = await _run_once(loaded, context, run, clock, foreign, faulted=False)
                # The datacenter settled before the control; only the effects of the control must
                # have ended.
                then = _settled(loaded)
            faulted = control
            if control.foreign_faults:
                faulted = _LEFT_OUT
            elif not (control.aborted or only_control):
                faulted = await _run_once(then, context, run, clock, foreign, faulted=True)
                heartbeat_s = loaded.datacenter.heartbeat_interval_s
                late = late_faults_in(faulted, injector.delays, heartbeat_s)
                faulted = await _with_alerts(faulted, run)
                faulted = replace(faulted, stalls=(*faulted.stalls, *late))
                if clock.watch is not None and not faulted.stalls:
                    verdict = judge(loaded.experiment, control, faulted)
                    delays = await delays_of_processes(run)
                    causes = delays_behind(verdict, faulted, delays, heartbeat_s)
                    faulted = replace(faulted, stalls=tuple(causes))
    finally:
        membership.close()
        await network.close()
    experiment = loaded.experiment
    evidence = Evidence(
        experiment=experiment,
        world=World.LIVE,
        seed=experiment.seed,
        control=control,
        run=faulted,
        verdict=judge(experiment, control, faulted, launched, is_interrupted=interrupted()),
        blast=blast_radius(loaded, faulted),
        command=_command_to_repeat(loaded, run, clock),
        versions=provenance.library_versions(),
    )
    return with_caveats(evidence, launched)


def _command_to_repeat(loaded: Loaded, run: RunState, clock: LiveClock) -> str:
    command = ["fusion", "chaos", "run", loaded.source, *loaded.options, "--world", "live"]
    if clock.speed != loaded.datacenter.speed:
        command += ["--speed", f"{clock.speed:g}"]
    if run.cabling is not None:
        command.append("--netns")
    if run.tls:
        command += ["--ray-address", run.ray_address]
    if loaded.datacenter.programs is not None and "--run-programs" not in command:
        command.append("--run-programs")
    return shell.join([*command, "--seed", str(loaded.experiment.seed)])


def _longest_s(loaded: Loaded) -> float:
    """Return a time after which both runs have ended in any case."""
    lasts_s = loaded.experiment.settle_s + loaded.experiment.duration_s
    lasts_s += longest_epilogue_s(loaded.experiment, loaded.datacenter)
    ready_s = ready_limit_s(loaded.datacenter)
    return 2 * (2 * ready_s + lasts_s + sum(it.timeout_s for it in loaded.checks) + PATIENCE_S * 10)


async def _with_alerts(run: Run, state: RunState) -> Run:
    """Add the alerts during ``run``, or the reason why they cannot be read."""
    if not run.samples:
        return run
    url = observers_of(state).get(PROMETHEUS)
    if url is None:
        return replace(run, why_no_alerts=why_absent(state, PROMETHEUS))
    calendar = calendar_of(Path(state.folder), state.launched_at, state.speed)
    began_at, ended_at = map(calendar.unix_s, (run.began_s, run.began_s + run.samples[-1].at_s))
    try:
        found = await raised_alerts(url, state.datacenter, began_at, ended_at)
    except FusionError as failure:
        return replace(run, why_no_alerts=str(failure))

    def at_s(instant: float) -> float:
        return calendar.instant_s(instant) - run.began_s

    alerts = tuple(
        ObservedAlert(
            each.name,
            each.severity,
            each.of,
            at_s(each.active_at),
            None if each.firing_at is None else at_s(each.firing_at),
        )
        for each in found
    )
    return replace(run, alerts=alerts)


def _settled(loaded: Loaded) -> Loaded:
    return replace(loaded, experiment=replace(loaded.experiment, settle_s=0.0))


async def _run_once(
    loaded: Loaded,
    context: RunContext,
    state: RunState,
    clock: LiveClock,
    foreign: ForeignFaults,
    *,
    faulted: bool,
) -> Run:
    """Run the time of an experiment once, unless it has met ``foreign`` faults already."""
    began_s = clock.now()
    run = Run((), {})
    try:
        if await foreign.met(began_s):
            run = _LEFT_OUT
        else:
            run = await _measure_and_check(loaded, context, state, clock, faulted=faulted)
        zero_s = run.began_s if run.samples else began_s
        return replace(run, began_s=zero_s, foreign_faults=await foreign.met(zero_s))
    except FusionError as problem:
        why = f"{NOT_DONE}: the datacenter's faults could not be read: {problem}."
        return replace(run, aborted=run.aborted or why)


async def _measure_and_check(
    loaded: Loaded, context: RunContext, state: RunState, clock: LiveClock, *, faulted: bool
) -> Run:
    """Return the evidence of one run, which also has its failures and violations."""
    try:
        await settle(loaded.experiment, context)
        await wait_for_random_phase(loaded.experiment, context)
        before_s = status_of(clock).waited_s
        run = await measure(loaded.experiment, context, faulted=faulted)
        run = await _with_waits(run, before_s, state, clock, context.datacenter)
        found = await violations_of_sites(context.datacenter, context.network, context.clock)
    except FusionError as problem:
        why = "The run was interrupted." if context.interrupted() else f"{NOT_DONE}: {problem}."
        return Run((), {}, aborted=why)
    outcomes = {**run.outcomes, "violations": float(len(found))}
    return replace(run, outcomes=outcomes, violations=found)


async def _with_waits(
    run: Run, before_s: dict[str, float], state: RunState, clock: LiveClock, datacenter: Datacenter
) -> Run:
    """Add how long time has waited since ``before_s``, or the stalls for which it could not."""
    if clock.watch is None:
        after_s = status_of(clock).waited_s
        return replace(run, waited_s={why: after_s[why] - before_s[why] for why in after_s})
    delays = {"the experiment": clock.watch.delays, **await delays_of_processes(state)}
    outdated = await refresh_machines(state)
    machines = machines_of(Path(state.folder))
    silences = silences_in(run, machines.silences if machines else ())
    stalls = stalls_in(run, delays, datacenter.heartbeat_interval_s)
    return replace(run, stalls=tuple(filter(None, (*silences, outdated, *stalls))))


def _limits_of(experiment: Experiment, choice: ClientChoice) -> Limits:
    """Return the limits of a run, which counts as one call: it measures times from start to end."""
    hypotheses = (each.condition for each in experiment.hypotheses)
    conditions = (*hypotheses, *experiment.expectations, *experiment.aborts)
    bounds_s = (each.bound for each in conditions if each.figure.endswith("_s") and each.bound > 0)
    return Limits(
        shortest_s=min((client.time_limit_s for client in choice.clients), default=math.inf),
        in_flight_s=min([experiment.duration_s, *bounds_s]),
    )
