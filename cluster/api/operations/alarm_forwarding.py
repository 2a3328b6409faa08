"""Forwarding of alarms to webhooks and syslog servers."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Collection, Sequence
from functools import partial

import grpc

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.alarms import read_alarms
from cluster.api.operations.arguments import Texts, texts
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.telemetry.notifications.changes import alarm_changes
from cluster.telemetry.notifications.forwarding import forward
from cluster.telemetry.notifications.notification import Notification
from cluster.telemetry.notifications.receiver import Receiver
from cluster.telemetry.notifications.syslog import Syslog
from cluster.telemetry.notifications.webhook import Webhook
from fusion.errors import InvalidInput, NothingRuns


def receivers_of(webhooks: Texts, syslogs: Texts) -> list[Receiver]:
    """Return the receivers at these addresses, at least one. Raises ``InvalidInput``."""

    def made(kind: Callable[[str], Receiver], given: Texts, option: str) -> list[Receiver]:
        return [
            values.parsed(lambda it: kind(str(it)), one, option) for one in texts(given, option)
        ]

    receivers = made(Webhook, webhooks, "--webhook") + made(Syslog, syslogs, "--syslog")
    if not receivers:
        raise InvalidInput("specify a receiver with --webhook URL or --syslog ADDRESS")
    return receivers


async def active_alarms(connection: Connection) -> tuple[list[pb.Alarm], int]:
    """Return the active alarms, the oldest first, and the revision of the last change."""
    answer = await read_alarms(connection, pb.ListAlarmsQuery())
    return [*reversed(answer.alarms)], answer.revision


async def changed_alarms(connection: Connection, after: int) -> tuple[list[pb.Alarm], int]:
    """Return the alarms that changed after a revision, in that order, and the last revision."""
    if (await read_alarms(connection, pb.ListAlarmsQuery(limit=1))).revision == after:
        return [], after
    answer = await read_alarms(connection, pb.ListAlarmsQuery(status=pb.ALARM_STATUS_ANY))
    changed = [each for each in answer.alarms if each.revision > after]
    return sorted(changed, key=lambda alarm: alarm.revision), answer.revision


async def follow_alarms(
    connection: Connection, active: Sequence[pb.Alarm], revision: int
) -> AsyncIterator[pb.Alarm]:
    """Yield the ``active`` alarms and then all changes after ``revision``, until cancelled."""
    for alarm in active:
        yield alarm

    def interrupted(failure: grpc.aio.AioRpcError | None) -> None:
        """Wait for a VRM that is away, as long as the datacenter runs."""
        code = None if failure is None else failure.code()
        if code is grpc.StatusCode.CANCELLED or not connection.deployment.is_running:
            raise NothingRuns(f"datacenter {connection.name} was shut down")
        if failure is not None and code is not grpc.StatusCode.UNAVAILABLE:
            raise connection.error_of(failure)

    async for alarm in alarm_changes(connection.channel, revision, interrupted):
        yield alarm


async def deliver(
    datacenter: str,
    changes: Callable[[], AsyncIterator[pb.Alarm]],
    receivers: Sequence[Receiver],
    levels: Collection[int],
    *,
    report: Callable[[str], None],
    delivered: Callable[[str, Notification], None],
) -> None:
    """Send ``changes`` to each receiver at its own pace. It needs a real event loop.

    ``report`` gets sentences about failures, and ``delivered`` the name of the receiver too.
    """
    await asyncio.gather(
        *(
            forward(
                datacenter,
                changes(),
                receiver,
                wanted=lambda alarm: not levels or alarm.level in levels,
                report=report,
                delivered=partial(delivered, receiver.name),
            )
            for receiver in receivers
        )
    )
