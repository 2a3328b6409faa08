"""Orders about volumes from the command line."""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable
from typing import Annotated, Any, TypeAlias

import typer

from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import submission
from cluster.cli.terminal.submission import Send, SubmissionOutcome, SubmitOptions
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub

Volume = Annotated[str, typer.Argument(metavar="VOLUME", help="Name or id.")]

#: Returns the method of the VRM for an order.
Method: TypeAlias = Callable[[VolumesStub], Callable[..., Awaitable[vrm.Task]]]


def submit_order(
    method: Method, volume: str, order: Any, done: str, options: SubmitOptions
) -> None:
    """Send an order, and print what was ``done``."""
    order.request_id = uuid.uuid4().hex

    def sender(client: RemoteConnection) -> Send:
        async def send(_: str) -> vrm.Task:
            return await client.call(method(VolumesStub(client.channel)), order)

        return send

    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"{done} in {took(task)}")

    submission.submit("volume", [volume], sender, describe, options)
