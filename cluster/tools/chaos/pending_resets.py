"""Resets by watchdogs that a run has started, and whose effects it has ended too early to see."""

from __future__ import annotations

import grpc

from cluster.rpc.v1.power_pb2 import PowerListRequest
from cluster.rpc.v1.power_pb2_grpc import WatchdogsStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import BMC
from cluster.tools.chaos.lost_vms import unnoticed_s
from fusion.chaos.faults.kinds import FaultKind
from fusion.policy.availability.failover_times import counting_s
from fusion.spec import Datacenter

_ANSWER_S = 10.0


async def pending_resets(
    datacenter: Datacenter, network: Network, clock: Clock, *, changed_s: float, ended_s: float
) -> tuple[str, ...]:
    """Return the hosts that will be reset for lack of a quorum, or were just before ``ended_s``.

    Hosts first have to count their votes after the last fault or order, at ``changed_s``. Both
    instants are those of ``clock``.
    """
    if not any(cluster.quorum for cluster in datacenter.clusters):
        return ()
    await clock.sleep(changed_s + counting_s(datacenter) - clock.now())
    watchdogs = WatchdogsStub(network.channel(BMC, Plane.BMC))
    try:
        log = await watchdogs.ReadWatchdogs(PowerListRequest(), timeout=_ANSWER_S)
    except grpc.aio.AioRpcError:
        return ()  # they are a part of power control, and are lost with its site
    unseen_s = clock.now() - ended_s + unnoticed_s(FaultKind.HOST_CRASH, datacenter)
    armed = (each.host for each in log.without_quorum if each.armed)
    reset = (each.host for each in log.resets if not each.quorate and each.ago_s < unseen_s)
    return tuple(sorted({*armed, *reset}))
