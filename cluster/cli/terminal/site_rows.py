"""Sites and their groups of VMs, as documents and tables."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from cluster.api.operations.rows import Row
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from fusion.base.names import some_of
from fusion.units import format_duration, format_size

if TYPE_CHECKING:
    from cluster.api.operations.sites import Sites

#: VMs of one step that a line names; the rest are counted.
VMS_NAMED = 6


def group_columns(rows: Sequence[Row]) -> list[Column]:
    def times(key: str) -> list[str]:
        return ["-" if row[key] is None else format_duration(round(row[key])) for row in rows]

    def sizes(key: str) -> list[str]:
        return [format_size(row[key]) for row in rows]

    return [
        Column("GROUP", [row["name"] for row in rows], shortest=SHORTEST_NAME),
        Column("STATE", [row["state"] for row in rows], coloured=True),
        Column("SERVED BY", [row["served_by"] for row in rows]),
        Column("COPY AT", [row["copied_to"] for row in rows], dispensable=2),
        Column("VMS", [str(len(row["vms"])) for row in rows], right=True, dispensable=1),
        Column("SIZE", sizes("size_bytes"), right=True),
        Column("EVERY", times("interval_s"), right=True),
        Column("AGE", times("age_s"), right=True),
        Column("NEXT", times("next_s"), right=True),
        Column("LAST COPY", sizes("copied_bytes"), right=True, dispensable=3),
    ]


def pair_lines(sites: Sites) -> Iterator[str]:
    """Yield a line for each pair of sites."""
    seen = set[str]()
    for site in sites.paired:
        if site.site in seen:
            continue
        other = sites.named(site.other)
        if other is not None and other.other != site.site:
            state = f"{site.other} is not paired with {site.site}; see 'fusion site pair'"
        elif site.answers:
            state = "both are reachable"
        elif other is not None:
            state = "the site link is down"
        else:
            since = f" for {format_duration(round(site.silent_s))}" if site.silent_s >= 0 else ""
            state = f"{site.other} has not responded{since}"
        if other is not None and other.other == site.site:
            seen.add(site.other)
        yield f"{site.site} and {site.other}: {state}"
    for site in sites.paired:
        if site.ended:
            yield (
                f"{site.site} has stopped protecting {some_of(site.ended)}; {site.other} may "
                "still have replicas"
            )


def group_remarks(row: Row, sites: Sites) -> Iterator[str]:
    """Yield what an operator has to know about a group beyond its row."""
    name = row["name"]
    serving = sites.named(row["served_by"])
    if row["ended"]:
        old = row["copied_to"]
        yield (
            f"{row['served_by']} has stopped protecting {name} and is running its VMs; use "
            f"'fusion site discard {name}' to delete the old VMs at {old}, or 'fusion site "
            f"unprotect {name} --force' to keep them there under new names"
        )
    elif serving is not None and all(group.name != name for group in serving.groups):
        yield (
            f"{name} isn't running at either site because {serving.site} has lost the group; use "
            f"'fusion site fail-over {name} --force' to start its last copy, or 'fusion site "
            f"unprotect {name} --force' to delete that copy"
        )
    elif row["state"] == "overtaken":
        yield (
            f"replication of {name} has stopped because {row['copied_to']} has changes that "
            f"{row['served_by']} doesn't; discard them with 'fusion site discard {name}' or "
            f"'fusion site fail-back {name}'"
        )
    elif row["reason"]:
        yield f"{name}: {row['reason']}"
    if row["uncopied"] and row["age_s"] is not None:
        yield f"{name} has no copy of {some_of(row['uncopied'])} yet"


def recovery_lines(row: Row, title: str) -> Iterator[str]:
    """Yield the result of a start of a group, and a line for each step."""
    bound = f" (expected at most {format_duration(row['bound_s'])})" if row["bound_s"] else ""
    copy = f"from a copy that was {format_duration(round(row['copy_age_s']))} old"
    loss = {
        "forced": f"{copy}; later changes were lost",
        "test": f"{copy}; the test VMs have been removed",
    }.get(row["kind"], "no data was lost")
    yield f"{title} after {format_duration(row['took_s'])}{bound}"
    for number, step in enumerate(row["steps"], 1):
        more = len(step["vms"]) - VMS_NAMED
        names = ", ".join(step["vms"][:VMS_NAMED]) + (f" and {more} more" if more > 0 else "")
        at_s = step["answered_s"]
        when = "no response" if at_s is None else f"responded after {format_duration(at_s)}"
        yield f"  {number}. {names}: {when}"
    yield f"  {loss}"
    if row["uncopied"]:
        yield (
            "  not recovered, and removed from the group because no copy exists: "
            f"{some_of(row['uncopied'])}"
        )
