"""Answers to the question for the fewest hosts, as text."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from cluster.cli.terminal.text import paragraph
from cluster.studies.resource_names import limited_by, resource_name
from fusion.policy.availability.lost_votes import QUORUM
from fusion.studies.headroom import FewestHosts
from fusion.units import format_count


def fewest_text(found: FewestHosts, tolerated: int | None, *, new: bool = False) -> Iterator[str]:
    """Yield the answer for a cluster; ``tolerated`` is the number of hosts that may fail, ``None``
    if both numbers are wanted. If the hosts are ``new``, they replace all present ones.
    """
    yield from _numbers(found, tolerated, new=new)
    for sentence in (*found.disks, *(found.disks_with_spares if tolerated != 0 else ())):
        yield from paragraph(sentence, "  ")


def _numbers(found: FewestHosts, tolerated: int | None, *, new: bool) -> Iterator[str]:
    enough, spare = found.enough, found.with_a_spare
    if enough is None:
        if new:
            yield f"{found.cluster}: its VMs don't fit on hosts of this type, however many you add"
            return
        limit = limited_by(found.limit)
        yield f"{found.cluster}: even all {found.hosts:,} hosts aren't enough at peak load; {limit}"
        return
    if not enough:
        yield f"{found.cluster}: {_hosts(0, found, new=new)} are enough; it has no VMs"
        return
    if tolerated is not None:
        yield from _reasoned(found, tolerated, new=new)
        yield from _further(found, tolerated)
        return
    if spare is not None:
        failing = f"{spare:,} to tolerate one host failure (N+1)"
    elif found.voters or found.lacks_vrm_vms or found.limit_with_spares:
        failing = "can't tolerate a host failure"
    elif found.at_least_with_a_spare > found.hosts:
        failing = "can't tolerate a host failure: the VMs wouldn't fit on the remaining hosts"
    else:
        failing = "no placement was found that tolerates one host failure"
    bound = f" (the lower bound is {found.at_least:,})" if found.at_least < enough else ""
    hosts = _hosts(enough, found, new=new)
    yield f"{found.cluster}: {hosts} {_are(enough)} enough{bound}; {failing}"
    if not found.disks:
        yield f"  {resource_name(found.limit)} would run out first"
    yield from _further(found, 1)


def _reasoned(found: FewestHosts, tolerated: int, *, new: bool) -> Iterator[str]:
    """Yield the number of hosts, what decides about it, and why fewer are not enough."""
    needed, least = found.enough, found.at_least
    if tolerated:
        found = replace(found, limit=QUORUM) if found.voters else found
        found = replace(found, limit=found.limit_with_spares or found.limit)
        needed, least = found.if_hosts_fail.hosts, found.if_hosts_fail.at_least
    if tolerated and (found.lacks_vrm_vms or (new and needed is None and found.limit_with_spares)):
        yield (
            f"{found.cluster}: can't tolerate the failure of any {_number(tolerated)}, however "
            "many hosts you add"
        )
        return
    if needed is None and found.hosts == 1:
        yield f"{found.cluster}: only has one host, so it can't tolerate a host failure"
        return
    if needed is None and least <= found.hosts:
        yield (
            f"{found.cluster}: no placement was found on its {found.hosts:,} hosts that tolerates "
            f"the failure of any {_number(tolerated)}; {limited_by(found.limit)}"
        )
        return
    if needed is None:
        yield (
            f"{found.cluster}: even all {found.hosts:,} hosts aren't enough to tolerate the "
            f"failure of any {_number(tolerated)}; {limited_by(found.limit)}"
        )
        return
    may_fail = f", allowing for the failure of any {_number(tolerated)}" if tolerated else ""
    hosts = _hosts(needed, found, new=new)
    yield f"{found.cluster}: {hosts} {_are(needed)} enough{may_fail}; {limited_by(found.limit)}"
    fewer = needed - 1
    if least < needed:
        yield f"  {least:,} may be enough, but no placement was found for {fewer:,}"
    elif fewer and tolerated and found.enough is not None and found.enough <= fewer:
        lost = "a host" if tolerated == 1 else f"{tolerated} hosts"
        yield f"  with {fewer:,}, cluster {found.cluster} could not tolerate the loss of {lost}"
    elif fewer and not found.disks:
        yield f"  with {fewer:,}, not all VMs in cluster {found.cluster} would fit"


def _further(found: FewestHosts, tolerated: int) -> Iterator[str]:
    """Yield what the number of hosts depends on later, and what it does not change."""
    counts = [
        (months, later.if_hosts_fail if tolerated else later.enough)
        for months, later in found.later.items()
    ]
    if counts:
        told = [
            f"{'never enough' if count is None else f'{count:,}'} after {months} months"
            for months, count in counts
        ]
        may_fail = f", allowing for the failure of any {_number(tolerated)}" if tolerated else ""
        yield from paragraph(f"hosts needed at this growth rate: {', '.join(told)}{may_fail}", "  ")
    if found.voters and tolerated:
        yield (
            f"  quorum requires {found.voters:,} hosts to survive the failure of any "
            f"{_number(tolerated)}"
        )
    if found.lacks_vrm_vms and tolerated:
        yield from paragraph(
            f"HA can't restart anything without the VRM; vrm.vms needs {tolerated + 1} VMs on "
            f"different hosts to survive the failure of any {_number(tolerated)}",
            "  ",
        )
    if found.storage:
        yield from paragraph(f"regardless of the number of hosts, {found.storage}", "  ")


def _hosts(count: int, found: FewestHosts, *, new: bool) -> str:
    if new:
        return f"{format_count(count, 'new host')} instead of the current {found.hosts:,}"
    return f"{count:,} of {format_count(found.hosts, 'host')}"


def _number(hosts: int) -> str:
    return "one host" if hosts == 1 else f"{hosts} hosts"


def _are(count: int) -> str:
    return "is" if count == 1 else "are"
