"""Options of ``study`` with their help texts, by topic."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from cluster.cli.study.arguments import MOST_REPEATS, REPEATS
from fusion.studies.decisions.catalogue import POLICIES, USUAL

# The run and its policies

Source = Annotated[
    str,
    typer.Argument(metavar="FILE", help="Datacenter file, or name of a packaged scenario."),
]
Duration = Annotated[
    str | None,
    typer.Option(
        "--for",
        metavar="TIME",
        help="Emulated duration, such as 24h or 7d; default: the length of the measured loads, and "
        "at least a day.",
    ),
]
Policies = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME",
        help=f"{', '.join(POLICIES)}, or PATH.py:NAME; several are compared. Default: "
        f"{USUAL}, the settings of the clusters.",
    ),
]
Vary = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME=A..B",
        help="Values of a parameter of the policies, such as threshold=0.6..0.9; each is compared.",
    ),
]
Rules = Annotated[
    str | None,
    typer.Option(metavar="cloudsim", help="Rules of another simulator, to repeat its results."),
]
PowerManagement = Annotated[
    str | None,
    typer.Option(
        metavar="on|off",
        help="Whether all policies may switch hosts off, to compare energy; default: "
        "consolidation policies, and others where the clusters have power_management.",
    ),
]
Repeats = Annotated[
    int | None,
    typer.Option(
        min=0,
        max=MOST_REPEATS,
        metavar="N",
        help="Runs with other VMs like these, for confidence intervals; default: "
        f"{REPEATS} for comparisons.",
    ),
]

# Energy

Pue = Annotated[
    float | None,
    typer.Option(
        min=1,
        max=10,
        metavar="N",
        help="Energy of the building per energy of its hosts; default: as in the file, or 1.",
    ),
]
Tariffs = Annotated[
    list[Path] | None,
    typer.Option(
        metavar="FILE",
        help="Table with prices or carbon intensities of energy by time, such as exports of "
        "ENTSO-E and Electricity Maps; repeatable.",
    ),
]

# Questions of planners

Losses = Annotated[
    list[str] | None,
    typer.Option(
        metavar="KIND:NAME",
        help="What no longer fits without a host, rack, cluster, array or datastore; host:any "
        "is each of them, and host:any+rack:r1 both at once.",
    ),
]
Questions = Annotated[
    list[str] | None,
    typer.Option(
        metavar="fewest-hosts|headroom|oversized|full-when",
        help="How few hosts are enough; how many more VMs fit; which VMs are too large; in "
        "how many months clusters are full.",
    ),
]
Limits = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME=N",
        help="Limit that questions observe, also after the loss of a host: memory=80%, "
        "processors=80%, storage=80%, vcpus-per-core=4.",
    ),
]
ToleratedHosts = Annotated[
    int | None,
    typer.Option(metavar="N", help="Hosts of each cluster that may fail while all VMs still fit."),
]
Grow = Annotated[
    str | None,
    typer.Option(metavar="N%/month", help="Growth of the number of VMs, for --question full-when."),
]
Buy = Annotated[
    str | None,
    typer.Option(
        metavar="HOST",
        help="Kind of new hosts: '{sockets: 2, cores: 32, mhz: 2600, memory: 1TiB}'. They "
        "replace the present ones, or join them if there is a count.",
    ),
]

# A move to another platform

Into = Annotated[
    str | None,
    typer.Option(
        metavar="FILE",
        help="Datacenter file of another platform: does everything fit there?",
    ),
]
ClusterMap = Annotated[
    list[str] | None,
    typer.Option(
        "--map",
        metavar="OLD=NEW",
        help="Cluster there for one of the present clusters; default: that of the same name, "
        "or the only one.",
    ),
]
Waves = Annotated[
    str | None,
    typer.Option(
        metavar="N|TABLE",
        help="Steps of the move: their number, or a table with the columns VM and wave.",
    ),
]

# Results

Report = Annotated[
    Path | None,
    typer.Option(metavar="DIR", help="Folder for a page with charts, and tables as CSV."),
]

#: Accepted only to name the command that has it.
Faults = Annotated[str | None, typer.Option(hidden=True)]
