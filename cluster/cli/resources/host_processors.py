"""``host cpu``: VMs of a host, and how fast they run on its processors."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import host_resources
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.units import format_duration, format_mhz, format_percent


def show_processors(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name of the host.")],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show CPU contention on a host: each VM's demand, usage and speed, slowest first.

    Example: fusion host cpu cna-01
    """
    found = ask(datacenter, lambda client: host_resources.processors(client, name))
    if json:
        output.document(found)
        return
    console = output.console()
    tables.show(console, _columns(found["vms"]), "The host has no VMs.")
    if found["dom0_cores"]:
        console.print(
            f"Dom0 needs {found['dom0_demand_cores']:.2f} of its {found['dom0_cores']:g} cores "
            "for networking, disk I/O and migrations."
        )


def _columns(vms: list[Row]) -> list[Column]:
    return [
        Column("VM", [vm["name"] for vm in vms]),
        Column("DEMAND", [format_mhz(vm["demand_mhz"]) for vm in vms], right=True),
        Column("USED", [format_mhz(vm["used_mhz"]) for vm in vms], right=True),
        Column("SPEED", [format_percent(vm["speed"]) for vm in vms], right=True),
        Column("CORE SPEED", [format_percent(vm["core_speed"]) for vm in vms], right=True),
        Column("MEMORY STALLS", [format_percent(vm["memory_share"]) for vm in vms], right=True),
        Column("WAKE DELAY", [_wake(vm["wake_s"]) for vm in vms], right=True),
        Column("CLASS", [vm["scheduling"] for vm in vms], dispensable=1),
    ]


def _wake(duration_s: float) -> str:
    return format_duration(round(duration_s, 4)) if duration_s >= 0.00005 else "-"
