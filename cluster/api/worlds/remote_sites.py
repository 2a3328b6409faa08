"""Requests to the VRMs of two launched sites, of which one may be dead."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api.errors import Unreachable
from cluster.api.worlds.remote import connect
from cluster.live.run.run_state import RunState, find, running
from cluster.live.run.site_record import other_site, update_site_record
from cluster.rpc.site_groups import GroupAt, groups_of
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from fusion.base.names import suggestion
from fusion.errors import FusionError, NotFound, Refused


async def sites_call(datacenter: str, method: str, request: Any) -> Any:
    """Return the answer of the VRM of ``datacenter``. Raises ``FusionError``."""
    async with connect(datacenter) as client:
        return await client.call(getattr(SitesStub(client.channel), method), request)


async def site_status(datacenter: str, *, ask: bool = False) -> pb.SitesStatus:
    """Return the state of one site; with ``ask``, it calls the other one first."""
    status: pb.SitesStatus = await sites_call(datacenter, "GetSites", pb.GetSitesRequest(ask=ask))
    return status


async def pair_sites(one: RunState, other: RunState, bandwidth_bps: float = 0.0) -> None:
    """Pair two datacenters on this machine. Raises ``FusionError``; a refusal changes nothing."""
    both = (one, other), (other, one)
    for here, there in both:
        if here.cabling is not None:
            raise Refused(
                f"the processes of {here.datacenter} are in namespaces, from which they cannot "
                "reach another datacenter; launch it without --netns"
            )
        status = await site_status(here.datacenter)
        if status.groups and status.other != there.datacenter:
            raise Refused(
                f"{here.datacenter} replicates groups with {status.other}; unprotect them first"
            )
    for here, there in both:
        request = pb.PairSiteRequest(site=there.datacenter, bandwidth_bps=bandwidth_bps)
        await sites_call(here.datacenter, "PairSite", request)
        update_site_record(here.folder, other=there.datacenter, bandwidth_bps=bandwidth_bps)


@dataclass(frozen=True, slots=True)
class Sites:
    """Datacenters that have answered, and the errors of the ``silent`` ones, by name."""

    answers: Sequence[pb.SitesStatus]
    silent: dict[str, FusionError]

    @staticmethod
    async def ask(datacenter: str | None, *, of_each_other: bool = False) -> Sites:
        """Ask ``datacenter`` and its other site, or all that run. Raises if none answers."""
        if datacenter is not None:
            run = find(datacenter)
            names = [name for name in (run.datacenter, other_site(run.folder)) if name]
        else:
            names = [run.datacenter for run in running() or [find()]]
        found = await asyncio.gather(*(_answer(name, of_each_other) for name in names))
        answers = [each for each in found if isinstance(each, pb.SitesStatus)]
        silent = {n: e for n, e in zip(names, found, strict=True) if isinstance(e, FusionError)}
        if not answers:
            raise silent[names[0]]
        # A VRM counts the other one as silent only after some heartbeats.
        living = {site.site for site in answers}
        for site in answers:
            site.answers &= bool(site.address) or site.other in living
        return Sites(answers, silent)

    @property
    def paired(self) -> list[pb.SitesStatus]:
        return [site for site in self.answers if site.other]

    def named(self, name: str) -> pb.SitesStatus | None:
        return next((site for site in self.answers if site.site == name), None)

    def groups(self) -> Iterator[list[GroupAt]]:
        """Yield each group at those of its sites that have answered."""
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
        hint = suggestion(name, names, "'fusion site status' shows all")
        if self.silent and not names:
            raise Unreachable(f"there is no group {name!r}, and {self.silence}")
        raise NotFound(f"there is no group {name!r}; {hint}")

    @property
    def silence(self) -> str:
        return f"{' and '.join(self.silent)} {'do' if len(self.silent) > 1 else 'does'} not answer"


async def _answer(datacenter: str, ask: bool) -> pb.SitesStatus | FusionError:
    try:
        return await site_status(datacenter, ask=ask)
    except FusionError as failure:
        return failure
