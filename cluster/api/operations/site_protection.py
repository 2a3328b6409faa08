"""Protection of a group of VMs by copies at the other site."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase

from cluster.api import values
from cluster.api.connection import SiteDirectory
from cluster.api.operations.arguments import Texts, words
from cluster.api.operations.rows import Row
from cluster.api.operations.sites import NO_PAIR, Sites, ask_sites, site_status, sites_call
from cluster.rpc.site_groups import group_row
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.policy.site_groups import check_interval

POLL_S = 0.2


async def protect(
    directory: SiteDirectory,
    site: str | None,
    group: str,
    vms: Texts,
    *,
    every: values.Duration = "15m",
    order: Texts = (),
    port_groups: Texts | Mapping[str, str] = (),
) -> str:
    """Have a group copied from ``site``, by default that of its VMs, and return that site."""
    request = pb.ProtectGroupRequest(
        group=group,
        vms=words(vms, "--vms"),
        interval_s=values.duration(every, "--every"),
        order=words(order, "--order"),
        port_groups=list(_port_groups(port_groups)),
    )
    if not request.vms:
        raise InvalidInput("--vms: specify VM names or patterns such as 'web-*'")
    check_interval(request.interval_s)
    site = site or await _site_of_vms(directory, request)
    await sites_call(directory, site, "ProtectGroup", request)
    return site


async def first_copy(directory: SiteDirectory, site: str, name: str, *, wait: bool) -> Row:
    """Return a group once all its VMs have a copy. Raises ``FusionError`` if an attempt fails."""
    while True:
        (at,) = Sites([await site_status(directory, site)], {}).group(name)
        if not wait or (at.group.age_s >= 0 and not at.group.uncopied):
            return group_row([at])
        if at.group.reason:
            raise FusionError(
                typed_reason(
                    f"the first copy of group {name} failed: {at.group.reason}; it will be "
                    f"retried until you run 'fusion site unprotect {name}'",
                    at.group.lacks_room,
                )
            )
        await directory.clock.sleep(POLL_S)


def _port_groups(given: Texts | Mapping[str, str]) -> Iterator[pb.PortGroupPair]:
    if isinstance(given, Mapping):
        place = "--port-group"
        given = [f"{values.text(a, place)}={values.text(b, place)}" for a, b in given.items()]
    for each in words(given, "--port-group"):
        here, _, there = each.partition("=")
        if not (here and there):
            raise InvalidInput(
                f"--port-group: {each!r} is not a pair of names; expected HERE=THERE"
            )
        yield pb.PortGroupPair(here=here, there=there)


async def _site_of_vms(directory: SiteDirectory, request: pb.ProtectGroupRequest) -> str:
    """Return the site that serves the group, or else the only one that has such VMs."""
    found = await ask_sites(directory)
    paired = [site.site for site in found.paired]
    if not paired:
        raise Refused(f"{NO_PAIR}; {found.silence}" if found.silent else NO_PAIR)
    if any(places[0].group.name == request.group for places in found.groups()):
        return found.group(request.group)[0].name
    matches = {site: await _matches(directory, found, site, request.vms) for site in paired}
    most = max(matches.values())
    best = [site for site, count in matches.items() if count == most]
    if len(best) > 1 and most[0]:
        raise Refused(f"{' and '.join(best)} have matching VMs; choose one with --datacenter NAME")
    return best[0]


async def _matches(
    directory: SiteDirectory, found: Sites, site: str, patterns: Sequence[str]
) -> tuple[int, bool]:
    """Return how many ``patterns`` match VMs of a site, and whether that has any VM.

    Copies of the VMs of the other site do not count.
    """
    async with directory.connect(site) as connection:
        names = {vm.spec.name for vm in await connection.vms()}
    for at in (at for places in found.groups() for at in places):
        if at.name == site and not at.serves:
            names -= set(at.group.vms)
    return sum(any(fnmatchcase(name, each) for name in names) for each in patterns), bool(names)
