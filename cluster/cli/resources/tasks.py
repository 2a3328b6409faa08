"""``task``: operations of operators that take time."""

from __future__ import annotations

import asyncio
from typing import Annotated

import typer

from cluster.api.operations import tasks as operations
from cluster.api.operations.tasks import task_row, task_status
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask, connect
from cluster.cli.terminal.exits import TasksFailed
from cluster.cli.terminal.migration_figures import progress_phrase
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.units import format_duration

tasks = typer.Typer(help="List, watch and cancel long-running operations.", no_args_is_help=True)

TaskName = Annotated[str, typer.Argument(metavar="TASK", help="Task ID, such as t-000001.")]


@tasks.command("list")
def list_tasks(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List tasks, oldest first."""
    rows = [task_row(task) for task in ask(datacenter, lambda client: client.tasks())]
    if json:
        output.document({"tasks": rows})
    else:
        tables.show(output.console(), tables.task_columns(rows), "There are no tasks.")
    output.note_kept("tasks", len(rows))


@tasks.command("show")
def show_task(name: TaskName, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the details of a task."""
    task = ask(datacenter, lambda client: operations.find_task(client, name))
    if json:
        output.document(task_row(task))
    else:
        tables.show_facts(output.console(), _facts(task))


@tasks.command("watch")
def watch_task(name: TaskName, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Wait for a task to finish; exits 1 if it didn't succeed."""

    async def session() -> vrm.Task:
        async with connect(datacenter) as client:
            task = await operations.find_task(client, name)
            return (await submission.watch(client, [task]))[0]

    task = asyncio.run(session())
    row = task_row(task)
    if task_status(task) != "succeeded":
        reason = f": {task.reason}" if task.reason else ""
        raise TasksFailed(
            f"task {task.id} ({task.kind} {row['entity_name']}) "
            f"{'was cancelled' if row['status'] == 'cancelled' else row['status']}"
            f"{reason}",
            row,
        )
    if json:
        output.document(row)
    else:
        tables.show_facts(output.console(), _facts(task))


@tasks.command("cancel")
def cancel_task(name: TaskName, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Cancel a running task, if it can still be undone."""
    row = task_row(ask(datacenter, lambda client: operations.cancel_task(client, name)))
    if json:
        output.document(row)
    else:
        output.sentence(
            ": ".join(word for word in (row["id"], row["status"], row["reason"]) if word)
        )


def _facts(task: vrm.Task) -> dict[str, str]:
    row = task_row(task)
    ended = row["ended_s"]
    facts = {
        "Task": row["id"],
        "Kind": row["kind"],
        "Target": row["entity_name"],
        "Status": row["status"],
        "Progress": f"{row['progress_percent']} %",
        "Started": f"{tables.clock(row['started_s'])} after launch",
        "Duration": "not finished yet"
        if ended is None
        else format_duration(ended - row["started_s"]),
    }
    if row["reason"]:
        facts["Warning" if row["status"] == "succeeded" else "Reason"] = row["reason"]
    if ended is None and task.HasField("migration"):
        facts["Migration"] = progress_phrase(task.migration)
    return facts
