"""Commands of ``site`` about one group: tests, changes of its site, and the end of its copies."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated

import typer

from cluster.api.operations import site_recovery as operations
from cluster.api.operations.rows import Row
from cluster.api.operations.sites import site_status
from cluster.api.operations.tasks import task_row
from cluster.api.worlds.remote import RemoteConnection, connect
from cluster.api.worlds.remote_sites import RunningSites
from cluster.cli.terminal import output
from cluster.cli.terminal.client import wait_for_sites
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.site_rows import recovery_lines
from cluster.cli.terminal.submission import (
    SubmissionOutcome,
    SubmitOptions,
    submit,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines
from cluster.rpc.site_groups import group_row, groups_of

Group = Annotated[str, typer.Argument(metavar="GROUP", help="Name of the site group.")]
Force = Annotated[
    bool,
    typer.Option(
        "--force",
        help="Continue even if the site running the group is unreachable. Changes since the last "
        "complete copy will be lost.",
    ),
]


@submits_tasks
def fail_over(group: Group, force: Force = False, *, options: SubmitOptions) -> None:
    """Fail over a group to its recovery site, or to the site specified with --datacenter.

    The site running the VMs first stops them and sends the final changes, so no data is lost.
    """
    named = options.datacenter
    order = wait_for_sites(named, operations.fail_over(_sites(named), group, named, force=force))
    _submit(order, options, f"served by {order.site}")


@submits_tasks
def fail_back(group: Group, force: Force = False, *, options: SubmitOptions) -> None:
    """Fail back a group to its original site; only changed data is copied.

    After a forced failover, changes that exist only at the original site are discarded.
    """
    sites = _sites(options.datacenter)
    order = wait_for_sites(
        options.datacenter, operations.fail_back(sites, group, force=force, note=output.note)
    )
    _submit(order, options, f"served by {order.site}")


@submits_tasks
def try_recovery(
    group: Group,
    keep: Annotated[
        str,
        typer.Option(
            metavar="TIME",
            help="Keep the test VMs running for this long after all of them respond.",
        ),
    ] = "0s",
    *,
    options: SubmitOptions,
) -> None:
    """Test the recovery of a group in an isolated network, without affecting production."""
    order = wait_for_sites(
        options.datacenter, operations.try_recovery(_sites(options.datacenter), group, keep)
    )
    _submit(order, options, f"tested at {order.site}")


@submits_tasks
def unprotect(
    group: Group,
    force: Annotated[
        bool,
        typer.Option(
            "--force", help="Unprotect the group at one site even if the other site is unreachable."
        ),
    ] = False,
    *,
    options: SubmitOptions,
) -> None:
    """Stop replicating a group and delete its replicas; the VMs stay where they are."""
    named = options.datacenter
    order = wait_for_sites(named, operations.unprotect(_sites(named), group, named, force=force))
    _submit(order, options, "no longer replicated")


def discard(group: Group, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Discard the stale data that a group left at its old site after a forced failover.

    Replication to that site then resumes.
    """
    site = wait_for_sites(datacenter, operations.discard(_sites(datacenter), group, datacenter))
    if json:
        output.document({"group": group, "site": site})
    else:
        output.sentence(f"{group}: changes at {site} discarded; replication is resuming")


def _sites(datacenter: str | None) -> RunningSites:
    return RunningSites(connect, datacenter, output.note, output.warning)


def _submit(order: operations.GroupOrder, options: SubmitOptions, done: str) -> None:
    """Request a task about a group at one site, and print its outcome."""
    name = order.group

    async def describe(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        recovery = await _recovery(client, outcome)
        if recovery is None or outcome.failures:
            return task_lines(outcome, lambda _: done)
        return list(recovery_lines(recovery, f"{name}: {done}"))

    async def details(client: RemoteConnection, outcome: SubmissionOutcome) -> Row:
        groups = groups_of([await site_status(_sites(order.site), order.site)])
        rows = (group_row(places) for places in groups if places[0].group.name == name)
        recovery = await _recovery(client, outcome)
        return {"site": order.site, "group": next(rows, None), "recovery": recovery}

    options = replace(options, datacenter=order.site)
    submit(
        "group",
        [name],
        lambda client, _: order.send(client),
        describe,
        options,
        read_details=details,
    )


async def _recovery(client: RemoteConnection, outcome: SubmissionOutcome) -> Row | None:
    tasks = outcome.tasks
    return await operations.recovery_of(client, task_row(tasks[0])) if tasks else None
