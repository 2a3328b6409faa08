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
        help="Emulated duration, such as 24h or 7d; default: the length of the measured "
        "loads, but at least a day.",
    ),
]
Policies = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME",
        help=f"{', '.join(POLICIES)}, or PATH.py:NAME; specify several to compare them. Default: "
        f"{USUAL}, which uses the clusters' own settings.",
    ),
]
Vary = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME=A..B",
        help="Range of values to compare for a policy parameter, such as threshold=0.6..0.9.",
    ),
]
Rules = Annotated[
    str | None,
    typer.Option(
        metavar="cloudsim", help="Follow another simulator's rules to reproduce its results."
    ),
]
PowerManagement = Annotated[
    str | None,
    typer.Option(
        metavar="on|off",
        help="Allow or prevent powering off hosts under all policies, to compare their energy "
        "use. Default: allowed for consolidation policies, and in clusters with power_management.",
    ),
]
Repeats = Annotated[
    int | None,
    typer.Option(
        min=0,
        max=MOST_REPEATS,
        metavar="N",
        help=f"Number of runs with similar VMs, for confidence intervals; default: {REPEATS} "
        "for comparisons.",
    ),
]

# Energy

Pue = Annotated[
    float | None,
    typer.Option(
        min=1,
        max=10,
        metavar="N",
        help="Power usage effectiveness (PUE): total facility energy divided by host energy; "
        "default: the value in the file, or 1.",
    ),
]
Tariffs = Annotated[
    list[Path] | None,
    typer.Option(
        metavar="FILE",
        help="Table of energy prices or carbon intensities over time, such as an export from "
        "ENTSO-E or Electricity Maps; can be repeated.",
    ),
]

# Questions of planners

Losses = Annotated[
    list[str] | None,
    typer.Option(
        metavar="KIND:NAME",
        help="Check whether the VMs still fit after losing a host, rack, cluster, array or "
        "datastore (N+1). host:any tests each host in turn; host:any+rack:r1 loses both at the "
        "same time.",
    ),
]
MustFit = Annotated[
    bool,
    typer.Option(
        "--must-fit",
        help="With --lose or --into: exit 1 if VMs don't fit, or can't run without the lost disks "
        "or quorum; useful in CI.",
    ),
]
Questions = Annotated[
    list[str] | None,
    typer.Option(
        metavar="QUESTION",
        help="fewest-hosts: how many hosts do I need? headroom: how many more VMs fit? oversized: "
        "which VMs are too large (right-sizing)? full-when: how many months until the clusters "
        "are full?",
    ),
]
Limits = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME=N",
        help="Usage limit to stay within, even after losing a host: memory=80%, processors=80%, "
        "storage=80%, vcpus-per-core=4.",
    ),
]
ToleratedHosts = Annotated[
    int | None,
    typer.Option(
        metavar="N",
        help="Number of host failures that each cluster must tolerate with all VMs still "
        "fitting; 1 means N+1.",
    ),
]
Grow = Annotated[
    str | None,
    typer.Option(
        metavar="N%/month",
        help="Growth in the number of VMs, such as 3%/month, for --question full-when.",
    ),
]
Buy = Annotated[
    str | None,
    typer.Option(
        metavar="HARDWARE",
        help="Hardware of new hosts, such as '{sockets: 2, cores: 32, mhz: 2600, memory: "
        "1TiB}'. They replace the current hosts; with a count, they are added to them.",
    ),
]

# A move to another platform

Into = Annotated[
    list[str] | None,
    typer.Option(
        metavar="FILE",
        help="Check whether all VMs fit on the platform in this datacenter file.",
    ),
]
ClusterMap = Annotated[
    list[str] | None,
    typer.Option(
        "--map",
        metavar="OLD=NEW",
        help="With --into: map a current cluster to a target cluster; default: the cluster "
        "with the same name, or the only one.",
    ),
]
Waves = Annotated[
    str | None,
    typer.Option(
        metavar="N|TABLE",
        help="With --into: the number of migration waves, or a table with VM and wave columns.",
    ),
]

# Results

Report = Annotated[
    Path | None,
    typer.Option(
        metavar="DIR", help="Write an HTML report with charts, plus CSV tables, to this folder."
    ),
]

#: Accepted only to name the command that has it.
Faults = Annotated[str | None, typer.Option(hidden=True)]
