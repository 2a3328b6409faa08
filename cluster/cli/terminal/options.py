"""Options shared by many commands, and parsers of their values."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fusion.errors import InvalidInput
from fusion.units import (
    parse_percent,
)

Json = Annotated[
    bool,
    typer.Option("--json", help="Print one JSON document instead of text.", show_default=False),
]
DatacenterName = Annotated[
    str | None,
    typer.Option(
        "--datacenter", "-d", metavar="NAME", help="Datacenter; needed if several are running."
    ),
]
NoWait = Annotated[
    bool, typer.Option("--no-wait", help="Return at once, while the task continues.")
]
InCluster = Annotated[
    str, typer.Option("--cluster", "-c", metavar="NAME", help="Only those in this cluster.")
]
Datasets = Annotated[
    Path | None,
    typer.Option(
        envvar="FUSION_DATASETS",
        metavar="DIR",
        help="Folder of the traces that the datacenter file names.",
    ),
]
Jobs = Annotated[
    int | None, typer.Option(min=1, metavar="N", help="Processes; default: one per core.")
]
SeedJobs = Annotated[
    int | None,
    typer.Option(min=1, metavar="N", help="Processes for --seeds; default: one per core."),
]
RayAddress = Annotated[
    str | None,
    typer.Option(
        metavar="HOST:PORT",
        help="Spread the runs over the nodes of this Ray cluster; 'auto': the one that runs here. "
        "--jobs is then for each node.",
    ),
]
Speed = Annotated[
    float | None,
    typer.Option(metavar="N", help="Emulated seconds per second; default: as in the file."),
]

Netns = Annotated[
    bool,
    typer.Option(
        "--netns",
        help="Give each host process a network namespace of its own, whose link faults take down "
        "(Linux, as root).",
    ),
]

Policy = Annotated[
    str | None,
    typer.Option(
        metavar="PATH.py:NAME",
        help="Policy or agent for all clusters, in place of their own.",
    ),
]

BALANCING, POWER_MANAGEMENT = "--drs", "--power-management"

Balancing = Annotated[
    str | None,
    typer.Option(
        BALANCING,
        metavar="WORD",
        help="Balancing of all clusters: off, manual or automatic; default: as in the file.",
    ),
]
PowerManagement = Annotated[
    str | None,
    typer.Option(
        POWER_MANAGEMENT,
        metavar="WORD",
        help="Power management of all clusters: off, manual or automatic; default: as in the file.",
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
        "--skip-quiet", help="Skip time in which nothing happens; see 'fusion docs quiet-time'."
    ),
]

RunPrograms = Annotated[
    bool,
    typer.Option(
        "--run-programs",
        help="Run the real programs that the file names, with your rights, in their VMs.",
    ),
]
