"""Forwarding of alarms from the command line."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from cluster.api.operations.alarm_forwarding import active_alarms, deliver, follow_alarms
from cluster.api.worlds.remote import connect
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.alarm_rows import about
from cluster.telemetry.notifications.notification import Notification
from cluster.telemetry.notifications.receiver import Receiver


async def forward_until_interrupted(
    datacenter: str | None, receivers: Sequence[Receiver], levels: Collection[int], *, json: bool
) -> None:
    """Send the alarms that are active, and then all changes, to each receiver."""
    async with connect(datacenter) as client:
        active, revision = await active_alarms(client)
        for receiver in receivers:
            output.note(
                f"Forwarding alarms from {client.name} to {receiver.name}; press Ctrl-C to stop."
            )
        await deliver(
            client.name,
            lambda: follow_alarms(client, active, revision),
            receivers,
            levels,
            report=output.warning,
            delivered=_print_document if json else _print_line,
        )


def _print_document(receiver: str, notification: Notification) -> None:
    output.line({**notification.document, "receiver": receiver})


def _print_line(receiver: str, notification: Notification) -> None:
    alarm = notification.alarm
    clock = tables.clock(max(alarm["updated_s"], alarm["acknowledged_s"] or 0.0))
    words = clock, notification.change, alarm["level"], alarm["name"], about(alarm)
    print(*words, "to", receiver, flush=True)
