"""Forwarding of alarms beside the program that uses the library."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Sequence
from functools import partial
from typing import Self

from cluster.api.errors import Unreachable
from cluster.api.handles.records import Json
from cluster.api.operations import alarm_forwarding as operations
from cluster.api.worlds.driver import Driver
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.telemetry.notifications.notification import Notification
from cluster.telemetry.notifications.receiver import TIME_LIMIT_S, Receiver
from fusion.errors import FusionError

__all__ = ["AlarmForwarding"]


#: Wall time between two checks of the alarms.
_POLL_S = 0.2


class AlarmForwarding:
    """Forwarder that sends alarms to receivers until it or its datacenter is closed.

    Use it in a ``with`` block. It runs in its own thread, and doesn't affect a simulation's time or
    digest.
    """

    def __init__(
        self, driver: Driver, receivers: Sequence[Receiver], levels: Sequence[int]
    ) -> None:
        self._driver = driver
        self._active, self._revision = driver.read(operations.active_alarms)
        self._closing = threading.Event()
        #: Documents that were delivered, each with its ``receiver``.
        self.delivered: list[dict[str, Json]] = []
        #: Sentences about receivers that failed.
        self.problems: list[str] = []
        self._thread = threading.Thread(
            target=lambda: asyncio.run(self._deliver(receivers, levels)), name="alarms", daemon=True
        )
        self._thread.start()

    def close(self) -> None:
        """Deliver pending changes, then stop. Waits a few seconds for a receiver that is down."""
        self._closing.set()
        self._thread.join()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def _deliver(self, receivers: Sequence[Receiver], levels: Sequence[int]) -> None:
        work = asyncio.ensure_future(
            operations.deliver(
                self._driver.name,
                self._changes,
                receivers,
                levels,
                report=self.problems.append,
                delivered=self._note,
            )
        )
        while not (work.done() or self._closing.is_set() or self._driver.closed):
            await asyncio.wait([work], timeout=_POLL_S)
        delivered = -1
        while not work.done() and delivered < len(self.delivered):
            delivered = len(self.delivered)
            await asyncio.wait([work], timeout=TIME_LIMIT_S)
        if not work.cancel():
            work.result()  # a defect must not pass unseen

    async def _changes(self) -> AsyncIterator[pb.Alarm]:
        changed, revision, is_last = self._active, self._revision, False
        while True:
            for alarm in changed:
                yield alarm
            if is_last:
                return
            await asyncio.sleep(0 if self._closing.is_set() else _POLL_S)  # noqa: TID251 - wall time
            is_last = self._closing.is_set()
            try:
                question = partial(operations.changed_alarms, after=revision)
                changed, revision = self._driver.read(question)
            except Unreachable:  # the VRM keeps the changes
                changed = []
            except FusionError:  # the datacenter has ended
                return

    def _note(self, receiver: str, notification: Notification) -> None:
        self.delivered.append({**notification.document, "receiver": receiver})


COMMANDS: dict[str, str] = {}
