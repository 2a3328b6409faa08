"""``host numa``: NUMA nodes of a host, and how far its VMs are from their memory."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import host_resources
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.file_hints import needs_key
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.hosts.numa.rules import format_numbers
from fusion.units import format_mhz, format_percent, format_size

#: Share below which nothing is worth a figure.
_LITTLE = 0.0005


def show_numa(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name of the host.")],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a host's NUMA nodes, and each VM's placement and remote memory accesses.

    Example: fusion host numa cna-01
    """
    found = ask(datacenter, lambda client: host_resources.numa(client, name))
    if json:
        output.document(found)
        return
    nodes, vms = found["nodes"], found["vms"]
    console = output.console()
    if not nodes:
        tables.show_facts(console, {"Host": found["host"], "NUMA nodes": "1"})
        return
    tables.show(console, _node_columns(nodes), "")
    if not found["placement"]:
        advice = needs_key("host_numa: true", "the cluster")
        output.sentence(f"NUMA-aware VM placement is off; {advice}.")
    console.print()
    tables.show(console, _vm_columns(vms), "The host has no VMs.")


def _node_columns(nodes: list[Row]) -> list[Column]:
    return [
        Column("NODE", [str(node["node"]) for node in nodes], right=True),
        Column("CPU", [format_mhz(node["cpu_mhz"]) for node in nodes], right=True),
        Column("DEMAND", [format_mhz(node["cpu_demand_mhz"]) for node in nodes], right=True),
        Column(
            "MEMORY",
            [tables.share(n["memory_used_bytes"], n["memory_bytes"], format_size) for n in nodes],
            right=True,
        ),
        Column("VMS", [str(node["vms"]) for node in nodes], right=True),
    ]


def _vm_columns(vms: list[Row]) -> list[Column]:
    return [
        Column("VM", [vm["name"] for vm in vms]),
        Column("VCPU NODES", [format_numbers(vm["vcpu_nodes"]) for vm in vms], right=True),
        Column("MEMORY NODES", [format_numbers(vm["memory_nodes"]) for vm in vms], right=True),
        Column("REMOTE", [_percent(vm["remote_share"]) for vm in vms], right=True),
        Column("SLOWDOWN", [_percent(vm["slower_share"]) for vm in vms], right=True),
        Column(
            "VIRTUAL NUMA", ["yes" if vm["virtual_nodes"] else "no" for vm in vms], dispensable=1
        ),
    ]


def _percent(share: float) -> str:
    return format_percent(share, 1) if share > _LITTLE else "-"
