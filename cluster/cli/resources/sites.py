"""``site``: two datacenters, and the groups of VMs that are copied between them."""

from __future__ import annotations

import asyncio
from contextlib import nullcontext
from typing import Annotated

import typer

from cluster.api.operations import site_protection
from cluster.api.operations import sites as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import connect
from cluster.api.worlds.remote_sites import RunningSites
from cluster.cli.resources import site_recovery
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import wait_for_sites
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.site_rows import (
    group_columns,
    group_remarks,
    pair_lines,
)
from fusion.units import format_count, format_duration, format_size

sites = typer.Typer(
    help="Disaster recovery: replicate VMs to a second site, and fail over.", no_args_is_help=True
)


@sites.command("pair")
def pair(
    first: Annotated[str, typer.Argument(metavar="SITE", help="Name of a running datacenter.")],
    second: Annotated[
        str, typer.Argument(metavar="OTHER", help="Name of the other running datacenter.")
    ],
    address: Annotated[
        str,
        typer.Option(
            metavar="HOST:PORT",
            help="Address of OTHER's VRM, if OTHER was launched on another machine. You must also "
            "run the pairing on that machine.",
        ),
    ] = "",
    bandwidth: Annotated[
        str, typer.Option(metavar="RATE", help="Site link bandwidth.")
    ] = "1Gbit/s",
    json: Json = False,
) -> None:
    """Pair two running datacenters as sites for disaster recovery."""
    row = asyncio.run(
        operations.pair(
            RunningSites(connect, first), first, second, address=address, bandwidth=bandwidth
        )
    )
    if json:
        output.document(row)
    else:
        output.sentence(f"{first} and {second} are paired")
    if not row["other_answers"]:
        hint = f"; you also need to pair it with {first} on its own machine" if address else ""
        output.warning(f"{second} is not responding to {first} yet{hint}")


@sites.command("unpair")
def unpair(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Unpair two sites that have no site groups."""
    names = asyncio.run(operations.unpair(RunningSites(connect, datacenter), datacenter))
    if json:
        output.document({"unpaired": names})
    else:
        output.sentence(f"{' and '.join(names)}: no longer paired")


@sites.command("protect")
def protect(
    *,
    group: Annotated[str, typer.Option(metavar="NAME", help="Name of the site group.")],
    vms: Annotated[
        str,
        typer.Option(
            metavar="NAMES", help="VMs in the group, as names or patterns, such as 'web-*,db-*'."
        ),
    ],
    every: Annotated[
        str,
        typer.Option(
            metavar="TIME",
            help="Recovery point objective (RPO): maximum age of the last complete copy.",
        ),
    ] = "15m",
    order: Annotated[
        str,
        typer.Option(
            metavar="NAMES",
            help="Boot order at the other site, such as 'db-*,web-*'. Unlisted VMs start last.",
        ),
    ] = "",
    port_group: Annotated[
        list[str] | None,
        typer.Option(
            metavar="HERE=THERE",
            help="Map a port group at this site to one at the other site; can be repeated. "
            "Default: the port group with the same name.",
        ),
    ] = None,
    no_wait: Annotated[
        bool,
        typer.Option("--no-wait", help="Return immediately, without waiting for the first copy."),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Replicate a group of VMs to the other site; run it again to change the group."""

    async def first_copy() -> Row:
        directory = RunningSites(connect, datacenter)
        site = await site_protection.protect(
            directory,
            datacenter,
            group,
            vms,
            every=every,
            order=order,
            port_groups=port_group or (),
        )
        console = output.error_console()
        shown = console.status("sending the first copy ...") if output.watched(console) else None
        with shown or nullcontext():
            try:
                return await site_protection.first_copy(directory, site, group, wait=not no_wait)
            except asyncio.CancelledError:
                output.note(
                    "the group is protected, and replication continues in the background; see "
                    "'fusion site status'"
                )
                raise

    row = wait_for_sites(datacenter, first_copy())
    if json:
        output.document(row)
        return
    output.sentence(
        f"{row['name']}: {format_count(len(row['vms']), 'VM')} ({format_size(row['size_bytes'])}) "
        f"copied from {row['served_by']} to {row['copied_to']} every "
        f"{format_duration(row['interval_s'])}"
    )


@sites.command("status")
def status(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show each site group's site, size, and last and next copy."""
    found = asyncio.run(operations.ask_sites(RunningSites(connect, datacenter), of_each_other=True))
    document = operations.sites_row(found)
    rows = document["groups"]
    if json:
        output.document(document)
        return
    console = output.console()
    if not found.paired:
        console.print("No sites are paired; use 'fusion site pair' to pair two.", style="dim")
        if found.silent:
            output.warning(found.silence)
        return
    for line in pair_lines(found):
        console.print(line, markup=False)
    console.print()
    empty = "There are no groups; add one with 'fusion site protect'."
    tables.show(console, group_columns(rows), empty)
    for remark in (remark for row in rows for remark in group_remarks(row, found)):
        output.warning(remark)


sites.command("test")(site_recovery.try_recovery)
sites.command("fail-over")(site_recovery.fail_over)
sites.command("fail-back")(site_recovery.fail_back)
sites.command("discard")(site_recovery.discard)
sites.command("unprotect")(site_recovery.unprotect)
