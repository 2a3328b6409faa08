"""Orders about a protected group: tests, changes of its site, and the end of its copies.

Each chooses the site that gets the order. ``named`` is the site that the operator has named.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from cluster.api import values
from cluster.api.connection import Connection, SiteDirectory
from cluster.api.errors import Unreachable
from cluster.api.operations.rows import Row
from cluster.api.operations.sites import ask_sites
from cluster.api.operations.tasks import ENDED
from cluster.rpc.site_groups import GroupAt
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.recoveries_pb2 import ListRecoveriesRequest, Recovery
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesStub
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from fusion.errors import FusionError, Refused
from fusion.policy.sites import SiteRole

POLL_S = 0.2
#: Time in which a site that has returned learns the state of its groups.
LEARNT_S = 15.0

#: Kinds of the tasks that start a group, by whether that is a test.
_KINDS = {False: "site.fail-over", True: "site.test"}


@dataclass(frozen=True, slots=True)
class GroupOrder:
    """An order about ``group``, to be sent over a connection to ``site``."""

    site: str
    group: str
    method: str
    request: pb.FailOverGroupRequest | pb.TestGroupRequest | pb.UnprotectGroupRequest

    async def send(self, connection: Connection) -> vrm.Task:
        self.request.request_id = connection.request_id()
        task: vrm.Task = await connection.call(
            getattr(SitesStub(connection.channel), self.method), self.request
        )
        return task


def take_over_order(
    site: str, group: str, *, force: bool = False, discard: bool = False
) -> GroupOrder:
    """Return the order for ``site`` to serve a group, whatever the sites would say of it."""
    request = pb.FailOverGroupRequest(group=group, force=force, discard=discard)
    return GroupOrder(site, group, "FailOverGroup", request)


def trial_order(site: str, group: str, keep_s: float = 0.0) -> GroupOrder:
    """Return the order for ``site`` to test its copies of a group."""
    return GroupOrder(site, group, "TestGroup", pb.TestGroupRequest(group=group, keep_s=keep_s))


async def discard_changes(connection: Connection, group: str) -> None:
    """Give up what only the site of ``connection`` has of a group."""
    request = pb.DiscardGroupRequest(group=group)
    await connection.call(SitesStub(connection.channel).DiscardGroup, request)


async def fail_over(
    directory: SiteDirectory, group: str, named: str | None = None, *, force: bool = False
) -> GroupOrder:
    """Return the order to start a group at its second site, or at the one ``named``."""
    values.switch(force, "force")
    places = await _places(directory, group)
    target = _chosen(places, named) or _site(places, first=False) or places[0]
    if target.serves and target is places[0] and not force:
        back = "fail-over" if target.group.seat.first else "fail-back"
        hint = f"'fusion site {back} {group}' moves it to {target.site.other}"
        if not target.site.answers:
            hint = f"{target.site.other} is not responding"
        raise Refused(f"group {group} is already served by {target.name}; {hint}")
    return await _take_over(directory, target, force=force, discard=False)


async def fail_back(
    directory: SiteDirectory,
    group: str,
    *,
    force: bool = False,
    note: Callable[[str], None] = lambda _: None,
) -> GroupOrder:
    """Return the order to start a group at the site where it was protected."""
    values.switch(force, "force")
    target = await _first_site(directory, group, note)
    if target.serves:
        raise Refused(f"group {group} is already served by its first site, {target.name}")
    if not (target.site.answers or force):
        raise Unreachable(
            f"{target.site.other} is not responding to {target.name}. If it no longer serves "
            f"group {group}, use --force; you'll lose any changes that weren't copied to "
            f"{target.name}"
        )
    if target.site.answers and target.group.seat.role == SiteRole.OVERTAKEN:
        note(f"changes to {group} that exist only at {target.name} are discarded")
    # Without the other site, the changes here are the newest that are left.
    return await _take_over(directory, target, force=force, discard=target.site.answers)


async def try_recovery(
    directory: SiteDirectory, group: str, keep: values.Duration = 0.0
) -> GroupOrder:
    """Return the order to start copies of a group in a network of their own."""
    keep_s = values.duration(keep, "--keep")
    places = await _places(directory, group)
    target = next((at for at in reversed(places) if not at.serves), None)
    if target is None:
        raise Unreachable(f"{places[0].site.other} has the copies of {group} but is not responding")
    return trial_order(target.name, group, keep_s)


async def unprotect(
    directory: SiteDirectory, group: str, named: str | None = None, *, force: bool = False
) -> GroupOrder:
    """Return the order to stop copying a group."""
    request = pb.UnprotectGroupRequest(group=group, force=values.switch(force, "force"))
    places = await _places(directory, group)
    target = _chosen(places, named) or places[0]
    return GroupOrder(target.name, group, "UnprotectGroup", request)


async def discard(directory: SiteDirectory, group: str, named: str | None = None) -> str:
    """Give up what a site has of a group that the other one took by force; return that site."""
    places = await _places(directory, group)
    target = _chosen(places, named) or places[-1]
    async with directory.connect(target.name) as connection:
        await discard_changes(connection, group)
    return target.name


async def recovery_of(connection: Connection, task: Row) -> Row | None:
    """Return the start of VMs that ``task`` has carried out, if it has ended."""
    if task["status"] not in ENDED:
        return None
    request = ListRecoveriesRequest(group=task["entity"])
    reply = await connection.call(RecoveriesStub(connection.channel).ListRecoveries, request)
    for recovery in reversed(reply.recoveries):
        if (
            recovery.ended_s >= task["started_s"]
            and task["kind"] == _KINDS[recovery.kind == "test"]
        ):
            return recovery_row(recovery)
    return None


def recovery_row(recovery: Recovery) -> Row:
    """Return a start of a group as ``--json`` prints it; times count from the order."""

    def after(instant_s: float) -> float | None:
        return instant_s - recovery.began_s if instant_s >= 0 else None

    return {
        "kind": recovery.kind,
        "took_s": after(recovery.ended_s),
        "bound_s": recovery.bound_s or None,
        "copy_age_s": max(recovery.began_s - recovery.copy_s, 0.0),
        "steps": [
            {
                "vms": list(step.vms),
                "started_s": after(step.started_s),
                "answered_s": after(step.answered_s),
            }
            for step in recovery.steps
        ],
        "uncopied": list(recovery.uncopied),
        "problem": recovery.problem or None,
    }


async def _take_over(
    directory: SiteDirectory, target: GroupAt, *, force: bool, discard: bool
) -> GroupOrder:
    if force and not target.site.answers:
        await directory.continue_clients(target.name, target.site.other)
    return take_over_order(target.name, target.group.name, force=force, discard=discard)


async def _places(directory: SiteDirectory, group: str) -> list[GroupAt]:
    """Return a group at its sites, once one that has just returned has heard from the other."""
    places = (await ask_sites(directory, of_each_other=True)).group(group)
    with suppress(TimeoutError):
        async with directory.clock.timeout(LEARNT_S):
            while sum(at.serves and at.site.answers for at in places) > 1:
                await directory.clock.sleep(POLL_S)
                places = (await ask_sites(directory)).group(group)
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
        raise Unreachable(f"{datacenter} is not responding or doesn't have group {name}")
    return found


async def _first_site(directory: SiteDirectory, group: str, note: Callable[[str], None]) -> GroupAt:
    """Return a group at the site where it was protected, which may have been launched again."""
    places = await _places(directory, group)
    first = _site(places, first=True)
    name = places[0].site.other
    if first is None and not places[0].site.answers:
        raise Unreachable(f"{name}, the first site of group {group}, is not responding")
    if first is None and not places[0].serves:
        raise Refused(
            f"{name} has lost group {group}; 'fusion site fail-over {group} --force' starts its "
            "last copy"
        )
    if first is not None and not (_lacks_copy(first) and first.site.answers):
        return first
    note(f"{name} has no copy of {group}; waiting for one")
    began_s = directory.clock.now()
    while first is None or _lacks_copy(first):
        await directory.clock.sleep(POLL_S)
        places = (await ask_sites(directory)).group(group)
        first, reason = _site(places, first=True), places[0].group.reason
        is_stuck = reason or not (places[0].serves and places[0].site.answers)
        if is_stuck and directory.clock.now() > began_s + LEARNT_S:
            raise FusionError(
                f"{name} isn't receiving a copy of group {group}: {reason or 'none is being sent'}"
            )
    return first


def _lacks_copy(at: GroupAt) -> bool:
    return at.group.seat.role == SiteRole.FOLLOWING and at.group.age_s < 0
