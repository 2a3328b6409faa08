"""``datastore evacuate``: all volumes of a datastore move to others."""

from __future__ import annotations

import uuid
from typing import Annotated

import typer

from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import submission
from cluster.cli.terminal.submission import Send, SubmissionOutcome, SubmitOptions, submits_tasks
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub

To = Annotated[
    list[str] | None,
    typer.Option("--to", metavar="DATASTORE", help="Use only this target; may be repeated."),
]


@submits_tasks
def evacuate_datastore(
    name: Annotated[str, typer.Argument(metavar="DATASTORE", help="Name.")],
    options: SubmitOptions,
    to: To = None,
) -> None:
    """Admit no new volumes to a datastore, and move all others away while their VMs run."""
    order = EvacuateDatastoreOrder(request_id=uuid.uuid4().hex, datastore=name, to=to or ())

    def sender(client: RemoteConnection) -> Send:
        async def send(_: str) -> vrm.Task:
            return await client.call(EvacuationsStub(client.channel).EvacuateDatastore, order)

        return send

    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"emptied in {took(task)}")

    submission.submit("datastore", [name], sender, describe, options)
