"""Random orders of operators at both sites about the groups that these replicate."""

from __future__ import annotations

import asyncio
from collections import Counter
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
from fusion.spec import Datacenter

#: Weights of the orders. Each goes to either site, so that many are refused.
KINDS = {"fail-over": 4, "force": 4, "fail-back": 4, "discard": 2, "test": 3, "cancel": 2}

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
    ) -> None:
        """``networks`` are those of the operators of both sites."""
        self._groups = [group.name for group in datacenter.site_groups]
        self._networks, self._clock, self._rng = networks, clock, rng
        self._limit_s = 5.0 * datacenter.heartbeat_interval_s
        self.accepted = Counter[str]()
        self.last_order_s = 0.0

    async def run(self, mean_gap_s: float, until_s: float) -> None:
        """Send orders until ``until_s``; return when the last call is over."""
        rng, weights = self._rng, np.array([*KINDS.values()]) / sum(KINDS.values())
        async with asyncio.TaskGroup() as calls:
            while self._clock.now() + (gap_s := rng.exponential(GAP * mean_gap_s)) < until_s:
                await self._clock.sleep(gap_s)
                kind = [*KINDS][rng.choice(len(KINDS), p=weights)]
                group = self._groups[rng.integers(len(self._groups))]
                network = self._networks[rng.integers(2)]
                calls.create_task(self._send(kind, group, network, rng.uniform(0.0, LONGEST_S)))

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
