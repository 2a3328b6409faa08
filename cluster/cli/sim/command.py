"""``sim``: simulated runs of a datacenter in virtual time, for one or many seeds."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from cluster.api import values
from cluster.cli.terminal import output
from cluster.cli.terminal.garbage import lasting_imports
from cluster.cli.terminal.options import (
    Balancing,
    Datasets,
    Json,
    PlatformName,
    Policy,
    PowerManagement,
    RayAddress,
    SeedJobs,
    SkipQuiet,
)
from cluster.cli.terminal.seeds import SEEDS_HELP, SEEDS_METAVAR, parse_seeds
from cluster.cli.terminal.short_names import show_hosts_of
from cluster.system import shell
from fusion.errors import InvalidInput
from fusion.units import format_duration

if TYPE_CHECKING:
    from cluster.cli.terminal.automations import Automations
    from cluster.simulated.runs.provenance import Provenance
    from cluster.simulated.runs.run import RunRequest

#: Emulated duration without ``--for``.
DURATION = "10m"


def sim(
    source: Annotated[
        str,
        typer.Argument(metavar="FILE", help="Datacenter file, or name of a packaged scenario."),
    ],
    *,
    duration: Annotated[
        str | None,
        typer.Option(
            "--for", metavar="TIME", help=f"Emulated duration, such as 24h; default: {DURATION}."
        ),
    ] = None,
    seed: Annotated[
        int | None,
        typer.Option(min=0, metavar="N", help="Random seed; default: the seed in the file."),
    ] = None,
    seeds: Annotated[
        str | None,
        typer.Option(
            metavar=SEEDS_METAVAR, help=f"Simulate one run per seed, in parallel; {SEEDS_HELP}"
        ),
    ] = None,
    faults: Annotated[
        str | None,
        typer.Option(
            metavar="random|aimed|none",
            help="random: random faults. aimed: the faults in the file, plus faults timed to hit "
            "migrations and standbys. none: no faults. Default: the faults in the file.",
        ),
    ] = None,
    orders: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="Also perform random operations, such as starts and migrations, at this mean "
            "interval, such as 5s. Default: none.",
        ),
    ] = None,
    orders_for: Annotated[
        str | None,
        typer.Option(
            metavar="MIX",
            help="With --orders: the operations to focus on. images: hibernation, snapshots, "
            "clones, volumes and exports. loads, limits: disk loads and their limits. sharing: "
            "shared volumes. storage: shared volumes and datastores. pairs: fault tolerance. "
            "memory: resizing VMs. hosts: adding and removing hosts. rolls: rolling maintenance. "
            "everything: all kinds, at both sites. Default: a general mix.",
        ),
    ] = None,
    skip_quiet: SkipQuiet = True,
    jobs: SeedJobs = None,
    ray_address: RayAddress = None,
    log: Annotated[bool, typer.Option("--log", help="Print every event in the run.")] = False,
    out: Annotated[
        Path | None,
        typer.Option(
            metavar="DIR",
            help="Record the run in this folder, as a manifest and tables; with --seeds, each run "
            "gets its own subfolder.",
        ),
    ] = None,
    platform: PlatformName = None,
    balancing: Balancing = None,
    power_management: PowerManagement = None,
    policy: Policy = None,
    datasets: Datasets = None,
    json: Json = False,
) -> int:
    """Simulate a datacenter in virtual time, with faults and failovers.

    The simulation runs the same host agents and VRM as a live datacenter, and the same seed always
    gives the same run. If an invariant is violated or a run fails, the command prints how to
    reproduce that run and exits 1.
    """
    with lasting_imports():
        from cluster.cli.sim import many_runs, single_run
        from cluster.cli.terminal.automations import read_automations
        from cluster.cli.terminal.nodes import ray_nodes
        from cluster.simulated.runs.record import new_folder

    many = None if seeds is None else parse_seeds(seeds)
    if many is None and jobs is not None:
        raise InvalidInput(
            "--jobs: requires --seeds A..B, because a single run uses only one process"
        )
    if many is None and ray_address is not None:
        raise InvalidInput(
            "--ray-address: requires --seeds A..B, because a single run uses only one process"
        )
    if many is not None and seed is not None:
        raise InvalidInput("--seed and --seeds can't be used together")
    if many is not None and log:
        raise InvalidInput("--log: only works with a single run; use --seed N instead of --seeds")
    automations = read_automations(balancing, power_management)
    arguments = RunArguments(
        source,
        DURATION if duration is None else duration,
        faults,
        orders,
        orders_for,
        automations,
        policy,
        datasets,
        skip_quiet,
        platform,
    )
    request = arguments.request(seed)
    if out is not None:
        new_folder(out)
    if duration is None:
        output.note(f"simulating {DURATION}; use --for to change the duration")
    if many is not None:
        with ray_nodes(ray_address, jobs) as nodes:
            return many_runs.run_many(
                arguments, request, many, jobs=jobs, nodes=nodes, out=out, json=json
            )
    return single_run.run_one(arguments, request, out=out, log=log, json=json)


@dataclass(frozen=True, slots=True)
class RunArguments:
    """Arguments of the command line that determine a run, besides its seed."""

    source: str
    duration: str
    faults: str | None
    orders: str | None
    orders_for: str | None
    automations: Automations
    policy: str | None
    datasets: Path | None
    skips_quiet: bool = True
    platform: str | None = None

    def request(self, seed: int | None) -> RunRequest:
        """Return the request for a run with ``seed``, or with that of the file."""
        from cluster.files.datacenter import load
        from cluster.simulated.operators.operations import MIXES
        from cluster.simulated.runs.run import RunRequest
        from fusion.chaos.faults.plan import random_plan
        from fusion.networks.card_warnings import port_group_warnings
        from fusion.programs.notes import notes_on_models

        if self.faults not in (None, "random", "aimed", "none"):
            raise InvalidInput(
                f"--faults: unknown value {self.faults!r}; use random, aimed or none, or omit it "
                "to use the faults in the file"
            )
        for_s = _time(self.duration, "--for", "10m or 24h")
        orders_every_s = None if self.orders is None else _time(self.orders, "--orders", "5s")
        if self.orders_for is not None and self.orders is None:
            raise InvalidInput("--orders-for: requires --orders TIME")
        if self.orders_for is not None and self.orders_for not in MIXES:
            raise InvalidInput(
                f"--orders-for: unknown value {self.orders_for!r}; use {' or '.join(MIXES)}"
            )
        replaced = {} if self.platform is None else {"platform": self.platform}
        datacenter = load(
            self.source, datasets=self.datasets, policy=self.policy, replaced=replaced
        )
        show_hosts_of(datacenter)
        for note in (*datacenter.notes, *notes_on_models(datacenter)):
            output.note(note)
        for warning in port_group_warnings(datacenter):
            output.warning(warning)
        datacenter = self.automations.apply_to(datacenter)
        if self.faults in ("random", "none"):
            plan = random_plan() if self.faults == "random" else None
            datacenter = replace(datacenter, faults=plan)
        request = RunRequest(
            datacenter,
            for_s,
            orders_every_s,
            self.orders_for or "",
            self.faults == "aimed",
            skips_quiet=self.skips_quiet,
        )
        if seed is not None:
            request = request.with_seed(seed)
        _warn_of_short_time(request)
        return request

    def origin(self, request: RunRequest) -> Provenance:
        """Return the versions and inputs of ``request``, for a manifest."""
        from cluster.simulated.runs import provenance

        inputs = provenance.inputs_of(self.source, request.datacenter, self.datasets)
        return provenance.current_origin(inputs)

    def replay_command(self, seed: int) -> str:
        """Return the shell command that repeats the run with ``seed``."""
        words = ["fusion", "sim", self.source, "--for", self.duration, "--seed", str(seed)]
        if self.faults is not None:
            words += ["--faults", self.faults]
        if self.orders is not None:
            words += ["--orders", self.orders]
        if self.orders_for is not None:
            words += ["--orders-for", self.orders_for]
        if not self.skips_quiet:
            words += ["--exact"]
        if self.platform is not None:
            words += ["--platform", self.platform]
        words += self.automations.words()
        if self.policy is not None:
            words += ["--policy", self.policy]
        if self.datasets is not None:
            words += ["--datasets", str(self.datasets)]
        return shell.join([*words, "--log"])


def _warn_of_short_time(request: RunRequest) -> None:
    """Warn if the run is too short for faults. Raises ``FusionError`` if none can be drawn."""
    from cluster.simulated.runs.disturbances import schedule_of

    plan = request.datacenter.faults
    schedule_of(request)
    if plan is not None and plan.heal_s >= request.for_s:
        rest = format_duration(plan.heal_s)
        output.warning(
            f"--for: too short for faults, because the last {rest} of a run is reserved for "
            "recovery"
        )


def _time(written: str, option: str, example: str) -> float:
    time_s = values.duration(written, option)
    if time_s <= 0:
        raise InvalidInput(f"{option}: {written} is too short; try {example}, for example")
    return time_s
