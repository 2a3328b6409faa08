"""State and pairing of the two sites of disaster recovery.

Operators need these operations most when one site is lost. So each site is asked separately, and
the answer of one is enough.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api import values
from cluster.api.connection import SiteDirectory
from cluster.api.errors import Unreachable
from cluster.api.operations.arguments import any_text
from cluster.api.operations.rows import Row
from cluster.rpc.site_groups import GroupAt, group_row, groups_of
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from fusion.base.names import suggestion
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.units import parse_rate

NO_PAIR = "no datacenter is paired with another site; pair two with 'fusion site pair'"

_ADDRESS = re.compile(r"[\w.-]+:(\d{1,5})")


@dataclass(frozen=True, slots=True)
class Sites:
    """Result of asking all sites for their state."""

    answers: Sequence[pb.SitesStatus]
    #: Error of each site that has not answered, by its name.
    silent: dict[str, FusionError]

    @property
    def paired(self) -> list[pb.SitesStatus]:
        """The answering sites that are paired with another one."""
        return [site for site in self.answers if site.other]

    def named(self, name: str) -> pb.SitesStatus | None:
        return next((site for site in self.answers if site.site == name), None)

    def groups(self) -> Iterator[list[GroupAt]]:
        """Yield each protection group, as each of its answering sites reports it."""
        return groups_of(self.answers)

    def group(self, name: str) -> list[GroupAt]:
        """Return the group ``name`` at its sites. Raises ``FusionError`` unless there is one."""
        groups = list(self.groups())
        found = [places for places in groups if places[0].group.name == name]
        if len(found) > 1:
            sites = ", ".join(at.name for places in found for at in places)
            raise Refused(f"{sites} have a group {name}; choose one with --datacenter NAME")
        if found:
            return found[0]
        names = [places[0].group.name for places in groups]
        hint = suggestion(name, names, "see 'fusion site status'")
        if self.silent and not names:
            raise Unreachable(f"group {name!r} not found, and {self.silence}")
        raise NotFound(f"group {name!r} not found; {hint}")

    @property
    def silence(self) -> str:
        """A clause that names the sites without an answer."""
        return (
            f"{' and '.join(self.silent)} {'are' if len(self.silent) > 1 else 'is'} not responding"
        )


async def sites_call(directory: SiteDirectory, site: str, method: str, request: Any) -> Any:
    """Return the answer of the VRM of ``site``. Raises ``FusionError``."""
    async with directory.connect(site) as connection:
        return await connection.call(getattr(SitesStub(connection.channel), method), request)


async def site_status(directory: SiteDirectory, site: str, *, ask: bool = False) -> pb.SitesStatus:
    """Return the state of one site. With ``ask``, its VRM first calls the other site."""
    request = pb.GetSitesRequest(ask=ask)
    status: pb.SitesStatus = await sites_call(directory, site, "GetSites", request)
    return status


async def ask_sites(directory: SiteDirectory, *, of_each_other: bool = False) -> Sites:
    """Ask all sites of ``directory``. Raises the error of the first if none answers.

    With ``of_each_other``, each VRM first calls its peer, so that its view of the peer is fresh.
    """
    answers, silent = list[pb.SitesStatus](), dict[str, FusionError]()
    for name in directory.names():
        try:
            answers.append(await site_status(directory, name, ask=of_each_other))
        except FusionError as failure:
            silent[name] = failure
    if not answers:
        raise next(iter(silent.values()))
    # A VRM misses its peer only after some heartbeats, but this call has just tried the peer. A
    # peer with an address is outside the directory, so there the view of the VRM stands.
    living = {site.site for site in answers}
    for site in answers:
        site.answers &= bool(site.address) or site.other in living
    return Sites(answers, silent)


async def pair(
    directory: SiteDirectory,
    first: str,
    second: str,
    *,
    address: str = "",
    bandwidth: float | str = "1Gbit/s",
) -> Row:
    """Pair two datacenters for disaster recovery, and return the row of the first.

    With an ``address``, the second runs elsewhere, and has to be paired by a command there.
    """
    if first == second:
        raise InvalidInput(f"{first} can't be paired with itself; specify two datacenters")
    bandwidth_bps = values.parsed(parse_rate, bandwidth, "--bandwidth")
    if bandwidth_bps <= 0:
        raise InvalidInput("--bandwidth: must be above 0")
    if any_text(address, "--address"):
        found = _ADDRESS.fullmatch(address)
        if found is None or not 0 < int(found[1]) < 1 << 16:
            raise InvalidInput(f"--address: {address!r} is not an address; expected HOST:PORT")
        directory.check_pair(first, second, address)
        request = pb.PairSiteRequest(site=second, address=address, bandwidth_bps=bandwidth_bps)
        await sites_call(directory, first, "PairSite", request)
    else:
        await pair_by_names(directory, first, second, bandwidth_bps)
    return site_row(await site_status(directory, first, ask=True))


async def pair_by_names(
    directory: SiteDirectory, first: str, second: str, bandwidth_bps: float = 0.0
) -> None:
    """Pair two sites of ``directory``. Raises ``FusionError``; a refusal changes nothing."""
    both = (first, second), (second, first)
    for here, there in both:
        directory.check_pair(here, there)
        status = await site_status(directory, here)
        if status.groups and status.other != there:
            raise Refused(f"{here} is replicating groups with {status.other}; unprotect them first")
    for here, there in both:
        request = pb.PairSiteRequest(site=there, bandwidth_bps=bandwidth_bps)
        await sites_call(directory, here, "PairSite", request)
        directory.record_pair(here, there, bandwidth_bps)


async def unpair(directory: SiteDirectory, named: str | None = None) -> list[str]:
    """Separate the site ``named``, or the only pair, and return the names of both."""
    paired = (await ask_sites(directory)).paired
    if not paired:
        raise Refused(NO_PAIR)
    chosen = next((site for site in paired if site.site == named), paired[0])
    ours = [site for site in paired if {site.site, site.other} == {chosen.site, chosen.other}]
    if named is None and len(ours) < len(paired):
        raise Refused("there are several site pairs; choose one with --datacenter NAME")
    # A site that still has groups refuses. It is asked first, so that a refusal changes nothing.
    for site in sorted(ours, key=lambda site: not site.groups):
        await sites_call(directory, site.site, "UnpairSite", pb.UnpairSiteRequest())
        directory.record_pair(site.site, "")
    return [site.site for site in ours]


def sites_row(found: Sites) -> Row:
    groups = [group_row(places) for places in found.groups()]
    return {"sites": [site_row(site) for site in found.paired], "groups": groups}


def site_row(site: pb.SitesStatus) -> Row:
    return {
        "name": site.site,
        "other": site.other,
        "address": site.address or None,
        "other_answers": site.answers,
        "other_silent_s": site.silent_s if site.silent_s >= 0 else None,
    }
