"""``site``: two datacenters, and the groups of VMs that are copied between them."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from fnmatch import fnmatchcase
from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.values import duration
from cluster.api.worlds.remote import connect
from cluster.api.worlds.remote_sites import Sites, pair_sites, site_status, sites_call
from cluster.cli.resources import site_recovery
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.site_rows import (
    group_columns,
    group_remarks,
    pair_lines,
    site_row,
)
from cluster.live.network.addresses import is_loopback
from cluster.live.run.run_state import find
from cluster.live.run.site_record import update_site_record
from cluster.rpc.site_groups import GroupAt, group_row
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.policy.site_groups import check_interval
from fusion.units import format_count, format_duration, format_size, parse_rate

POLL_S = 0.2

_ADDRESS = re.compile(r"[\w.-]+:(\d{1,5})")
_NO_PAIR = "no datacenter has another site; pair two with 'fusion site pair'"

sites = typer.Typer(
    help="Two datacenters: copies of groups of VMs, and their recovery.", no_args_is_help=True
)


@sites.command("pair")
def pair(
    first: Annotated[str, typer.Argument(metavar="SITE", help="A running datacenter.")],
    second: Annotated[str, typer.Argument(metavar="OTHER", help="Another one.")],
    address: Annotated[
        str,
        typer.Option(
            metavar="HOST:PORT",
            help="Address of the VRM of OTHER, if that was launched elsewhere; pair it there, too.",
        ),
    ] = "",
    bandwidth: Annotated[
        str, typer.Option(metavar="RATE", help="Bandwidth of the line between both.")
    ] = "1Gbit/s",
    json: Json = False,
) -> None:
    """Make two running datacenters each other's site."""
    if first == second:
        raise InvalidInput(f"{first} cannot be its own other site; name two datacenters")
    bandwidth_bps = _bandwidth(bandwidth)
    if address:
        _check_address(address, first)
        request = pb.PairSiteRequest(site=second, address=address, bandwidth_bps=bandwidth_bps)
        asyncio.run(sites_call(first, "PairSite", request))
    else:
        asyncio.run(pair_sites(find(first), find(second), bandwidth_bps))
    status = asyncio.run(site_status(first, ask=True))
    if json:
        output.document(site_row(status))
    else:
        print(f"{first} and {second} are paired")
    if not status.answers:
        hint = f"; it has to be paired with {first}, too" if address else ""
        output.warning(f"{second} does not answer {first} yet{hint}")


def _bandwidth(text: str) -> float:
    try:
        found = parse_rate(text)
    except InvalidInput as mistake:
        raise InvalidInput(f"--bandwidth: {mistake}") from None
    if found <= 0:
        raise InvalidInput("--bandwidth: nothing can be copied without any")
    return found


def _check_address(address: str, datacenter: str) -> None:
    found = _ADDRESS.fullmatch(address)
    if found is None or not 0 < int(found[1]) < 1 << 16:
        raise InvalidInput(f"--address: {address!r} is no address; write HOST:PORT")
    if not is_loopback(address) and all(map(is_loopback, find(datacenter).addresses.values())):
        raise Refused(
            f"--address: {address} needs mutual TLS, which only datacenters on several machines "
            "have; lead a tunnel there, and give its port on 127.0.0.1"
        )


@sites.command("unpair")
def unpair(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Separate two sites that have no groups."""
    names = asyncio.run(_unpair(datacenter))
    if json:
        output.document({"unpaired": names})
    else:
        print(f"{' and '.join(names)}: no other site from now on")


async def _unpair(datacenter: str | None) -> list[str]:
    paired = (await Sites.ask(datacenter)).paired
    if not paired:
        raise Refused(_NO_PAIR)
    chosen = next((site for site in paired if site.site == datacenter), paired[0])
    ours = [site for site in paired if {site.site, site.other} == {chosen.site, chosen.other}]
    if datacenter is None and len(ours) < len(paired):
        raise Refused("there are several pairs of sites; choose one with --datacenter NAME")
    # A site with groups refuses, before the other one has changed anything.
    for site in sorted(ours, key=lambda site: not site.groups):
        await sites_call(site.site, "UnpairSite", pb.UnpairSiteRequest())
        update_site_record(find(site.site).folder, other="", second=False)
    return [site.site for site in ours]


@sites.command("protect")
def protect(
    *,
    group: Annotated[str, typer.Option(metavar="NAME", help="Name of the group.")],
    vms: Annotated[
        str, typer.Option(metavar="NAMES", help="Names or patterns of its VMs: 'web-*,db-*'.")
    ],
    every: Annotated[
        str, typer.Option(metavar="TIME", help="Greatest age of the last complete copy.")
    ] = "15m",
    order: Annotated[
        str,
        typer.Option(
            metavar="NAMES",
            help="Order in which the VMs start at the other site: 'db-*,web-*'; those that it does "
            "not name are the last.",
        ),
    ] = "",
    port_group: Annotated[
        list[str] | None,
        typer.Option(
            metavar="HERE=THERE",
            help="Port group of the other site for one of this site; repeatable. Default: that of "
            "the same name.",
        ),
    ] = None,
    no_wait: Annotated[
        bool, typer.Option("--no-wait", help="Return at once, while the first copy is sent.")
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Copy a group of VMs to the other site at an interval; repeat it to change the group."""
    request = pb.ProtectGroupRequest(
        group=group,
        vms=_names(vms),
        interval_s=duration(every, "--every"),
        order=_names(order),
        port_groups=_port_groups(port_group or ()),
    )
    if not request.vms:
        raise InvalidInput("--vms: name the VMs, or give patterns such as 'web-*'")
    check_interval(request.interval_s)
    row = asyncio.run(_protect(datacenter, request, wait=not no_wait))
    if json:
        output.document(row)
        return
    print(
        f"{row['name']}: {format_count(len(row['vms']), 'VM')} ({format_size(row['size_bytes'])}) "
        f"copied from {row['served_by']} to {row['copied_to']} every "
        f"{format_duration(row['interval_s'])}"
    )


def _names(text: str) -> list[str]:
    return [name for name in map(str.strip, text.split(",")) if name]


def _port_groups(given: Sequence[str]) -> Iterator[pb.PortGroupPair]:
    for each in _names(",".join(given)):
        here, _, there = each.partition("=")
        if not (here and there):
            raise InvalidInput(f"--port-group: {each!r} is no pair of names; write HERE=THERE")
        yield pb.PortGroupPair(here=here, there=there)


async def _protect(datacenter: str | None, request: pb.ProtectGroupRequest, *, wait: bool) -> Row:
    site = datacenter or await _site_of_vms(request)
    await sites_call(site, "ProtectGroup", request)
    console = output.error_console()
    shown = console.status("sending the first copy ...") if output.watched(console) else None
    with shown or nullcontext():
        try:
            return group_row([await _first_copy(site, request.group, wait=wait)])
        except asyncio.CancelledError:
            output.note("the group is protected, and its copy continues; see 'fusion site status'")
            raise


async def _first_copy(site: str, name: str, *, wait: bool) -> GroupAt:
    """Return a group once all its VMs have a copy. Raises ``FusionError`` if an attempt fails."""
    while True:
        (at,) = Sites([await site_status(site)], {}).group(name)
        if not wait or (at.group.age_s >= 0 and not at.group.uncopied):
            return at
        if at.group.reason:
            raise FusionError(
                f"the first copy of group {name} failed: {at.group.reason}; it is tried again "
                f"until 'fusion site unprotect {name}'"
            )
        await asyncio.sleep(POLL_S)


async def _site_of_vms(request: pb.ProtectGroupRequest) -> str:
    """Return the site that serves the group, or else the only one that has such VMs."""
    found = await Sites.ask(None)
    paired = [site.site for site in found.paired]
    if not paired:
        raise Refused(f"{_NO_PAIR}; {found.silence}" if found.silent else _NO_PAIR)
    if any(places[0].group.name == request.group for places in found.groups()):
        return found.group(request.group)[0].name
    matches = {site: await _matches(found, site, request.vms) for site in paired}
    most = max(matches.values())
    best = [site for site, count in matches.items() if count == most]
    if len(best) > 1 and most[0]:
        raise Refused(f"{' and '.join(best)} have such VMs; choose one with --datacenter NAME")
    return best[0]


async def _matches(found: Sites, site: str, patterns: Sequence[str]) -> tuple[int, bool]:
    """Return how many ``patterns`` match VMs of a site, and whether that has any VM.

    Copies of the VMs of the other site do not count.
    """
    async with connect(site) as client:
        names = {vm.spec.name for vm in await client.vms()}
    for at in (at for places in found.groups() for at in places):
        if at.name == site and not at.serves:
            names -= set(at.group.vms)
    return sum(any(fnmatchcase(name, each) for name in names) for each in patterns), bool(names)


@sites.command("status")
def status(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the groups: their site and size, the age of the last complete copy, and the next one."""
    found = asyncio.run(Sites.ask(datacenter, of_each_other=True))
    rows = [group_row(places) for places in found.groups()]
    if json:
        output.document({"sites": [site_row(site) for site in found.paired], "groups": rows})
        return
    console = output.console()
    if not found.paired:
        console.print("There is no other site; pair two with 'fusion site pair'.", style="dim")
        if found.silent:
            output.warning(found.silence)
        return
    for line in pair_lines(found):
        console.print(line, markup=False, soft_wrap=True)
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
