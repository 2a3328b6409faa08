"""Page and tables of answers to planners."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import astuple, fields
from pathlib import Path

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.page import document, provenance, section
from cluster.files.reports.tables import Cells, grid
from cluster.studies.answers import Answers, TooLarge
from cluster.studies.replacement import Replacement, format_watts
from cluster.studies.report.basis import basis_section
from cluster.studies.report.losses import loss_section, loss_verdict
from cluster.studies.report.style import style
from cluster.studies.report.tables import Row, write_table
from cluster.studies.resource_names import resource_name
from fusion.base.shared_reasons import SharedReason
from fusion.chaos.experiment.formatting import NOTHING
from fusion.studies.growth import FullWhen, shown_months, soonest_first
from fusion.studies.headroom import FewestHosts, Headroom
from fusion.studies.loss_results import Loss
from fusion.studies.pool_losses import PoolLoss
from fusion.units import format_count, format_size

_MOST_ROWS = 200
_MOST_NAMED = 5
_CLUSTER_FIGURES = (
    *("cluster", "vms", "no_host", "no_disks", "by_hand"),
    *("memory_load", "cpu_load", "cpu_short"),
)


def answers_page(name: str, found: Answers, command: str, versions: Mapping[str, str]) -> Markup:
    """Return the page of ``found`` about the datacenter ``name``."""
    title = f"Failures in {name}" if found.losses else f"What fits in {name}"
    return document(
        title,
        element("header", element("p", "Study", class_="kicker"), element("h1", title)),
        [loss_verdict(written, losses) for written, losses in found.losses.items()],
        [loss_section(written, losses) for written, losses in found.losses.items()],
        section("VMs without a host", _reasons(found.without_room)) if found.without_room else None,
        section("Fewest hosts", _fewest(found.fewest), _conditions(found))
        if found.fewest is not None
        else None,
        section("Power draw with new hosts", _replaced(found.fewest, found.replaced), "on average")
        if found.fewest is not None and found.replaced
        else None,
        section("Room for more VMs", _headroom(found.headroom), f"{found.limits}")
        if found.headroom is not None
        else None,
        section("Months until full", full_when_table(found.full_when), f"{found.limits}")
        if found.full_when is not None
        else None,
        _too_large(found.too_large) if found.too_large is not None else None,
        basis_section(found.basis),
        section("To reproduce", provenance(command, versions)),
        more_style=style(),
    )


def _conditions(found: Answers) -> str:
    new = "new hosts replace the existing ones" if found.new_hosts else ""
    return "; ".join(filter(None, (new, f"{found.limits}")))


def write_answers(found: Answers, folder: Path) -> None:
    """Write a CSV table for each kind of answer."""
    if found.losses:
        write_table(folder / "losses.csv", _loss_rows(found.losses))
        write_table(folder / "cluster-losses.csv", _cluster_rows(found.losses))
        write_table(folder / "left-out.csv", _left_out_rows(found.losses))
    if any(loss.pools for losses in found.losses.values() for loss in losses):
        write_table(folder / "pool-losses.csv", _pool_rows(found.losses))
    if found.headroom is not None:
        write_table(folder / "headroom.csv", _headroom_rows(found.headroom))
    if found.fewest is not None:
        write_table(folder / "fewest-hosts.csv", _fewest_rows(found.fewest))
        write_table(folder / "placement.csv", _placement_rows(found.fewest))
    if found.full_when is not None:
        write_table(folder / "full-when.csv", _full_when_rows(found.full_when))
    if found.too_large is not None:
        write_table(folder / "oversized.csv", _oversized_rows(found.too_large))


def _reasons(reasons: Sequence[SharedReason]) -> Markup:
    rows: list[Cells] = [
        (f"{len(each.vms):,}", ", ".join(each.vms[:_MOST_NAMED]), each.why) for each in reasons
    ]
    return grid("VMs without a host", ("#VMs", "Examples", "Reason"), rows)


def _fewest(found: Sequence[FewestHosts]) -> Markup:
    rows: list[Cells] = [
        (
            each.cluster,
            f"{each.hosts:,}",
            *(
                "more than available" if count is None else f"{count:,}"
                for count in (each.enough, each.with_a_spare)
            ),
            "; ".join([resource_name(each.limit), *each.disks, *each.disks_with_spares]),
        )
        for each in found
    ]
    headings = ("Cluster", "#Hosts", "#Enough", "#With N+1 reserve", "Runs out first")
    return grid("Fewest hosts", headings, rows)


def _replaced(found: Sequence[FewestHosts], replaced: Mapping[str, Replacement]) -> Markup:
    rows: list[Cells] = [
        (
            each.cluster,
            *(
                format_watts(power.watts(count)) if count else NOTHING
                for count in (each.enough, each.if_hosts_fail.hosts)
            ),
            format_watts(power.present_watts),
        )
        for each in found
        if (power := replaced.get(each.cluster))
    ]
    headings = ("Cluster", "#New hosts needed", "#With N+1 reserve", "#Current hosts")
    return grid("Power draw with new hosts", headings, rows)


def _headroom(found: Sequence[Headroom]) -> Markup:
    rows: list[Cells] = [
        (
            f"{format_count(request.vcpus, 'vCPU')}, {format_size(request.size_bytes)}",
            request.vm,
            request.cluster,
            f"{each.now:,}",
            f"{each.after_a_failure:,}",
            each.why,
        )
        for each in found
        for request in (each.size.example.request,)
    ]
    headings = ("Size", "Based on", "Cluster", "#Additional VMs", "#With N+1 reserve", "Limited by")
    return grid("Room for more VMs", headings, rows)


def full_when_table(found: Sequence[FullWhen]) -> Markup:
    """Return the months until clusters are full, the first one first."""
    ordered = soonest_first(found, None)
    rows: list[Cells] = [
        (
            name,
            *(shown_months(runway.months) for runway in runways),
            resource_name(runways[0].limit),
        )
        for name, *runways in ((each.cluster, each.now, each.after_a_failure) for each in ordered)
    ]
    headings = ("Cluster", "#Months", "#With N+1 reserve", "Runs out first")
    return grid("Months until full", headings, rows)


def _too_large(answer: TooLarge) -> Markup:
    rows: list[Cells] = [
        (
            f"{name}",
            f"{has}",
            f"{enough}",
            *(f"{load:.0%}".replace("%", " %") for load in (usual, peak)),
        )
        for name, has, enough, usual, peak in list(_oversized_rows(answer))[1 : _MOST_ROWS + 1]
    ]
    headings = ("VM", "#vCPUs", "#Enough", "#Load, 95th percentile", "#Peak")
    content: Child = grid("Oversized VMs", headings, rows) if rows else "None."
    note = f"{answer.found.freed:,} vCPUs could be reclaimed"
    if answer.found.constant:
        note += "; but all loads are constant, so peaks are unknown"
    if answer.found.assumed:
        note += f"; {answer.found.assumed:,} VMs don't have a load measured over time"
    return section("Oversized VMs", content, note)


def _loss_rows(found: Mapping[str, Sequence[Loss]]) -> Iterator[Row]:
    loads = "memory_load", "cpu_load", "cpu_short"
    yield ("lose", "what", "hosts", "vms", "without_host", *loads, "stay_down")
    for written, losses in found.items():
        for loss in losses:
            yield (
                *(written, loss.what, len(loss.hosts), loss.vms, loss.without_host),
                *(loss.memory_load, loss.cpu_load, loss.cpu_short, len(loss.staying_down)),
            )


def _cluster_rows(found: Mapping[str, Sequence[Loss]]) -> Iterator[Row]:
    yield ("lose", "what", *_CLUSTER_FIGURES, "overfilled")
    for written, losses in found.items():
        for loss in losses:
            for effect in loss.clusters:
                cells = (getattr(effect, name) for name in _CLUSTER_FIGURES)
                yield (written, loss.what, *cells, " ".join(effect.overfilled))


def _left_out_rows(found: Mapping[str, Sequence[Loss]]) -> Iterator[Row]:
    yield ("what", "vm", "why")
    for losses in found.values():
        for loss in losses:
            yield from ((loss.what, vm, each.why) for each in loss.left_out for vm in each.vms)


def _pool_rows(found: Mapping[str, Sequence[Loss]]) -> Iterator[Row]:
    yield ("what", *(each.name for each in fields(PoolLoss)))
    for loss in (loss for losses in found.values() for loss in losses):
        for pool in loss.pools:
            yield (loss.what, *("" if value is None else value for value in astuple(pool)))


def _headroom_rows(found: Sequence[Headroom]) -> Iterator[Row]:
    yield ("cluster", "like", "vcpus", "memory_bytes", "more", "if_any_host_may_fail", "why")
    for each in found:
        request = each.size.example.request
        yield (
            *(request.cluster, request.vm, request.vcpus, request.size_bytes),
            *(each.now, each.after_a_failure, each.why),
        )


def _fewest_rows(found: Sequence[FewestHosts]) -> Iterator[Row]:
    yield ("cluster", "hosts", "used", "enough", "if_any_host_may_fail", "limit")
    for each in found:
        yield (
            *(each.cluster, each.hosts, each.used),
            *("" if count is None else count for count in (each.enough, each.with_a_spare)),
            each.limit,
        )


def _placement_rows(found: Sequence[FewestHosts]) -> Iterator[Row]:
    yield ("cluster", "vm", "host", "host_if_any_may_fail")
    for each in found:
        for vm in each.places or each.places_with_spares:
            yield (each.cluster, vm, each.places[vm], each.places_with_spares.get(vm, ""))


def _full_when_rows(found: Sequence[FullWhen]) -> Iterator[Row]:
    yield ("cluster", "any_host_may_fail", "months", "limit")
    for each in found:
        for may_fail, runway in enumerate((each.now, each.after_a_failure)):
            months = "" if runway.months is None else runway.months
            yield (each.cluster, may_fail, months, runway.limit)


def _oversized_rows(answer: TooLarge) -> Iterator[tuple[object, ...]]:
    yield ("vm", "vcpus", "enough", "p95_load", "peak_load")
    found, names = answer.found, answer.estate.vm_names
    columns = (found.vcpus, found.enough, found.usual_load, found.peak_load)
    for vm, *values in zip(
        found.vms.tolist(), *(column.tolist() for column in columns), strict=True
    ):
        yield (names[vm], *values)
