"""Checks of both sites, before and after a live experiment."""

from __future__ import annotations

from pathlib import Path

import grpc

from cluster.live.network.beside import network_beside
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.roles.gateway.sites import NetworkOfSite
from cluster.rpc.v1 import common_pb2, sites_pb2, vrm_pb2
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.tools.chaos.live.invariants import ANSWER_S, violations
from fusion.errors import FusionError, Refused
from fusion.policy.sites import SiteRole
from fusion.spec import Datacenter


async def check_sites(run: RunState) -> None:
    """Raise ``Refused`` unless the groups of a running datacenter are as its file has them."""
    datacenter = load_datacenter(Path(run.folder))
    if datacenter.second_site is None:
        return
    network = network_beside(run)
    try:
        status = await _status(network)
    finally:
        await network.close()
    if not status.answers:
        raise Refused(
            f"{datacenter.second_site.datacenter.name}, the second site of the running datacenter "
            f"{run.datacenter}, is not responding; run 'fusion down' first, and both sites will "
            "be launched"
        )
    served = {group.name for group in status.groups if group.seat.role == SiteRole.SERVING}
    for group in datacenter.site_groups:
        if group.name not in served:
            raise Refused(
                f"the running datacenter {run.datacenter} isn't serving group {group.name}; move "
                f"it back with 'fusion site fail-back {group.name}'"
            )


async def violations_of_sites(
    datacenter: Datacenter, network: Network, clock: Clock
) -> tuple[str, ...]:
    """Return the violations at all sites of ``datacenter``. Raises ``FusionError``."""
    found = await violations(network, clock)
    if datacenter.second_site is None:
        return found
    name = datacenter.second_site.datacenter.name
    there = NetworkOfSite(network, lambda: name)
    found += tuple(f"at {name}: {each}" for each in await violations(there, clock))
    grouped = {vm for group in (await _status(network)).groups for vm in group.vms}
    twice = grouped & await _running(network) & await _running(there)
    return (*found, *(f"VM {vm} is running at both sites" for vm in sorted(twice)))


async def _status(network: Network) -> sites_pb2.SitesStatus:
    stub, request = SitesStub(network.channel(VRM)), sites_pb2.GetSitesRequest(ask=True)
    try:
        status: sites_pb2.SitesStatus = await stub.GetSites(request, timeout=ANSWER_S)
    except grpc.aio.AioRpcError as failure:
        raise FusionError("the first site's VRM is not responding") from failure
    return status


async def _running(network: Network) -> set[str]:
    query = vrm_pb2.ListVmsQuery(without_use=True)
    try:
        answer = await VrmStub(network.channel(VRM)).ListVms(query, timeout=ANSWER_S)
    except grpc.aio.AioRpcError as failure:
        raise FusionError(
            "the invariants could not be checked: a VRM is not responding"
        ) from failure
    return {vm.spec.name for vm in answer.vms if vm.state == common_pb2.VM_STATE_RUNNING}
