"""``datastore create``, ``expand``, ``delete`` and ``reopen``."""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable
from typing import Annotated

import typer

from cluster.api import values
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import submission
from cluster.cli.terminal.submission import Send, SubmissionOutcome, SubmitOptions, submits_tasks
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.datastores_pb2 import DatastoreOrder
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from fusion.errors import InvalidInput

Datastore = Annotated[str, typer.Argument(metavar="DATASTORE", help="Name.")]
Devices = Annotated[
    list[str] | None,
    typer.Option("--device", metavar="DEVICE", help="A free device; may be repeated."),
]


@submits_tasks
def create_datastore(
    name: Datastore,
    options: SubmitOptions,
    devices: Devices = None,
    size: Annotated[
        str, typer.Option("--size", help="Capacity, for example 2TiB, in place of devices.")
    ] = "",
    array: Annotated[str, typer.Option("--array", help="Needed if several are possible.")] = "",
) -> None:
    """Create a datastore on free devices of one array."""
    order = _order(name, devices or [], size)
    order.array = array
    _submit(lambda stub: stub.CreateDatastore, order, "created", options)


@submits_tasks
def expand_datastore(
    name: Datastore,
    options: SubmitOptions,
    devices: Devices = None,
    size: Annotated[
        str, typer.Option("--size", help="New capacity, for example 3TiB; its last device grows.")
    ] = "",
) -> None:
    """Enlarge a datastore while it is in use; VMs that wait for room go on."""
    order = _order(name, devices or [], size)
    _submit(lambda stub: stub.ExpandDatastore, order, "expanded", options)


@submits_tasks
def delete_datastore(name: Datastore, options: SubmitOptions) -> None:
    """Delete an empty datastore; its devices become free."""
    _submit(lambda stub: stub.DeleteDatastore, DatastoreOrder(datastore=name), "deleted", options)


@submits_tasks
def reopen_datastore(name: Datastore, options: SubmitOptions) -> None:
    """Let a datastore admit new volumes again after an evacuation."""
    _submit(lambda stub: stub.ReopenDatastore, DatastoreOrder(datastore=name), "reopened", options)


def _order(name: str, devices: list[str], size: str) -> DatastoreOrder:
    if bool(devices) == bool(size):
        raise InvalidInput("give either --device, for example lun-2, or --size, for example 3TiB")
    size_bytes = values.size(size, "--size") if size else 0
    return DatastoreOrder(datastore=name, devices=devices, size_bytes=size_bytes)


def _submit(
    method: Callable[[DatastoresStub], Callable[..., Awaitable[vrm.Task]]],
    order: DatastoreOrder,
    done: str,
    options: SubmitOptions,
) -> None:
    order.request_id = uuid.uuid4().hex

    def sender(client: RemoteConnection) -> Send:
        async def send(_: str) -> vrm.Task:
            return await client.call(method(DatastoresStub(client.channel)), order)

        return send

    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"{done} in {took(task)}")

    submission.submit("datastore", [order.datastore], sender, describe, options)
