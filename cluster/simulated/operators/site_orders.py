"""Random orders of operators at both sites about the groups that these replicate."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress

import grpc
import numpy as np

from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.availability.sites import SiteGroup
from fusion.policy.site_groups import members
from fusion.spec import Datacenter

#: Weights of the orders. Each goes to either site, so that many are refused.
KINDS = {"fail-over": 4, "force": 4, "fail-back": 4, "discard": 2, "test": 3, "cancel": 2}

#: Further orders, which change the groups themselves and the pair of sites.
REGROUPING = {"protect": 6, "unprotect": 1, "force-unprotect": 1, "unpair": 1}

#: Share of its VMs that a group keeps when it is protected again.
KEPT = 0.8

#: Time between two orders, in multiples of that between other actions of operators.
GAP = 2.0

#: Longest time from an order to its cancellation, and for which the VMs of a test are kept.
LONGEST_S = 10.0


class SiteOrders:
    """Sends orders at exponentially distributed intervals. ``accepted`` counts them by kind."""

    def __init__(
        self,
        datacenter: Datacenter,
        networks: tuple[Network, Network],
        clock: Clock,
        rng: np.random.Generator,
        kinds: Mapping[str, int] = KINDS,
    ) -> None:
        """``networks`` are those of the operators of both sites."""
        self._groups = datacenter.site_groups
        assert datacenter.second_site is not None
        self._sites = datacenter.name, datacenter.second_site.datacenter.name
        self._vms = [vm.spec.name for vm in datacenter.vms]
        self._kinds = kinds
        self._networks, self._clock, self._rng = networks, clock, rng
        self._limit_s = 5.0 * datacenter.heartbeat_interval_s
        self.accepted = Counter[str]()
        self.last_order_s = 0.0

    async def run(self, mean_gap_s: float, until_s: float) -> None:
        """Send orders until ``until_s``; return when the last call is over."""
        rng, kinds = self._rng, self._kinds
        weights = np.array([*kinds.values()]) / sum(kinds.values())
        async with asyncio.TaskGroup() as calls:
            while self._clock.now() + (gap_s := rng.exponential(GAP * mean_gap_s)) < until_s:
                await self._clock.sleep(gap_s)
                kind = [*kinds][rng.choice(len(kinds), p=weights)]
                group, site = self._groups[rng.integers(len(self._groups))], int(rng.integers(2))
                lasts_s = rng.uniform(0.0, LONGEST_S)
                if kind in REGROUPING:
                    calls.create_task(self._regroup(kind, group, site))
                else:
                    calls.create_task(self._send(kind, group.name, self._networks[site], lasts_s))

    async def _regroup(self, kind: str, group: SiteGroup, site: int) -> None:
        sites, limit_s = SitesStub(self._networks[site].channel(VRM)), self._limit_s
        with suppress(grpc.aio.AioRpcError):
            if kind == "protect":
                vms = [vm for vm in members(group.vms, self._vms) if self._rng.random() < KEPT]
                wanted = pb.ProtectGroupRequest(group=group.name, vms=vms, interval_s=group.every_s)
                await sites.ProtectGroup(wanted, timeout=limit_s)
            elif kind == "unpair":
                await self._pair_anew(sites, self._sites[not site])
            else:
                end = pb.UnprotectGroupRequest(group=group.name, force=kind != "unprotect")
                await sites.UnprotectGroup(end, timeout=limit_s)
            self.accepted[kind] += 1
        self.last_order_s = self._clock.now()

    async def _pair_anew(self, sites: SitesStub, other: str) -> None:
        """Unpair a site, and pair it again: the other one would wait for it for ever."""
        with suppress(grpc.aio.AioRpcError):
            await sites.UnpairSite(pb.UnpairSiteRequest(), timeout=self._limit_s)
        while True:
            await self._clock.sleep(self._limit_s)
            with suppress(grpc.aio.AioRpcError):
                await sites.PairSite(pb.PairSiteRequest(site=other), timeout=self._limit_s)
                return

    async def _send(self, kind: str, group: str, network: Network, lasts_s: float) -> None:
        channel, limit_s = network.channel(VRM), self._limit_s
        sites = SitesStub(channel)
        with suppress(grpc.aio.AioRpcError):
            if kind == "discard":
                await sites.DiscardGroup(pb.DiscardGroupRequest(group=group), timeout=limit_s)
            elif kind == "test":
                test = pb.TestGroupRequest(group=group, keep_s=lasts_s)
                await sites.TestGroup(test, timeout=limit_s)
            else:
                request = pb.FailOverGroupRequest(
                    group=group, force=kind == "force", discard=kind == "fail-back"
                )
                task = await sites.FailOverGroup(request, timeout=limit_s)
                if kind == "cancel":
                    await self._clock.sleep(lasts_s)
                    cancel = vrm_pb2.CancelTaskRequest(id=task.id)
                    await VrmStub(channel).CancelTask(cancel, timeout=limit_s)
            self.accepted[kind] += 1
        self.last_order_s = self._clock.now()
