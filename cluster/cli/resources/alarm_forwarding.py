"""Forwarding of alarms from the command line."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Collection, Sequence
from functools import partial

import grpc

from cluster.api.worlds.remote import RemoteConnection, connect
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.alarm_rows import about
from cluster.live.run import processes
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.telemetry.notifications.changes import alarm_changes
from cluster.telemetry.notifications.forwarding import forward
from cluster.telemetry.notifications.notification import Notification
from cluster.telemetry.notifications.receiver import Receiver
from fusion.errors import NothingRuns


async def forward_until_interrupted(
    datacenter: str | None, receivers: Sequence[Receiver], levels: Collection[int], *, json: bool
) -> None:
    """Send the alarms that are active, and then all changes, to each receiver."""
    async with connect(datacenter) as client:
        name = client.run.datacenter
        query = pb.ListAlarmsQuery()
        active = await client.call(AlarmsStub(client.channel).ListAlarms, query)
        for receiver in receivers:
            output.note(f"Alarms of {name} go to {receiver.name}; Ctrl-C ends this.")
        await asyncio.gather(
            *(
                forward(
                    name,
                    _active_and_changes(client, active),
                    receiver,
                    wanted=lambda alarm: not levels or alarm.level in levels,
                    report=output.warning,
                    delivered=partial(_print_document if json else _print_line, receiver.name),
                )
                for receiver in receivers
            )
        )


async def _active_and_changes(
    client: RemoteConnection, active: pb.ListAlarmsAnswer
) -> AsyncIterator[pb.Alarm]:
    for alarm in reversed(active.alarms):
        yield alarm

    def interrupted(failure: grpc.aio.AioRpcError | None) -> None:
        """Wait for a VRM that is away, as long as the datacenter runs."""
        code = None if failure is None else failure.code()
        if code is grpc.StatusCode.CANCELLED or not processes.alive(client.run.launcher):
            raise NothingRuns(f"datacenter {client.run.datacenter} was shut down")
        if failure is not None and code is not grpc.StatusCode.UNAVAILABLE:
            raise client.error_of(failure)

    async for alarm in alarm_changes(client.channel, active.revision, interrupted):
        yield alarm


def _print_document(receiver: str, notification: Notification) -> None:
    output.line({**notification.document, "receiver": receiver})


def _print_line(receiver: str, notification: Notification) -> None:
    alarm = notification.alarm
    clock = tables.clock(max(alarm["updated_s"], alarm["acknowledged_s"] or 0.0))
    words = clock, notification.change, alarm["level"], alarm["name"], about(alarm)
    print(*words, "to", receiver, flush=True)
