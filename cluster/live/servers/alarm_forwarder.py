"""Forwarder of alarms to the receivers in a datacenter file, a process of its own.

python -m cluster.live.servers.alarm_forwarder RUN_FILE

The receivers are in the environment, since the addresses of some contain secrets.
"""

from __future__ import annotations

import asyncio
import json
import os
import sys
from collections.abc import AsyncIterator
from dataclasses import asdict
from pathlib import Path

import grpc

from cluster.live.actors import logs
from cluster.live.network.network import LiveNetwork
from cluster.live.run import run_state
from cluster.live.run.launch_record import launch_record
from cluster.live.run.run_state import RunState
from cluster.rpc.alarms import LEVELS
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.runtime.children import python_command
from cluster.runtime.log import Logger
from cluster.runtime.parties import VRM
from cluster.telemetry.notifications.changes import alarm_changes
from cluster.telemetry.notifications.forwarding import forward
from cluster.telemetry.notifications.receiver import Receiver
from cluster.telemetry.notifications.syslog import Syslog
from cluster.telemetry.notifications.webhook import Webhook
from cluster.telemetry.observe.programs import Program
from fusion.settings.alarm_receivers import AlarmReceivers

log = Logger(__name__)

NAME = "alarms"
_RECEIVERS = "FUSION_ALARM_RECEIVERS"


def forwarder_program(run_file: Path, receivers: AlarmReceivers) -> Program:
    """Return the command that starts this process."""
    command = python_command("cluster.live.servers.alarm_forwarder", str(run_file))
    return Program(NAME, command, environment={_RECEIVERS: json.dumps(asdict(receivers))})


def main() -> None:
    run = run_state.read(Path(sys.argv[1]))
    logs.write_to(Path(run.folder) / "logs", NAME)
    asyncio.run(forward_all(run, AlarmReceivers(**json.loads(os.environ.pop(_RECEIVERS)))))


async def forward_all(run: RunState, receivers: AlarmReceivers) -> None:
    """Send all alarms of ``run`` to each receiver, until cancelled."""
    address = run.vrm_address
    network = LiveNetwork(lambda _: address)
    try:
        await forward_from(network.channel(VRM), run, receivers)
    finally:
        await network.close()


async def forward_from(vrm: grpc.aio.Channel, run: RunState, receivers: AlarmReceivers) -> None:
    """Send all alarms of ``vrm`` to each receiver, until cancelled.

    A file for each receiver has the last change that it got, for the next process.
    """
    levels = [LEVELS[word] for word in receivers.levels]
    everyone: list[Receiver] = [
        *map(Webhook, receivers.webhooks),
        *map(Syslog, receivers.syslog),
    ]
    async with asyncio.TaskGroup() as tasks:
        for number, receiver in enumerate(everyone, 1):
            sent = Path(run.folder) / f"alarms-sent-{number}"
            tasks.create_task(
                forward(
                    run.datacenter,
                    _changes_after(vrm, sent),
                    receiver,
                    wanted=lambda alarm: not levels or alarm.level in levels,
                    report=log.warning,
                    delivered=lambda _: None,
                )
            )


async def _changes_after(channel: grpc.aio.Channel, sent: Path) -> AsyncIterator[pb.Alarm]:
    """Yield the changes after the one in the file ``sent``, which gets each that was sent."""
    former = launch_record(sent.parent).alarm_revision  # a resume does not send its history again
    async for alarm in alarm_changes(channel, max(_last(sent), former), lambda _: None):
        yield alarm
        _store(sent, alarm.revision)


def _last(sent: Path) -> int:
    """Return the revision in a file; 0 without one, or if it is damaged: all is sent again."""
    try:
        return int(sent.read_text(encoding="ascii"))
    except OSError, ValueError:
        return 0


def _store(sent: Path, revision: int) -> None:
    sent.write_text(str(revision), encoding="ascii")


if __name__ == "__main__":
    main()
