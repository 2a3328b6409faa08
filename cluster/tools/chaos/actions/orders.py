"""Runs the operator's operations during an experiment, and records how each one ended.

Besides faults, an experiment can have *orders*: operations such as "migrate these VMs" or "put this
host into maintenance". An order is written either as a command line, or as a *short key* such as
``migrate``. The runner calls ``Orders`` when its timetable says so:

1. ``send`` resolves the order's selector, and sends one *request* per target to the VRM (the
   management server). The VRM refuses it, completes it at once, or starts a *task* for it.
2. ``note_ended_tasks`` saves the results of tasks during the run, because a later fault may take
   down the only VRM that knows them.
3. ``outcomes`` reads the remaining tasks at the end, and returns all requests as evidence.

A datacenter with a second site has a VRM at each site, and each VRM has its own tasks.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import grpc

from cluster.api.connection import Connection
from cluster.api.operations.site_recovery import take_over_order
from cluster.api.operations.vms import vm_state, wake_vm
from cluster.api.operations.volumes import list_volumes, migrate_volume
from cluster.api.orders.command import Operation
from cluster.api.orders.reading import ParsedOrder
from cluster.api.orders.sending import Operator
from cluster.rpc.operator_requests import CALL_S, RETRY_S, SentOrder, with_outcome
from cluster.rpc.rolling import ROLL, summary_phrase
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.rpc.v1.rolling_pb2 import ListRollsQuery
from cluster.rpc.v1.rolling_pb2_grpc import RollingMaintenanceStub
from cluster.runtime.clock import Clock
from cluster.runtime.parties import VRM, at_site
from cluster.tools.chaos.retries import retry_until_answered
from fusion.base.seeds import generator
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome
from fusion.chaos.experiment.selection import Parties, select
from fusion.chaos.experiment.spec import (
    FAIL_OVER,
    GROUP_ACTIONS,
    MOVE_VOLUME,
    WAKE,
    Experiment,
    ExperimentStep,
)
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import FusionError, NotFound
from fusion.spec import LaunchedDatacenter

#: States in which a VM needs no waking: it is running, or about to.
_AWAKE_STATES = ("starting", "running", "rebooting", "resuming", "migrating", "fault-resuming")

#: The field of an ``OperatorRequest`` that names its target, by the kind of target.
_TARGET_FIELDS = {
    PartyRole.VM: "vm",
    PartyRole.HOST: "host",
    PartyRole.DATASTORE: "datastore",
    PartyRole.SITE_GROUP: "group",
}

#: Target of a command that doesn't take one.
_NO_TARGET = ""


class _TaskKey(NamedTuple):
    """A task's ID with its site, because IDs are unique only within one VRM."""

    at_second_site: bool
    id: str

    @staticmethod
    def of(sent: SentOrder) -> _TaskKey:
        return _TaskKey(sent.at_other_site, sent.task)


class Orders:
    """Sends the orders of one run through ``connection``, and follows their tasks."""

    def __init__(
        self,
        experiment: Experiment,
        datacenter: LaunchedDatacenter,
        connection: Connection,
        clock: Clock,
    ) -> None:
        self._experiment = experiment
        self._current_datacenter = connection.deployment.spec
        self._network = connection.network
        self._clock = clock
        #: Sends requests to the first site, and repeats them while its VRM isn't responding.
        self._operator = Operator(connection, clock, datacenter.heartbeat_interval_s)
        second = datacenter.second_site
        self._second_vrm = "" if second is None else at_site(VRM, second.datacenter.name)
        #: Every request so far, with the ID of its task if it has one.
        self._sent: list[SentOrder] = []
        self._ended_tasks: dict[_TaskKey, vrm_pb2.Task] = {}

    # Sending

    async def send(
        self, order: ExperimentStep, number: int, host_of: Mapping[str, str], at_s: float
    ) -> None:
        """Send ``order`` to all of its targets at once, ``at_s`` into the run.

        ``number`` identifies it within the experiment, and ``host_of`` has each VM's host.
        """
        request = OperatorRequest(
            at_s,
            order.action,
            may_fail=order.may_fail,
            arguments=" ".join(order.arguments),
            command=order.command,
        )
        try:
            targets = self._select_targets(order, number, host_of)
        except NotFound as no_match:
            refused = replace(request, refused=str(no_match), outcome=OrderOutcome.REFUSED)
            self._sent.append(SentOrder(refused).answered_after(0.0))
            return
        run_ends_s = self._clock.now() + self._experiment.duration_s - at_s
        id_prefix = f"chaos-{self._clock.now()}-{number}"
        self._sent += await asyncio.gather(
            *(
                self._send_request(order, request, target, f"{id_prefix}-{target}", run_ends_s)
                for target in targets
            )
        )

    def _select_targets(
        self, order: ExperimentStep, number: int, host_of: Mapping[str, str]
    ) -> Sequence[str]:
        """Resolve the selector of ``order``. Raises ``NotFound`` if nothing matches."""
        if not order.has_targets:
            return [_NO_TARGET]
        parties = Parties.of(self._current_datacenter())  # everything that a selector can match
        if order.is_command:  # it may name something that an earlier command has created
            parties = parties.with_named(order.role, order.targets)
        rng = generator(self._experiment.seed, "order", str(number))
        return select(order.targets, (order.role,), parties, host_of, rng)

    async def _send_request(
        self,
        order: ExperimentStep,
        request: OperatorRequest,
        target: str,
        request_id: str,
        retry_until_s: float,
    ) -> SentOrder:
        """Send ``order`` for one ``target``. By ``request_id``, the VRM recognises a retry."""
        request = replace(request, **{_TARGET_FIELDS[order.role]: target})  # type: ignore[arg-type]
        operation, began_s = _operation(order, target), self._clock.now()
        # A site failover is requested at the site that takes over.
        at_second_site = order.action == FAIL_OVER
        operator = self._second_site_operator() if at_second_site else self._operator
        sent = await operator.give(operation, request, request_id, retry_until_s)
        if at_second_site:
            sent = replace(sent, at_other_site=True)
        return sent.answered_after(self._clock.now() - began_s)

    def _second_site_operator(self) -> Operator:
        connection = Connection("", self._network, self._clock, "", vrm_name=self._second_vrm)
        return replace(self._operator, connection=connection)

    # Following tasks during the run

    def has_outcomes_at_risk(self, at_s: float) -> bool:
        """Return whether a fault after ``at_s`` could make the result of a task unreadable."""
        experiment = self._experiment
        faults_follow = experiment.random_faults or any(it.at_s >= at_s for it in experiment.faults)
        return faults_follow and bool(self._open_task_ids())

    async def note_ended_tasks(self) -> None:
        """Save the tasks that have ended by now."""
        for at_second_site, ids in self._open_task_ids().items():
            with suppress(grpc.aio.AioRpcError):  # the runner calls again at the next sample
                for task in await self._read_tasks(at_second_site, ids, timeout_s=RETRY_S):
                    has_ended = task.ended_s >= 0
                    if has_ended:
                        self._ended_tasks[_TaskKey(at_second_site, task.id)] = task

    def _open_task_ids(self) -> dict[bool, list[str]]:
        """Return the tasks that aren't known to have ended, by whether the second site has them."""
        by_site: dict[bool, list[str]] = {}
        for sent in self._sent:
            if sent.task and _TaskKey.of(sent) not in self._ended_tasks:
                by_site.setdefault(sent.at_other_site, []).append(sent.task)
        return by_site

    async def _read_tasks(
        self, at_second_site: bool, ids: Sequence[str] = (), timeout_s: float = CALL_S
    ) -> Sequence[vrm_pb2.Task]:
        """Return the tasks with these ``ids`` from one site's VRM; without ``ids``, all tasks."""
        channel = self._network.channel(self._second_vrm if at_second_site else VRM)
        stub = vrm_pb2_grpc.VrmStub(channel)
        return (await stub.ListTasks(vrm_pb2.ListTasksQuery(ids=ids), timeout=timeout_s)).tasks

    # Evidence

    async def outcomes(self, run_began_s: tuple[float, float]) -> tuple[OperatorRequest, ...]:
        """Return all requests with their current outcomes.

        ``run_began_s`` is the beginning of the run on the first and the second site's clock.
        """
        tasks = await self._all_tasks()
        has_rolling_maintenance = any(task.kind == ROLL for task in tasks.values())
        summaries: dict[_TaskKey, str] = {}
        if has_rolling_maintenance:
            with suppress(FusionError):
                summaries = await retry_until_answered(self._read_roll_summaries, self._clock)
        first_began_s, second_began_s = run_began_s

        def with_task_result(sent: SentOrder) -> OperatorRequest:
            key = _TaskKey.of(sent)
            request = replace(sent.request, summary=summaries.get(key, ""))
            began_s = second_began_s if key.at_second_site else first_began_s
            return with_outcome(request, tasks.get(key), began_s)

        return tuple(with_task_result(sent) if sent.task else sent.request for sent in self._sent)

    async def _all_tasks(self) -> dict[_TaskKey, vrm_pb2.Task]:
        """Return the saved tasks, and the current ones of each VRM that has open tasks."""
        tasks = dict(self._ended_tasks)
        for at_second_site in self._open_task_ids():
            with suppress(FusionError):  # if the VRM never responds, these outcomes are unknown
                read = partial(self._read_tasks, at_second_site)
                for task in await retry_until_answered(read, self._clock):
                    tasks[_TaskKey(at_second_site, task.id)] = task
        return tasks

    async def _read_roll_summaries(self) -> dict[_TaskKey, str]:
        """Return a line for the report on each rolling maintenance, by its task."""
        stub = RollingMaintenanceStub(self._network.channel(VRM))
        reply = await stub.ListRolls(ListRollsQuery(), timeout=CALL_S)
        return {
            _TaskKey(at_second_site=False, id=roll.task.id): summary_phrase(roll)
            for roll in reply.rolls
        }


def _operation(order: ExperimentStep, target: str) -> Operation:
    """Return the function that runs ``order`` for ``target`` on a connection to a VRM.

    Most orders simply run their command. Site failovers, failbacks, ``wake`` and ``move_volume``
    depend on the current state, which they read first.
    """
    if order.action in GROUP_ACTIONS:
        # Like a real operator, force a failover or failback if the other site isn't responding.
        # Otherwise, discard the changes that an earlier failover has left behind.
        return take_over_order("", target, force=True, discard=True).send
    if order.action == WAKE:
        return partial(_wake_unless_awake, vm=target)
    if order.action == MOVE_VOLUME:
        return partial(_move_volume, vm=target, index=order.volume, datastore=order.to[0])
    targets = () if target == _NO_TARGET else (target,)
    return ParsedOrder(order.command.name, targets, order.command.arguments).send


async def _wake_unless_awake(connection: Connection, vm: str) -> vrm_pb2.Task | None:
    is_awake = any(vm_state(each) in _AWAKE_STATES for each in await connection.vms([vm]))
    return None if is_awake else await wake_vm(connection, vm)


async def _move_volume(connection: Connection, vm: str, index: int, datastore: str) -> vrm_pb2.Task:
    """Move the volume at ``index`` of ``vm`` to ``datastore``."""
    volumes = await list_volumes(connection, vm, without_use=True)
    # If there is no such volume, send a made-up ID, so that the VRM's refusal is the outcome.
    volume_id = next((each.id for each in volumes if each.index == index), f"{vm}/{index}")
    return await migrate_volume(connection, volume_id, datastore)
