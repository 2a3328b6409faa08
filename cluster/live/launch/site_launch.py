"""Launch of a datacenter that is one of two sites."""

from __future__ import annotations

import asyncio
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

import grpc

from cluster.live.network.network import LiveNetwork
from cluster.live.run import processes
from cluster.live.run.run_state import RunState, running
from cluster.live.run.site_record import other_site, update_site_record
from cluster.live.timing.page import TimePage
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.runtime.parties import VRM
from fusion.errors import Refused

if TYPE_CHECKING:  # the command line starts faster without it
    from fusion.spec import Datacenter

#: Option of the launcher for the second site of a file.
SECOND_SITE = "--second-site"

#: Wall time in which the VRM of the other site has to answer; it may be restarting.
ANSWER_S = 10.0


def site_to_launch(datacenter: Datacenter, *, second: bool, in_namespaces: bool) -> Datacenter:
    """Return ``datacenter``, or its ``second`` site. Raises ``Refused``."""
    site = datacenter.second_site
    if site is not None and in_namespaces:
        raise Refused(
            "second_site: processes in namespaces cannot reach another datacenter; remove --netns "
            "or the key"
        )
    if second:
        if site is None:
            raise Refused(f"{SECOND_SITE}: {datacenter.name}'s file has no 'second_site'")
        same_ports = site.datacenter.first_port == datacenter.first_port
        datacenter = replace(
            site.datacenter,
            speed=datacenter.speed,
            first_port=None if same_ports else site.datacenter.first_port,
        )
    return datacenter


def without_vms_of_other_site(datacenter: Datacenter) -> Datacenter:
    """Return a site that returns without the VMs of its groups. Raises ``Refused``.

    They would run twice, and their empty disks would replace the copies.
    """
    other = waiting_site(datacenter.name)
    if other is None:
        return datacenter
    taken = {vm for group in asyncio.run(groups_at(other)) for vm in group.vms}
    return replace(datacenter, vms=tuple(vm for vm in datacenter.vms if vm.spec.name not in taken))


def record_second_site(datacenter: Datacenter, folder: str) -> None:
    """Record the second site of a datacenter, if it has one, before its processes start."""
    site = datacenter.second_site
    if site is not None:
        update_site_record(folder, other=site.datacenter.name, **asdict(site.line))


def page_of_other_site(datacenter: Datacenter, *, second: bool) -> TimePage | None:
    """Return the time of the running other site of the same file, which ``datacenter`` shares.

    Otherwise the slower site would seem cut off to the other.
    """
    other = waiting_site(datacenter.name) if second or datacenter.second_site else None
    if other is None or not TimePage.exists(Path(other.folder)):
        return None
    return TimePage(Path(other.folder))


def waiting_site(name: str) -> RunState | None:
    """Return the running datacenter whose other site is called ``name``, if there is one."""
    waiting = (run for run in running() if other_site(run.folder) == name)
    return next((run for run in waiting if processes.alive(run.launcher)), None)


async def groups_at(run: RunState) -> list[pb.SiteGroup]:
    """Return the groups of a datacenter. Raises ``Refused`` if it does not answer."""
    network = LiveNetwork(lambda _: run.vrm_address)
    try:
        status = await SitesStub(network.channel(VRM)).GetSites(
            pb.GetSitesRequest(), timeout=ANSWER_S, wait_for_ready=True
        )
    except grpc.aio.AioRpcError as failure:
        raise Refused(
            f"{run.datacenter} is not responding and may be running {other_site(run.folder)}'s "
            f"VMs; wait for it, or shut it down with 'fusion down -d {run.datacenter}'"
        ) from failure
    finally:
        await network.close()
    return list(status.groups)
