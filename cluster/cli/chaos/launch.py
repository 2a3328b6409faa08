"""Live experiments, in a datacenter that runs already or in one launched for the experiment."""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import ExitStack, asynccontextmanager, contextmanager, nullcontext
from dataclasses import dataclass
from itertools import count, groupby
from pathlib import Path
from typing import Any

from cluster.api.worlds.launcher_process import LauncherProcess, launcher_arguments
from cluster.api.worlds.silence import find_living
from cluster.api.worlds.site_launcher import SiteLaunchers
from cluster.cli.chaos.by_hand import report_left
from cluster.cli.chaos.live_options import LiveOptions
from cluster.cli.observe import observing
from cluster.cli.terminal import output
from cluster.cli.terminal.time_rows import noting_pauses
from cluster.files import datacenter as datacenter_file
from cluster.live.chaos.injector import LiveInjector
from cluster.live.launch import ray_address
from cluster.live.network.beside import network_beside
from cluster.live.run import experiment_claims as claims
from cluster.live.run import processes
from cluster.live.run.experiment_registry import ExperimentRegistry
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.launch_record import launch_record
from cluster.live.run.machines import machines_of
from cluster.live.run.run_state import SIMULATED, RunState, running
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.run.spare_machine import attach
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from cluster.runtime.policies.files import stored_copy
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.loader import Running
from cluster.tools.chaos.live.clients import choose_clients
from cluster.tools.chaos.live.experiment import carry_out, difference
from cluster.tools.chaos.live.foreign_faults import running_sites
from cluster.tools.chaos.live.separate_hosts import separate_hosts
from cluster.tools.chaos.live.site_checks import check_sites
from cluster.tools.chaos.runner import ExperimentProgress
from fusion.availability.services.client_names import MARK
from fusion.base.time_status import TimeStatus
from fusion.chaos.experiment.evidence import Evidence, Run
from fusion.chaos.faults.kinds import Extent
from fusion.errors import FusionError, Refused
from fusion.hosts.changes import is_packed
from fusion.spec import ClientSpec

#: Interval between two checks whether a launch was interrupted.
POLL_S = 0.2


@dataclass(frozen=True, slots=True)
class _Place:
    """Place of an experiment: the datacenter ``run``, or one to be launched as ``name``.

    ``why`` is the reason why the running datacenter of the experiment's name cannot be used.
    """

    name: str
    run: RunState | None = None
    why: str = ""


def _place_of(loaded: Loaded, options: LiveOptions) -> _Place:
    """Return the running datacenter with the name that ``loaded`` uses, if it is as the experiment
    wants it, or else a name that no datacenter has.
    """
    name = loaded.datacenter.name
    attach(name)
    there = {run.datacenter: run for run in running() if processes.alive(run.launcher)}
    run = there.get(name)
    second = loaded.datacenter.second_site
    if run is None:
        if second is not None and second.datacenter.name in there:
            raise _site_in_use(second.datacenter.name, "is running without its first site")
        return _Place(name)
    run.check_version()
    if run.phase != "up" and claims.claim_of(name):  # it cannot be compared yet
        return _Place(name)
    launched = load_datacenter(Path(run.folder))
    other = difference(loaded, launched)
    is_chosen = "--datacenter" in loaded.options
    speed = options.speed
    if run.world == SIMULATED:
        why = "is simulated"
    elif other:
        why = f"differs from the experiment in its {other}"
    elif not is_chosen and any(is_packed(launched, host) for host in separate_hosts(loaded)):
        why = "runs some fault targets in shared processes"
    elif speed is not None and speed != (present := status_of(clock_of(run)).speed):
        why = f"is running at speed {present:g}"
    elif options.netns and run.cabling is None:
        why = "is running without network namespaces"
    elif options.ray_address and not ray_address.is_same(_ray_of(options), run.ray_address):
        why = "is running on a different Ray cluster"
    else:
        return _Place(name, run)
    if second is not None:  # faults name the sites
        raise _site_in_use(name, why)

    def is_of_others(candidate: str) -> bool:
        # Another experiment with the same file makes this one the second in that datacenter.
        claim = claims.claim_of(candidate)
        return claim.scenario != loaded.experiment.scenario if claim else candidate in there

    candidates = (f"{name}-{k}" for k in count(2))
    return _Place(next(each for each in candidates if not is_of_others(each)), None, why)


@contextmanager
def _claimed_place(loaded: Loaded, options: LiveOptions) -> Iterator[_Place]:
    """Yield the place of ``loaded``, and keep other experiments from both of its sites.

    Raises ``Refused`` if another experiment is there.
    """
    claim = claims.ExperimentClaim(
        loaded.experiment.name, loaded.experiment.scenario, processes.myself("fusion chaos")
    )
    with ExitStack() as claimed:
        with claims.changing_claims():
            place = _place_of(loaded, options)
            sites = running_sites(place.run) if place.run else []
            names = [place.name, *(site.datacenter for site in sites[1:])]
            if place.run is None and loaded.datacenter.second_site is not None:
                names.append(loaded.datacenter.second_site.datacenter.name)
            claims.check_unclaimed(names)
            for site in sites:
                _check_other_machines(site)
            for name in names:
                claims.add_claim(name, claim)
                claimed.callback(claims.remove_claim, name)
        yield place


def _check_other_machines(run: RunState) -> None:
    """Raise ``Refused`` if another machine of ``run`` has reported an experiment."""
    machines = machines_of(Path(run.folder))
    if machines is not None and machines.experiments:
        first = next(iter(machines.experiments.values()))
        raise claims.in_use(run.datacenter, first, "on another machine")


async def _check_sites_unless_disturbed(run: RunState) -> None:
    """Check the sites of ``run``, unless a fault or another experiment explains their state.

    The experiment names either of these itself, which is more helpful.
    """
    has_faults = any(FaultRegistry(Path(site.folder)).faults() for site in running_sites(run))
    claim = claims.claim_of(run.datacenter)
    has_other_experiment = claim is not None and claim.owner.pid != os.getpid()
    if not (has_faults or has_other_experiment):
        await check_sites(run)


def _ray_of(options: LiveOptions) -> str:
    """Return the address of the Ray cluster of a launch; empty if it starts its own."""
    where = ray_address.resolve(options.ray_address)
    return where.address if where else ""


def _site_in_use(name: str, why: str) -> Refused:
    claims.check_unclaimed([name])  # nobody should shut down the datacenter of an experiment
    return Refused(
        f"the running datacenter {name} {why}, and the experiment needs its name for a site; shut "
        "it down with 'fusion down'"
    )


def source_of(name: str) -> Running:
    """Return the file or scenario of the running datacenter ``name``. Raises ``FusionError``."""
    run = find_living(name)
    if run.phase != "up":  # it has no description yet
        claims.check_unclaimed([name])
    if run.world == SIMULATED:
        raise Refused(
            f"--datacenter: {name} is simulated, but a live experiment needs real processes; use "
            "'fusion chaos inject' on it, or remove this option"
        )
    files = launch_record(Path(run.folder)).inputs.source
    source = next(iter(files), name)
    if files and (copy := stored_copy(Path(run.folder), Path(source))).is_file():
        source = str(copy)
    if not (Path(source).is_file() if files else name in datacenter_file.scenarios()):
        raise Refused(
            f"--datacenter: the file that {name} was launched from no longer exists; remove this "
            "option and specify the datacenter file in the experiment"
        )
    return Running(source, load_datacenter(Path(run.folder)))


def check_runs_in(name: str, loaded: Loaded, options: LiveOptions) -> None:
    """Raise ``Refused`` unless ``loaded`` can run in the running datacenter ``name``."""
    place = _place_of(loaded, options)
    if place.run is None or place.name != name:
        claims.check_unclaimed([name])
        why = place.why or "was launched under a different name from the one in its file"
        raise Refused(
            f"--datacenter: {name} {why}; remove this option to launch a second datacenter "
            "alongside it"
        )


def speed_of(loaded: Loaded, options: LiveOptions) -> float:
    """Return the speed of the datacenter in which ``loaded`` would run."""
    if run := _place_of(loaded, options).run:
        return status_of(clock_of(run)).speed
    return options.speed or loaded.datacenter.speed


def check_launch(loaded: Loaded, options: LiveOptions) -> None:
    """Raise ``FusionError`` where ``loaded`` cannot run in its datacenter, be it a running one or
    one still to be launched.
    """
    run, speed = _place_of(loaded, options).run, options.speed
    if run is not None:
        asyncio.run(_check_sites_unless_disturbed(run))
    if speed is not None and run is None:
        datacenter_file.load(
            loaded.experiment.scenario,
            speed=speed,
            datasets=loaded.datasets,
            replaced=loaded.replaced,
        )
    of_several = run.ray_address if run is not None else _ray_of(options)
    kinds = (fault.kind for fault in loaded.experiment.faults)
    of_machines = [kind for kind in kinds if kind.spec.extent is Extent.MACHINE]
    if of_machines and not of_several:
        raise Refused(
            f"{of_machines[0]}: the datacenter has only one Ray node, and its VRM runs there; "
            "specify a multi-node cluster with --ray-address or RAY_ADDRESS"
        )


def carry_out_live(
    loaded: Loaded,
    options: LiveOptions,
    *,
    watcher: Callable[[ExperimentProgress], None],
    show_time: Callable[[TimeStatus], None] = lambda _: None,
    note: Callable[[str], None] = output.note,
    interrupted: Callable[[], bool],
    before_end: Callable[[RunState], None] = lambda _: None,
) -> Evidence:
    """Run ``loaded`` in the live world and return the evidence.

    A running datacenter of its name is used if it is the same, apart from clients, which are added.
    Otherwise one is launched, with the ``options``, and ends with the experiment. ``before_end`` is
    called while it still runs, and ``show_time`` at short intervals of real time.

    Raises ``Refused`` if another experiment is using that datacenter.
    """

    async def session(
        place: _Place, control: Run | None = None, *, only_control: bool = False
    ) -> Evidence:
        is_observed = options.observe and not only_control
        async with (
            _datacenter(loaded, place, options, interrupted=interrupted, note=note) as run,
            observing(run, options.rule_files) if is_observed else nullcontext(),
            _injecting(run) as injector,
        ):
            if place.run is not None:  # the faults of a killed command were healed only now
                await _check_sites_unless_disturbed(run)
            there = load_datacenter(Path(run.folder)).clients
            choice = choose_clients(loaded.datacenter.clients, there, loaded.experiment.name)
            if choice.missing:
                more = "1 client" if len(choice.missing) == 1 else f"{len(choice.missing)} clients"
                note(f"adding {more} for the duration of the experiment")
            registry = ExperimentRegistry(Path(run.folder))
            with registry.running(loaded.experiment.name), noting_pauses(run, show_time):
                evidence = await carry_out(
                    loaded,
                    run,
                    injector,
                    control=control,
                    only_control=only_control,
                    choice=choice,
                    watcher=watcher,
                    interrupted=interrupted,
                )
            if not only_control or _ends_experiment(evidence.control):
                await asyncio.to_thread(before_end, run)
            return evidence

    changes = _changes_in_control(loaded)
    with _claimed_place(loaded, options) as place:
        if place.run is not None or not changes:
            if changes:
                note(f"the faults are injected after the control run, during which {changes}")
            return asyncio.run(session(place))
        note(f"the control run gets its own launch because {changes}")
        first = asyncio.run(session(place, only_control=True))
        if _ends_experiment(first.control):
            return first
        return asyncio.run(session(place, first.control))


def _ends_experiment(control: Run) -> bool:
    """Return whether ``control`` decides the verdict, so that no faults follow."""
    return bool(control.aborted or control.foreign_faults)


def launches_twice(loaded: Loaded, options: LiveOptions) -> bool:
    """Return whether the control of ``loaded`` has a launch of its own."""
    return bool(_changes_in_control(loaded)) and _place_of(loaded, options).run is None


def _changes_in_control(loaded: Loaded) -> str:
    """Say why faults after the control would meet another datacenter than that of the file."""
    if not loaded.experiment.has_faults:
        return ""
    if loaded.experiment.orders:
        return "operations change the datacenter"
    if any(cluster.planned for cluster in loaded.datacenter.clusters):
        return "DRS or power management may move VMs"
    return ""


@asynccontextmanager
async def _datacenter(
    loaded: Loaded,
    place: _Place,
    options: LiveOptions,
    *,
    interrupted: Callable[[], bool],
    note: Callable[[str], None],
) -> AsyncIterator[RunState]:
    """Yield the datacenter in which ``loaded`` runs."""
    name = place.name
    if place.run is not None:
        note(f"using the running datacenter {name}")
        yield place.run
        return
    if place.why:
        note(
            f"the running datacenter {loaded.datacenter.name} {place.why}; leaving it alone and "
            f"launching {name} alongside it"
        )
    source = loaded.experiment.scenario
    arguments = launcher_arguments(
        source,
        speed=options.speed,
        ray_address=options.ray_address,
        datasets=loaded.datasets,
        policy=None,
        observe=False,
        netns=options.netns,
        detach=False,
    )
    replaced = {**loaded.replaced, "clients": client_entries(loaded.datacenter.clients)}
    if place.why:
        replaced |= {"datacenter": name, "first_port": None}
    arguments += ["--replace", json.dumps(replaced)]
    arguments += [f"--separate={host}" for host in separate_hosts(loaded)]
    if loaded.run_programs:
        arguments.append("--run-programs")
    launcher = SiteLaunchers(arguments, detached=False, warn=output.warning)
    try:
        yield await _launched(launcher, interrupted)
    finally:
        note(f"shutting down {name} ...")
        await launcher.shut_down()


def client_entries(clients: Sequence[ClientSpec]) -> list[dict[str, Any]]:
    """Return ``clients`` as entries of a datacenter file. Services bring their own."""

    def entry(client: ClientSpec) -> dict[str, Any]:
        return {
            "name": client.name.removesuffix(f"-{client.vm}"),
            "every": f"{client.every_s!r}s",
            "time_limit": f"{client.time_limit_s!r}s",
            "size": client.size_bytes,
            "durability": client.durability.value,
            "volume": client.volume or 0,
            "port": client.port,
            "overwrites": client.overwrites,
        }

    of_vms = [each for each in clients if MARK not in each.name and not each.members]
    return [
        *({**shared, "vms": [each.vm for each in ours]} for shared, ours in groupby(of_vms, entry)),
        *({**entry(one), "volume": 0, "guest_cluster": one.vm} for one in clients if one.members),
    ]


async def _launched(launcher: LauncherProcess, interrupted: Callable[[], bool]) -> RunState:
    """Show the launch until it is up. Raises ``KeyboardInterrupt`` where it was interrupted."""
    from cluster.cli.launch.launch_display import LaunchDisplay

    with LaunchDisplay(output.error_console()) as display:

        async def follow() -> None:
            async for progress in launcher.progress():
                display.update(progress)

        following = asyncio.ensure_future(follow())
        while not following.done():
            await asyncio.wait({following}, timeout=POLL_S)
            if interrupted():
                following.cancel()
                raise KeyboardInterrupt
        await following
    run = launcher.run()
    if run is None:
        raise FusionError("the launcher reports that it is up, but the run record is missing")
    return run


@asynccontextmanager
async def _injecting(run: RunState) -> AsyncIterator[LiveInjector]:
    """Yield an injector of ``run``, after healing the faults that killed commands left there."""
    network = network_beside(run)
    try:
        injector = LiveInjector(run, network)
        report_left(await injector.heal_left())
        yield injector
    finally:
        await network.close()
