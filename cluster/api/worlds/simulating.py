"""Beginning of a datacenter in this process."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from cluster.api.sources import Beginning
from cluster.api.worlds.shield import Interrupted, Shield
from cluster.api.worlds.simulation import Simulation
from cluster.files.datacenter.ignored_faults import has_faults, log_ignored_faults
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.services.service import ServicesService
from cluster.roles.vrm.sites.service import SitesService
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.first_answers import longest_wait_s, silent_services
from cluster.runtime.embedding import embedded
from cluster.runtime.policies.loading import all_sources
from cluster.simulated.world.world import SimulatedWorld
from fusion.health.host_vms import awaiting_hosts
from fusion.hosts.states import HostState
from fusion.policy.availability.lost_votes import missing_quorums
from fusion.programs.published import Published
from fusion.storage.load_boots import launch_boots_s
from fusion.units import format_duration
from fusion.vms.states import VmState

_POLL_S = 0.25
#: Emulated time after which a step of a launch is given up.
_DONE_WITHIN_S = 3600.0
#: Time that the VMs of other clusters get to start, while one cluster waits for its quorum.
_START_S = 30.0
#: Kinds of the tasks that start the VMs of a file, and those of a saved state.
_STARTING = ("vm.deploy", "datacenter.resume")
#: States of hosts that have started. An exported state can have hosts in maintenance.
_UP = (HostState.NORMAL, HostState.MAINTENANCE)
_UNFINISHED = {
    LaunchStep.VRM: "the VRM is not responding",
    LaunchStep.HOSTS: "only {done} of {of} hosts are up",
    LaunchStep.VMS: "only {done} of {of} VMs are running",
}
_TEXTS = {
    (LaunchStep.VRM, False): "starting the VRM and the storage arrays",
    (LaunchStep.VRM, True): "the VRM is responding",
}


def simulated(
    beginning: Beginning,
    speed: float | None,
    run_programs: Callable[[Simulation, Sequence[Published]], str],
) -> Simulation:
    """Return the driver of a new world once its VMs run. Raises ``FusionError``."""
    state = beginning.saved_state
    datacenter = None if state else beginning.described()
    shield = Shield(keeps_thread=datacenter is None or bool(all_sources(datacenter)))

    def launch(interrupted: Interrupted) -> tuple[Simulation, Sequence[Published], str, bool]:
        with embedded():
            if datacenter is not None:
                world = SimulatedWorld(replace(datacenter, faults=None), datacenter.seed)
                ignores_faults = has_faults(datacenter)
            else:
                assert state is not None
                world, ignores_faults = _resumed_world(state, beginning.seed)
        driver = undo.enter_context(closing(Simulation(world, shield=shield)))
        driver.usual_speed = speed or driver.usual_speed
        described = world.datacenter
        published = beginning.check_programs(replace(described, speed=speed or described.speed))
        last = next(it for it in launch_steps(driver) if it.step is LaunchStep.UP or interrupted())
        return driver, published, last.text, ignores_faults

    with ExitStack() as undo:
        undo.callback(shield.close)
        driver, published, shortfall, ignores_faults = shield.run(launch)
        if ignores_faults:
            log_ignored_faults()
        has_programs = driver.world.datacenter.programs is not None
        unready = run_programs(driver, published) if has_programs else ""
        if message := "; ".join(filter(None, (shortfall, unready))):
            warnings.warn(message, RuntimeWarning, stacklevel=4)  # the caller of ``simulate``
        undo.pop_all()
    return driver


def _resumed_world(folder: Path, seed: int | None) -> tuple[SimulatedWorld, bool]:
    """Return a world that continues the saved state in ``folder``, and whether that has ``faults``.

    Raises ``FusionError``.
    """
    from cluster.live.resume.inputs import check_policies
    from cluster.simulated.world.saved_states import WorldState

    state = WorldState.read(folder)
    check_policies(state.datacenter)
    datacenter = replace(state.datacenter, faults=None)
    world = replace(state, datacenter=datacenter).resume(datacenter.seed if seed is None else seed)
    return world, has_faults(state.datacenter)


def launch_steps(simulation: Simulation) -> Iterator[LaunchProgress]:
    """Let time pass until all sites are up, and yield the progress after each poll.

    The last one is ``UP``, with a message on VMs that have not started, on steps that have
    reached their time limit, and on silent services.
    """
    world = simulation.world
    began_s = simulation.now()
    unfinished: list[str] = []
    for site in world.sites:
        name = "" if site is world else site.datacenter.name
        for step, progress_of in _STEP_PROGRESS.items():
            with simulation.turn():
                no_quorum = _missing_quorums(site) if step is LaunchStep.VMS else ""
            unfinished.append(no_quorum)
            until_s = simulation.now() + (_START_S if no_quorum else _limit_s(site))
            done = 0
            while True:
                before = done
                with simulation.turn():
                    facts = site.vrm_facts
                    done, of, is_over = (0, 1, False) if facts is None else progress_of(site, facts)
                yield LaunchProgress(step, done, of, _TEXTS.get((step, is_over), ""), site=name)
                if is_over:
                    break
                if no_quorum and done > before:  # VMs of other clusters still come up
                    until_s = simulation.now() + _START_S
                if simulation.now() >= until_s:
                    unfinished.append("" if no_quorum else _time_limit_text(site, step, done, of))
                    break
                simulation.run(_POLL_S)
    silent = _wait_for_services(simulation) if world.datacenter.services else ""
    with simulation.turn():
        failures = [text for site in world.sites for text in _shortfalls(site, began_s)]
    yield LaunchProgress(
        LaunchStep.UP, 1, 1, "; ".join(filter(None, (*unfinished, *failures, silent)))
    )


def _missing_quorums(site: SimulatedWorld) -> str:
    hosts = site.vrm_facts.hosts() if site.vrm_facts is not None else ()
    off = {host.name for host in hosts if host.state is HostState.POWERED_OFF}
    return missing_quorums(site.datacenter, off)


def _limit_s(site: SimulatedWorld) -> float:
    """Return the time limit of one step of the launch."""
    return max(_DONE_WITHIN_S, 2 * launch_boots_s(site.datacenter))


def _wait_for_services(simulation: Simulation) -> str:
    """Wait briefly for the first answers of services; return a warning about silent ones."""
    until_s = simulation.now() + longest_wait_s(simulation.world.datacenter)
    while True:
        with simulation.turn():
            facts = simulation.world.vrm_facts
            if facts is None:
                return ""  # an earlier step has warned of that
            found = facts.part(ServicesService).listed()
        if not found.awaits_answers or simulation.now() >= until_s:
            return silent_services(found)
        simulation.run(_POLL_S)


def _time_limit_text(site: SimulatedWorld, step: LaunchStep, done: int, of: int) -> str:
    return (
        f"launching {site.datacenter.name} timed out after {format_duration(_limit_s(site))}: "
        f"{_UNFINISHED[step].format(done=done, of=of)}"
    )


#: Progress in a step: done, of, and whether the step is over.
_StepProgress = Callable[[SimulatedWorld, VrmInspection], tuple[int, int, bool]]


def _hosts(site: SimulatedWorld, facts: VrmInspection) -> tuple[int, int, bool]:
    if site.resumed:  # the task of the resume waits for its hosts
        on = [host.state for host in facts.hosts() if host.state is not HostState.POWERED_OFF]
        done, wanted = len(on) - on.count(HostState.BOOTING), len(on)
    else:
        done = sum(host.state in _UP for host in facts.hosts())
        wanted = sum(host.start for host in site.datacenter.hosts)
    return done, wanted, done >= wanted


def _vms(site: SimulatedWorld, facts: VrmInspection) -> tuple[int, int, bool]:
    known = facts.snapshot()
    running = int((known.vm_state == VM_STATES[VmState.RUNNING]).sum())
    later = awaiting_hosts(site.datacenter)
    wanted = sum(vm.at_launch and vm.spec.name not in later for vm in site.datacenter.vms)
    if site.resumed:
        wanted = sum(bool(vm.host) for vm in facts.vms())
    is_over = all(task.ended for task in facts.tasks() if task.kind in _STARTING)
    return running, wanted, is_over and not _unprotected(site, facts)


def _unprotected(site: SimulatedWorld, facts: VrmInspection) -> bool:
    """Return whether the VRM has yet to protect groups of its file; it has a minute for that."""
    wanted = {group.name for group in site.datacenter.site_groups}
    if not wanted:
        return False
    ends_s = [task.ended_s for task in facts.tasks() if task.kind in _STARTING]
    protected = {group.name for group in facts.part(SitesService).log.replicated()}
    return not wanted <= protected and site.loop.now_s < max(ends_s, default=0.0) + 60.0


_STEP_PROGRESS: dict[LaunchStep, _StepProgress] = {
    LaunchStep.VRM: lambda *_: (1, 1, True),
    LaunchStep.HOSTS: _hosts,
    LaunchStep.VMS: _vms,
}


def _shortfalls(site: SimulatedWorld, since_s: float) -> Iterator[str]:
    for task in site.vrm_facts.tasks() if site.vrm_facts is not None else ():
        if task.kind in _STARTING and task.reason and task.ended_s >= since_s:
            yield task.reason if site.resumed else f"VMs of {task.entity}: {task.reason}"
