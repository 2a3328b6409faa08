"""Forwarding of alarms to one receiver, in order, until it has taken each."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable

from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.telemetry.notifications.notification import Notification, notifications
from cluster.telemetry.notifications.receiver import NotDelivered, Receiver, Rejected

FIRST_RETRY_S = 1.0
LAST_RETRY_S = 60.0


async def forward(
    datacenter: str,
    changes: AsyncIterator[pb.Alarm],
    receiver: Receiver,
    *,
    wanted: Callable[[pb.Alarm], bool],
    report: Callable[[str], None],
    delivered: Callable[[Notification], None],
) -> None:
    """Deliver all ``changes``; the first of an alarm counts as the one that raised it.

    While the receiver is down, the VRM keeps the changes, and the receiver then gets each alarm as
    it is. ``report`` is called with sentences about failures.
    """
    known = set[int]()  # active alarms that the receiver has
    async for alarm in changes:
        if alarm.serial not in known and not wanted(alarm):
            continue
        for notification in notifications(datacenter, alarm, new=alarm.serial not in known):
            if await _deliver(notification, receiver, report):
                delivered(notification)
        if alarm.HasField("cleared_s"):
            known.discard(alarm.serial)
        else:
            known.add(alarm.serial)


async def _deliver(
    notification: Notification, receiver: Receiver, report: Callable[[str], None]
) -> bool:
    """Deliver a notification, and return whether the receiver took it."""
    retry_s = FIRST_RETRY_S
    while True:
        try:
            await asyncio.to_thread(receiver.send, notification)
        except Rejected as error:
            serial = notification.alarm["serial"]
            report(f"{receiver.name} rejected alarm {serial}, so it was skipped: {error}")
            return False
        except NotDelivered as error:
            if retry_s == FIRST_RETRY_S:
                report(f"{receiver.name} is not accepting alarms; they will be sent later: {error}")
            await asyncio.sleep(retry_s)
            retry_s = min(2 * retry_s, LAST_RETRY_S)
        else:
            if retry_s > FIRST_RETRY_S:
                report(f"{receiver.name} is accepting alarms again")
            return True
