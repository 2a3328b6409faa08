"""The refused plan of a roll over several clusters, on one screen."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.api.operations.rows import Row
from cluster.cli.terminal.text import paragraph
from fusion.base.names import some_of
from fusion.units import format_count, format_duration

#: A screen of 50 lines also has the command, and its error.
MOST_LINES = 48


def overview(plan: Row) -> list[str]:
    """Return the lines of ``plan``. A long one drops the names of VMs, and then further hosts."""
    lines = list(_lines(plan, names_vms=True, all_hosts=True))
    if len(lines) > MOST_LINES:
        lines = list(_lines(plan, names_vms=False, all_hosts=True))
    if len(lines) > MOST_LINES:
        lines = list(_lines(plan, names_vms=False, all_hosts=False))
    return lines


def cluster_line(cluster: Row) -> str:
    """Return the line of a cluster without obstacles."""
    hosts = format_count(len(cluster["hosts"]), "host")
    return f"{cluster['name']}: can be patched, {hosts} in {format_duration(cluster['duration_s'])}"


def _lines(plan: Row, *, names_vms: bool, all_hosts: bool) -> Iterator[str]:
    clusters = plan["clusters"]
    passed = [cluster for cluster in clusters if cluster["passed"]]
    yield from paragraph(
        f"{len(passed)} of {len(clusters)} clusters can be patched; use --cluster to see the "
        "details for one."
    )
    for cluster in passed:
        yield from paragraph(cluster_line(cluster), indent=2)
    refusals: dict[str, list[Row]] = {}
    for refusal in plan["refusals"]:
        refusals.setdefault(refusal["host"], []).append(refusal)
    for cluster in (cluster for cluster in clusters if not cluster["passed"]):
        hosts = [host for host in cluster["hosts"] if host in refusals]
        every = format_count(len(cluster["hosts"]), "host")
        heading = f"{cluster['name']}: blocked on {len(hosts)} of {every}"
        sentences = [f"{host} {_summary(refusals[host], names_vms=names_vms)}" for host in hosts]
        if all_hosts:
            yield from paragraph(heading, indent=2)
            for sentence in sentences:
                yield from paragraph(sentence, "  ", indent=4)
        else:
            yield from paragraph(f"{heading}; {sentences[0]}", indent=2)
    remedies = dict.fromkeys(remedy for each in plan["refusals"] for remedy in each["remedies"])
    if remedies:
        yield from paragraph("; ".join(remedies), "remedies: ", indent=2)
    if passed and plan["notes"]:
        yield from paragraph("The plan for a single cluster also lists its assumptions and risks.")


def _summary(refusals: Sequence[Row], *, names_vms: bool) -> str:
    clauses = []
    for refusal in refusals:
        vms = f" ({some_of(refusal['vms'])})" if names_vms and refusal["vms"] else ""
        clauses.append(refusal["summary"] + vms)
    return "; ".join(clauses)
