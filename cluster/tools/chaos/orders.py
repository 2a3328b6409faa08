"""Requests of an operator during a run, and their outcomes at its end."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

import grpc

from cluster.rpc.operator_requests import (
    CALL_S,
    call_until_answered,
    order_of,
    refused,
    with_outcome,
)
from cluster.rpc.v1 import common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.rpc.v1.sites_pb2 import FailOverGroupRequest
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM, at_site
from cluster.tools.chaos.datastore_orders import order_datastore
from cluster.tools.chaos.move_orders import order_move
from cluster.tools.chaos.retries import retry_until_answered
from fusion.base.seeds import generator
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome
from fusion.chaos.experiment.selection import Parties, select
from fusion.chaos.experiment.spec import FAIL_OVER, GROUP_ACTIONS, WAKE, Experiment, ExperimentStep
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import FusionError, NotFound
from fusion.spec import Datacenter

#: States of VMs that a request to wake leaves as they are: they work, or will without it.
_AWAKE = (
    common_pb2.VM_STATE_STARTING,
    common_pb2.VM_STATE_RUNNING,
    common_pb2.VM_STATE_REBOOTING,
    common_pb2.VM_STATE_RESUMING,
    common_pb2.VM_STATE_MIGRATING,
    common_pb2.VM_STATE_FAULT_RESUMING,
)


@dataclass(frozen=True, slots=True)
class _Sent:
    """A request, and the task that the VRM started for it; empty if there is none."""

    request: OperatorRequest
    task: str = ""
    vrm: str = VRM  # that has the task


class Orders:
    """Sends the requests of an experiment, and follows their tasks.

    While the VRM does not answer, a request is repeated until the end of the run. Its identity
    stays the same, so that the VRM carries it out once.
    """

    def __init__(
        self, experiment: Experiment, datacenter: Datacenter, network: Network, clock: Clock
    ) -> None:
        self._experiment = experiment
        self._parties = Parties.of(datacenter)
        self._network = network
        self._vrm = vrm_pb2_grpc.VrmStub(network.channel(VRM))
        second = datacenter.second_site
        self._second_vrm = "" if second is None else at_site(VRM, second.datacenter.name)
        self._clock = clock
        self._heartbeat_s = datacenter.heartbeat_interval_s
        self._sent: list[_Sent] = []

    async def send(
        self, order: ExperimentStep, number: int, host_of: Mapping[str, str], at_s: float
    ) -> None:
        """Send the requests of ``order`` number ``number``, all at once, ``at_s`` into the run."""
        rng = generator(self._experiment.seed, "order", str(number))
        request = OperatorRequest(at_s, order.action, may_fail=order.may_fail)
        try:
            targets = select(order.targets, (order.role,), self._parties, host_of, rng)
        except NotFound as no_match:
            unsent = replace(request, refused=str(no_match), outcome=OrderOutcome.REFUSED)
            self._sent.append(_Sent(unsent))
            return
        until_s = self._clock.now() + self._experiment.duration_s - at_s
        began_s = self._clock.now()
        self._sent += await asyncio.gather(
            *(
                self._send(
                    order,
                    _about(request, order.role, target),
                    f"chaos-{began_s}-{number}-{target}",
                    until_s,
                )
                for target in targets
            )
        )

    async def outcomes(self) -> tuple[OperatorRequest, ...]:
        """Return all requests with their outcomes at this instant."""
        tasks: dict[tuple[str, str], vrm_pb2.Task] = {}
        for vrm in dict.fromkeys(sent.vrm for sent in self._sent if sent.task):
            with suppress(FusionError):  # without an answer, no outcome is known
                found = await retry_until_answered(partial(self._tasks, vrm), self._clock)
                tasks |= {(vrm, task.id): task for task in found}
        return tuple(
            with_outcome(sent.request, tasks.get((sent.vrm, sent.task)))
            if sent.task
            else sent.request
            for sent in self._sent
        )

    async def _tasks(self, vrm: str) -> Sequence[vrm_pb2.Task]:
        stub = vrm_pb2_grpc.VrmStub(self._network.channel(vrm))
        return (await stub.ListTasks(vrm_pb2.ListTasksQuery(), timeout=CALL_S)).tasks

    async def _send(
        self, order: ExperimentStep, request: OperatorRequest, request_id: str, until_s: float
    ) -> _Sent:
        """Send ``request`` until the VRM answers, at the latest until ``until_s``."""
        target = request.vm or request.host or request.group

        async def call(limit_s: float) -> vrm_pb2.Task | None:
            if request.datastore:
                vrm = self._network.channel(VRM)
                return await order_datastore(vrm, order, request.datastore, request_id, limit_s)
            if order.to:
                return await order_move(
                    self._network.channel(VRM),
                    target,
                    index=order.volume,
                    datastore=order.to[0],
                    request_id=request_id,
                    limit_s=limit_s,
                )
            return await self._call(request.action, target, request_id, limit_s)

        try:
            task = await call_until_answered(
                call,
                self._clock,
                until_s=until_s,
                heartbeat_s=self._heartbeat_s,
            )
        except grpc.aio.AioRpcError as failure:
            return _Sent(refused(request, failure))
        return _Sent(request, "" if task is None else task.id, self._vrm_for(request.action))

    def _vrm_for(self, action: str) -> str:
        """Return the VRM that carries out ``action``: groups are requested by the site that is to
        serve them.
        """
        return self._second_vrm if action == FAIL_OVER else VRM

    async def _call(
        self, action: str, target: str, request_id: str, limit_s: float
    ) -> vrm_pb2.Task | None:
        """Request ``action`` for a VM, a host or a group. Raises ``AioRpcError``."""
        if action in GROUP_ACTIONS:
            sites = SitesStub(self._network.channel(self._vrm_for(action)))
            # Operators force it if the other site does not answer, and else discard changes that
            # an earlier failover has left behind.
            order = FailOverGroupRequest(
                request_id=request_id, group=target, force=True, discard=True
            )
            started: vrm_pb2.Task = await sites.FailOverGroup(order, timeout=limit_s)
            return started
        if action == WAKE:
            query = vrm_pb2.ListVmsQuery(vms=[target])
            answer = await self._vrm.ListVms(query, timeout=limit_s)
            if answer.vms and answer.vms[0].state in _AWAKE:
                return None
        method, message = order_of(action, target, request_id)
        task: vrm_pb2.Task = await getattr(self._vrm, method)(message, timeout=limit_s)
        return task


def _about(request: OperatorRequest, role: PartyRole, target: str) -> OperatorRequest:
    """Return ``request`` with its target."""
    match role:
        case PartyRole.DATASTORE:
            return replace(request, datastore=target)
        case PartyRole.HOST:
            return replace(request, host=target)
        case PartyRole.SITE_GROUP:
            return replace(request, group=target)
    return replace(request, vm=target)
