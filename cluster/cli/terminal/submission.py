"""Requests for tasks on VMs and hosts: sends them, waits for the tasks, and reports the outcome."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Coroutine, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from functools import wraps
from typing import TYPE_CHECKING, Any

from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, TaskOrder, failure_of, task_row, task_status
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output
from cluster.cli.terminal.client import connect
from cluster.cli.terminal.exits import ExitCode, TasksFailed, exit_code_of, kind_of
from cluster.cli.terminal.options import DatacenterName, Json, NoWait
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.base.reasons import about
from fusion.errors import FusionError, Refused

if TYPE_CHECKING:
    from cluster.cli.terminal.task_progress import TaskProgress

#: Failures that one message names; the rest are counted.
FAILURES_NAMED = 5


@dataclass(frozen=True, slots=True)
class SubmitOptions:
    """Options of every command that requests tasks."""

    datacenter: str | None
    wait: bool
    json: bool


def submits_tasks(command: Callable[..., None]) -> Callable[..., None]:
    """Replace the parameter ``options`` of ``command`` by --no-wait, --datacenter and --json."""

    @wraps(command)
    def with_options(
        no_wait: bool = False, datacenter: str | None = None, json: bool = False, **arguments: Any
    ) -> None:
        command(**arguments, options=SubmitOptions(datacenter, not no_wait, json))

    shared = {
        "no_wait": (NoWait, False),
        "datacenter": (DatacenterName, None),
        "json": (Json, False),
    }
    own = inspect.signature(command, eval_str=True).parameters.values()
    parameters = [
        *(each.replace(kind=each.KEYWORD_ONLY) for each in own if each.name != "options"),
        *(
            inspect.Parameter(
                name, inspect.Parameter.KEYWORD_ONLY, annotation=annotation, default=default
            )
            for name, (annotation, default) in shared.items()
        ),
    ]
    # typer reads both.
    with_options.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]
    with_options.__annotations__ = {each.name: each.annotation for each in parameters}
    return with_options


@dataclass(slots=True)
class SubmissionOutcome:
    """Tasks and refusals of one request to each of several VMs or hosts."""

    kind: str  # "vm" or "host"
    tasks: list[vrm.Task] = field(default_factory=list)
    refused: dict[str, FusionError] = field(default_factory=dict)  # by name as it was given
    details: Row = field(default_factory=dict)  # further keys of the document

    @property
    def failures(self) -> list[str]:
        """A sentence for each request that was refused or whose task did not succeed."""
        failed = [sentence for task in self.tasks if (sentence := failure_of(task_row(task)))]
        return failed + [about(name, str(error)) for name, error in self.refused.items()]

    def document(self) -> Row:
        row: Row = {"tasks": [task_row(task) for task in self.tasks], **self.details}
        if self.refused:
            row["refused"] = [
                {self.kind: name, "message": str(error), "kind": kind_of(error)}
                for name, error in self.refused.items()
            ]
        return row

    def check(self) -> None:
        """Raise ``FusionError`` with all failures, if there are any."""
        failures = self.failures
        if not failures:
            return
        total = len(self.tasks) + len(self.refused)
        if total == 1:
            sole = next(iter(self.refused.values()), None)
            raise sole if sole is not None else TasksFailed(failures[0], self.document())
        named = "; ".join(failures[:FAILURES_NAMED])
        more = len(failures) - FAILURES_NAMED
        sentence = f"{len(failures)} of {total} requests failed: {named}" + (
            f"; and {more} more" if more > 0 else ""
        )
        if self.tasks or any(
            exit_code_of(error) is ExitCode.FAILED for error in self.refused.values()
        ):
            raise TasksFailed(sentence, self.document())
        raise Refused(sentence)


#: Returns the lines that report an outcome.
Describe = Callable[[RemoteConnection, SubmissionOutcome], Coroutine[Any, Any, list[str]]]
#: Returns further keys of the JSON document.
ReadDetails = Callable[[RemoteConnection, SubmissionOutcome], Coroutine[Any, Any, Row]]


def submit(
    kind: str,
    names: Sequence[str],
    order: TaskOrder,
    describe: Describe,
    options: SubmitOptions,
    *,
    read_details: ReadDetails | None = None,
) -> None:
    """Request a task on every VM or host of ``names``, and print the outcome.

    ``kind`` is ``vm`` or ``host``. Raises ``FusionError`` where a request or task failed.
    """

    async def session() -> tuple[SubmissionOutcome, list[str]]:
        async with connect(options.datacenter) as client:
            outcome = await _send_all(client, kind, names, order, options.wait)
            if options.json and read_details is not None:
                outcome.details = await read_details(client, outcome)
            return outcome, [] if options.json else await describe(client, outcome)

    outcome, lines = asyncio.run(session())
    for line in lines:
        output.sentence(line)
    for task in outcome.tasks:
        if task_status(task) == "succeeded" and task.reason:
            output.warning(task.reason)
    outcome.check()
    if options.json:
        output.document(outcome.document())


async def _send_all(
    client: RemoteConnection, kind: str, names: Sequence[str], order: TaskOrder, wait: bool
) -> SubmissionOutcome:
    """Send a request for each of ``names``; with ``wait``, watch the tasks until they end."""
    outcome = SubmissionOutcome(kind)
    for name in dict.fromkeys(names):
        try:
            outcome.tasks.append(await order(client, name))
        except FusionError as error:
            outcome.refused[name] = error
    if wait and outcome.tasks:
        outcome.tasks = await watch(client, outcome.tasks)
    return outcome


async def watch(client: RemoteConnection, tasks: Sequence[vrm.Task]) -> list[vrm.Task]:
    """Show the progress of ``tasks`` until all have ended; return their final states."""
    with _display(tasks) as shown:

        async def until_ended(task: vrm.Task) -> vrm.Task:
            last = task
            if task_status(task) in ENDED:
                return last
            async for last in client.watch_task(task.id):
                if shown is not None:
                    shown.update(last)
            return last

        try:
            return list(await asyncio.gather(*(until_ended(task) for task in tasks)))
        except asyncio.CancelledError:
            output.note("the tasks are still running; see 'fusion task list'")
            raise


def _display(tasks: Sequence[vrm.Task]) -> AbstractContextManager[TaskProgress | None]:
    """Return progress bars on a terminal, nothing elsewhere."""
    console = output.error_console()
    if not output.watched(console):
        return nullcontext()
    from cluster.cli.terminal.task_progress import TaskProgress

    return TaskProgress(console, tasks)
