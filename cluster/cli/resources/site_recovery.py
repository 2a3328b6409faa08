"""Commands of ``site`` about one group: tests, changes of its site, and the end of its copies."""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Annotated, Any

import typer

from cluster.api.errors import Unreachable
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, task_status
from cluster.api.values import duration
from cluster.api.worlds.remote import RemoteConnection
from cluster.api.worlds.remote_sites import Sites, site_status, sites_call
from cluster.cli.terminal import output
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.site_rows import recovery_lines, recovery_row
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submit,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines
from cluster.live.run.run_state import find
from cluster.live.run.site_gateway import gateway_address, start_gateway
from cluster.rpc.site_groups import GroupAt, group_row
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.recoveries_pb2 import ListRecoveriesRequest
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesStub
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from fusion.errors import FusionError, Refused
from fusion.policy.sites import SiteRole

POLL_S = 0.2
#: Wall time in which a site that has returned learns the state of its groups.
LEARNT_S = 15.0

#: Kinds of the tasks that start a group, by whether that is a test.
_KINDS = {False: "site.fail-over", True: "site.test"}

Group = Annotated[str, typer.Argument(metavar="GROUP", help="Name of the group.")]
Force = Annotated[
    bool,
    typer.Option(
        "--force",
        help="Go on if the site that serves the group does not answer; what came after the last "
        "complete copy is lost then.",
    ),
]


@submits_tasks
def fail_over(group: Group, force: Force = False, *, options: SubmitOptions) -> None:
    """Start a group at its second site, or at that of --datacenter.

    The other site stops the VMs first and sends the last changes, so that nothing is lost.
    """
    places = asyncio.run(_places(options.datacenter, group))
    target = _chosen(places, options.datacenter) or _site(places, first=False) or places[0]
    if target.serves and target is places[0] and not force:
        back = "fail-over" if target.group.seat.first else "fail-back"
        hint = f"'fusion site {back} {group}' moves it to {target.site.other}"
        if not target.site.answers:
            hint = f"{target.site.other} does not answer"
        raise Refused(f"group {group} is served by {target.name} already; {hint}")
    _take_over(target, options, force=force, discard=False)


@submits_tasks
def fail_back(group: Group, force: Force = False, *, options: SubmitOptions) -> None:
    """Return a group to the site at which it was protected; only what has changed is copied.

    After a forced fail-over, changes that only that site has are discarded.
    """
    target = asyncio.run(_first_site(options.datacenter, group))
    if target.serves:
        raise Refused(f"group {group} is served by its first site, {target.name}, already")
    if not (target.site.answers or force):
        raise Unreachable(
            f"{target.site.other} does not answer {target.name}. If it no longer serves group "
            f"{group}, give --force: what {target.name} lacks is lost then"
        )
    if target.site.answers and target.group.seat.role == SiteRole.OVERTAKEN:
        output.note(f"the changes of {group} that only {target.name} has are discarded")
    # Without the other site, the changes here are the newest that are left.
    _take_over(target, options, force=force, discard=target.site.answers)


@submits_tasks
def try_recovery(
    group: Group,
    keep: Annotated[
        str, typer.Option(metavar="TIME", help="Let the copies run for this time once all answer.")
    ] = "0s",
    *,
    options: SubmitOptions,
) -> None:
    """Start copies of a group in a network of their own, and remove them; production goes on."""
    keep_s = duration(keep, "--keep")
    places = asyncio.run(_places(options.datacenter, group))
    target = next((at for at in reversed(places) if not at.serves), None)
    if target is None:
        raise Unreachable(f"{places[0].site.other} has the copies of {group}, and does not answer")
    request = pb.TestGroupRequest(request_id=uuid.uuid4().hex, group=group, keep_s=keep_s)
    _submit(target, "TestGroup", request, options, f"tested at {target.name}")


@submits_tasks
def unprotect(
    group: Group,
    force: Annotated[
        bool, typer.Option("--force", help="End it at one site if the other does not answer.")
    ] = False,
    *,
    options: SubmitOptions,
) -> None:
    """Stop copying a group, and delete its copies; the VMs stay where they are served."""
    places = asyncio.run(_places(options.datacenter, group))
    target = _chosen(places, options.datacenter) or places[0]
    request = pb.UnprotectGroupRequest(request_id=uuid.uuid4().hex, group=group, force=force)
    _submit(target, "UnprotectGroup", request, options, "not copied from now on")


def discard(group: Group, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Give up what a site has of a group that the other one took over by force.

    The site takes copies again from then on.
    """
    site = asyncio.run(_discard(datacenter, group))
    if json:
        output.document({"group": group, "site": site})
    else:
        print(f"{group}: the changes at {site} are discarded, and it takes copies again")


async def _discard(datacenter: str | None, group: str) -> str:
    places = await _places(datacenter, group)
    target = _chosen(places, datacenter) or places[-1]
    await sites_call(target.name, "DiscardGroup", pb.DiscardGroupRequest(group=group))
    return target.name


# Choice of the site


async def _places(datacenter: str | None, group: str) -> list[GroupAt]:
    """Return a group at its sites, once one that has just returned has heard from the other."""
    places = (await Sites.ask(datacenter, of_each_other=True)).group(group)
    with suppress(TimeoutError):
        async with asyncio.timeout(LEARNT_S):
            while sum(at.serves and at.site.answers for at in places) > 1:
                await asyncio.sleep(POLL_S)
                places = (await Sites.ask(datacenter)).group(group)
    return places


def _site(places: Sequence[GroupAt], *, first: bool) -> GroupAt | None:
    return next((at for at in places if at.group.seat.first == first), None)


def _chosen(places: Sequence[GroupAt], datacenter: str | None) -> GroupAt | None:
    """Return the group at the site that the user has named, if any."""
    if datacenter is None:
        return None
    found = next((at for at in places if at.name == datacenter), None)
    if found is None:
        name = places[0].group.name
        raise Unreachable(f"{datacenter} does not answer, or does not have group {name}")
    return found


async def _first_site(datacenter: str | None, group: str) -> GroupAt:
    """Return a group at the site where it was protected, which may have been launched again."""
    places = await _places(datacenter, group)
    first = _site(places, first=True)
    name = places[0].site.other
    if first is None and not places[0].site.answers:
        raise Unreachable(f"{name}, the first site of group {group}, does not answer")
    if first is None and not places[0].serves:
        raise Refused(
            f"{name} has lost group {group}; 'fusion site fail-over {group} --force' starts its "
            "last copy"
        )
    if first is not None and not (_lacks_copy(first) and first.site.answers):
        return first
    output.note(f"{name} has no copy of {group}; waiting for one")
    began_s = asyncio.get_running_loop().time()
    while first is None or _lacks_copy(first):
        await asyncio.sleep(POLL_S)
        places = (await Sites.ask(datacenter)).group(group)
        first, reason = _site(places, first=True), places[0].group.reason
        is_stuck = reason or not (places[0].serves and places[0].site.answers)
        if is_stuck and asyncio.get_running_loop().time() > began_s + LEARNT_S:
            raise FusionError(f"{name} gets no copy of group {group}: {reason or 'none is sent'}")
    return first


def _lacks_copy(at: GroupAt) -> bool:
    return at.group.seat.role == SiteRole.FOLLOWING and at.group.age_s < 0


# Tasks


def _take_over(target: GroupAt, options: SubmitOptions, *, force: bool, discard: bool) -> None:
    group = target.group
    request = pb.FailOverGroupRequest(
        request_id=uuid.uuid4().hex, group=group.name, force=force, discard=discard
    )

    if force and not target.site.answers:
        asyncio.run(_continue_clients(target))
    _submit(target, "FailOverGroup", request, options, f"served by {target.name}")


async def _continue_clients(target: GroupAt) -> None:
    """Have the clients of the other site go on, if their gateway has ended with it."""
    run = find(target.name)
    gateway = start_gateway(run)
    if gateway is None:
        return
    while gateway.poll() is None and not gateway_address(run):  # noqa: ASYNC110
        await asyncio.sleep(POLL_S)
    lost = target.site.other
    if gateway_address(run):
        output.note(f"the clients of {lost} go on; see 'fusion client list -d {target.name}'")
    else:
        output.warning(f"the clients of {lost} cannot go on; see {run.folder}/logs")


def _submit(at: GroupAt, method: str, request: Any, options: SubmitOptions, done: str) -> None:
    """Request a task about a group at one site, and print its outcome."""
    name = at.group.name

    def sender(client: RemoteConnection) -> Send:
        return lambda _: client.call(getattr(SitesStub(client.channel), method), request)

    async def describe(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        recovery = await _recovery(client, outcome)
        if recovery is None or outcome.failures:
            return task_lines(outcome, lambda _: done)
        return list(recovery_lines(recovery, f"{name}: {done}"))

    async def details(client: RemoteConnection, outcome: SubmissionOutcome) -> Row:
        groups = Sites([await site_status(at.name)], {}).groups()
        rows = (group_row(places) for places in groups if places[0].group.name == name)
        recovery = await _recovery(client, outcome)
        return {"site": at.name, "group": next(rows, None), "recovery": recovery}

    options = replace(options, datacenter=at.name)
    submit("group", [name], sender, describe, options, read_details=details)


async def _recovery(client: RemoteConnection, outcome: SubmissionOutcome) -> Row | None:
    """Return the start of VMs that the task of ``outcome`` has carried out, if it has ended."""
    for task in outcome.tasks:
        if task_status(task) not in ENDED:
            continue
        request = ListRecoveriesRequest(group=task.entity)
        reply = await client.call(RecoveriesStub(client.channel).ListRecoveries, request)
        for recovery in reversed(reply.recoveries):
            is_test = recovery.kind == "test"
            if recovery.ended_s >= task.started_s and task.kind == _KINDS[is_test]:
                return recovery_row(recovery)
    return None
