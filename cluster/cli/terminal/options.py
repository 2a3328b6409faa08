"""Options shared by many commands, and parsers of their values."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fusion.errors import InvalidInput
from fusion.settings.platforms import platform_named
from fusion.units import (
    parse_percent,
)

Json = Annotated[
    bool,
    typer.Option(
        "--json", help="Print a single JSON document instead of text.", show_default=False
    ),
]
DatacenterName = Annotated[
    str | None,
    typer.Option(
        "--datacenter",
        "-d",
        metavar="NAME",
        help="Name of the datacenter; needed only if several are running.",
    ),
]
NoWait = Annotated[
    bool,
    typer.Option("--no-wait", help="Return immediately, without waiting for the task to finish."),
]
Follow = Annotated[
    bool,
    typer.Option(
        "--follow", "-f", help="Keep printing new entries; with --json, one document per line."
    ),
]
Last = Annotated[
    int,
    typer.Option("--last", min=0, metavar="N", help="Number of past entries to show; 0 shows all."),
]
InCluster = Annotated[
    str,
    typer.Option("--cluster", "-c", metavar="CLUSTER", help="Limit the command to this cluster."),
]
Junit = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Write the verdict to this file as JUnit XML, for CI."),
]
Datasets = Annotated[
    Path | None,
    typer.Option(
        envvar="FUSION_DATASETS",
        metavar="DIR",
        help="Folder with the load traces that the datacenter file refers to.",
    ),
]
Jobs = Annotated[
    int | None,
    typer.Option(min=1, metavar="N", help="Number of parallel processes; default: one per core."),
]
SeedJobs = Annotated[
    int | None,
    typer.Option(
        min=1, metavar="N", help="Number of parallel processes for --seeds; default: one per core."
    ),
]
RayAddress = Annotated[
    str | None,
    typer.Option(
        metavar="HOST:PORT",
        help="Distribute the runs across this Ray cluster's nodes; 'auto' means the cluster "
        "running on this machine. --jobs then applies per node.",
    ),
]
Speed = Annotated[
    float | None,
    typer.Option(
        metavar="N", help="Emulated seconds per real second; default: the speed in the file."
    ),
]

Netns = Annotated[
    bool,
    typer.Option(
        "--netns",
        help="Run each host process in its own network namespace, so that faults take real links "
        "down. Requires Linux and root.",
    ),
]

Policy = Annotated[
    str | None,
    typer.Option(
        metavar="PATH.py:NAME",
        help="Your own placement policy or agent, used for all clusters instead of their "
        "configured policy.",
    ),
]


def _platform(written: str | None) -> str | None:
    try:
        return None if written is None else platform_named(written)
    except InvalidInput as problem:
        raise typer.BadParameter(str(problem)) from None


PlatformName = Annotated[
    str | None,
    typer.Option(
        "--platform",
        metavar="NAME",
        callback=_platform,
        help="Use this platform's timers and failure handling instead of the file's: vsphere, "
        "proxmox, fusioncompute, or none for quick demo timers.",
    ),
]

BALANCING, POWER_MANAGEMENT = "--drs", "--power-management"

Balancing = Annotated[
    str | None,
    typer.Option(
        BALANCING,
        metavar="MODE",
        help="DRS for all clusters: off, manual or automatic; default: as in the file.",
    ),
]
PowerManagement = Annotated[
    str | None,
    typer.Option(
        POWER_MANAGEMENT,
        metavar="MODE",
        help="Power management (DPM) for all clusters: off, manual or automatic; default: as "
        "in the file.",
    ),
]


def percentage(written: str | float) -> float:
    """Return per cent, 0 to 100, from ``40`` or ``40%``. Raises ``BadParameter``."""
    try:
        found = parse_percent(written)
    except InvalidInput as problem:
        raise typer.BadParameter(str(problem)) from None
    if found > 100:
        raise typer.BadParameter(f"{written} is over 100 %")
    return found


SkipQuiet = Annotated[
    bool,
    typer.Option(
        "--skip-quiet/--exact",
        help="Skip periods in which nothing happens (the default), or simulate every second; see "
        "'fusion docs simulation'.",
    ),
]

RuleFiles = Annotated[
    list[Path] | None,
    typer.Option(
        "--rules",
        metavar="FILE",
        readable=False,  # the reader has a better message
        help="Your own Prometheus rule file, evaluated along with the built-in rules. Can be "
        "repeated.",
    ),
]
RunPrograms = Annotated[
    bool,
    typer.Option(
        "--run-programs",
        help="Run the real programs that the file assigns to VMs. They run with your permissions.",
    ),
]


WithForecast = Annotated[
    bool, typer.Option("--verbose", help="Also show what the VRM had predicted.")
]

WithDisks = Annotated[
    bool,
    typer.Option("--with-disks", help="Also copy local volumes, to the disks of the destination."),
]
