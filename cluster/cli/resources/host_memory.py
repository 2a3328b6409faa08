"""``host memory``: frames of a host by use, memory taken from its VMs, and the cost of that."""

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
from fusion.units import format_percent, format_size

#: Names of the mechanisms in a table of facts, by their names in messages.
_TITLES = {
    "sharing": "Shared zero pages",
    "ballooning": "Ballooned",
    "swapping": "Swapped out",
}

#: Share of its time below which the loss of a guest is not worth a reason.
_LITTLE = 0.001


def show_memory(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name of the host.")],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a host's memory: usage, sharing, ballooning, swapping and VM slowdown.

    Example: fusion host memory cna-01
    """
    found = ask(datacenter, lambda client: host_resources.memory(client, name))
    if json:
        output.document(found)
        return
    console = output.console()
    tables.show_facts(console, _facts(found))
    console.print()
    tables.show(console, _columns(found["vms"]), "The host has no VMs.")


def _facts(found: Row) -> dict[str, str]:
    has = sum(vm["memory_bytes"] for vm in found["vms"])
    counts_used = found["counted_bytes"] < has
    of_vms = format_size(has)
    if counts_used:
        of_vms += f" ({format_size(found['counted_bytes'])} in use)"
    facts = {
        "Host": found["host"],
        "Memory in use": tables.share(found["used_bytes"], found["memory_bytes"], format_size),
        "VM memory": f"{of_vms}; limit {format_size(found['promised_bytes'])}",
    }
    if found["cloned_bytes"]:
        facts["Shared by clones"] = format_size(found["cloned_bytes"])
    if found["expected_bytes"]:
        facts["Reserved for incoming VMs"] = format_size(found["expected_bytes"])
    if not found["mechanisms"]:
        off = f"off; {needs_key('memory_overcommit: true', 'the cluster')}"
        return {**facts, "Overcommitment": "based on used memory" if counts_used else off}
    for each in found["mechanisms"]:
        at_s = each["since_s"] if each["active"] else None
        since = "" if at_s is None else f", since {tables.clock(at_s)} after launch"
        taken = format_size(each["reclaimed_bytes"]) if each["reclaimed_bytes"] else "nothing"
        facts[_TITLES.get(each["name"], each["name"])] = taken + since
    return facts


def _columns(vms: list[Row]) -> list[Column]:
    def sizes(key: str) -> list[str]:
        return [format_size(vm[key]) if vm[key] else "-" for vm in vms]

    return [
        Column("VM", [vm["name"] for vm in vms]),
        Column("MEMORY", sizes("memory_bytes"), right=True),
        Column("IN RAM", sizes("frames_bytes"), right=True),
        Column("NEEDS", sizes("needed_bytes"), right=True, dispensable=4),
        Column("ZERO", sizes("shared_bytes"), right=True, dispensable=5),
        Column("BALLOON", sizes("ballooned_bytes"), right=True, dispensable=3),
        Column("SWAPPED", sizes("swapped_bytes"), right=True, dispensable=2),
        Column("SLOWDOWN", [_percent(vm["slower_share"]) for vm in vms], right=True),
        Column("REASON", [_reason(vm) for vm in vms]),
    ]


def _percent(share: float) -> str:
    return format_percent(share, 1) if share > _LITTLE else "-"


def _reason(vm: Row) -> str:
    """Return why a VM is slower than with all of its memory."""
    if vm["slower_share"] <= _LITTLE:
        return ""
    if vm["swap_reads_s"] > 0 and vm["waiting_share"] > vm["slower_share"] / 2:
        return f"swapping in {vm['swap_reads_s']:.0f} pages per second"
    return "ballooning has shrunk its caches"
