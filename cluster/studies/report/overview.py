"""Section of a page with the overview of an estate, and its tables."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from cluster.files.reports.charts.elements import Child, Markup, element, percent
from cluster.files.reports.page import section
from cluster.files.reports.tables import Cells, folded_table
from cluster.studies.overview import Overview
from cluster.studies.overview_phrases import (
    Finding,
    after_loss,
    findings,
    fullest_host,
)
from cluster.studies.report.tables import Row, write_table
from cluster.studies.resource_names import (
    format_capacity,
    format_filling,
    format_part,
    resource_name,
)
from fusion.storage.datastores import DatastoreUse
from fusion.units import format_count

#: Rows of a table in the page; the CSV tables have all.
_MOST_ROWS = 50

#: Share from which a bar warns.
_NEARLY_FULL = 0.9


def overview_section(found: Overview, *, leads: bool = True) -> Markup:
    """Return what fills up first and why, then the clusters and the datastores in use.

    The first finding stands out if the overview ``leads`` its page.
    """
    told, led = list(findings(found)), int(leads)
    return section(
        "Overview",
        element(
            "div",
            [
                element("div", element("p", _finding(first)), class_="verdict")
                for first in told[:led]
            ],
            element(
                "ul", [element("li", _finding(each)) for each in told[led:]], class_="findings"
            ),
            _table("Clusters", "cluster", _CLUSTERS, list(_clusters(found))),
            element("p", _EXPLAINED, class_="note"),
            _table(
                "Datastores", "datastore", DATASTORE_HEADINGS, datastore_cells(found.datastores)
            ),
            class_="estate",
        ),
        "at the start, fullest first",
    )


def write_overview(found: Overview, folder: Path) -> None:
    """Write ``clusters.csv`` and ``datastores.csv``, with the names of JSON documents."""
    write_table(folder / "clusters.csv", _cluster_rows(found))
    write_table(folder / "datastores.csv", _datastore_rows(found))


# A heading that begins with # is that of a numeric column.
_CLUSTERS = (
    *("Cluster", "Fullest resource", "After a host failure", "#CPU", "#Memory"),
    *("#vCPUs per core", "#Hosts", "#VMs", "#Without HA", "Fullest host"),
)
DATASTORE_HEADINGS = "Datastore", "If all volumes fill up", "#In use", "#Size", "#Volumes"

_EXPLAINED = (
    "CPU: the VMs' demand in their busiest half hour, or their reservation. After a host failure: "
    "the utilisation of the remaining hosts in the worst case."
)


def _finding(found: Finding) -> list[Child]:
    return [element("strong", found.fact), f": {found.reason}"]


def _filled(share: float, text: str, *, over: bool = False) -> Markup:
    """Return ``text`` above a bar as long as ``share``."""
    style = "over" if over or share > 1 else "near" if share >= _NEARLY_FULL else ""
    length = percent(min(share, 1.0))
    return element("span", text, class_=f"filled {style}".strip(), style=f"--share: {length}")


def _table(title: str, noun: str, headings: tuple[str, ...], rows: list[Cells]) -> Markup | None:
    more = f"; first {_MOST_ROWS} shown, see {noun}s.csv for all" if len(rows) > _MOST_ROWS else ""
    note = f"{format_count(len(rows), noun)}{more}"
    return folded_table(title, note, headings, rows[:_MOST_ROWS], least=_MOST_ROWS)


def _clusters(found: Overview) -> Iterator[Cells]:
    for each in found.clusters:
        first = each.first
        yield (
            each.name,
            _filled(
                first.share,
                f"{resource_name(first.resource)} {format_filling(first.share)}".strip(),
            ),
            _filled(
                each.loss.share,
                after_loss(each),
                over=not each.survives,
            ),
            format_filling(each.cpu_load),
            format_filling(each.memory_load),
            f"{each.vcpus_per_core:.1f}",
            f"{each.hosts:,}",
            f"{each.vms:,}",
            f"{each.vms_without_ha:,}",
            fullest_host(each).replace(" %", "\N{NO-BREAK SPACE}%"),
        )


def datastore_cells(uses: Iterable[DatastoreUse]) -> list[Cells]:
    """Return a row for each datastore that is in use."""
    return [
        (
            each.name,
            _filled(each.overcommit, format_part(each.provisioned_bytes, each)),
            format_part(each.allocated_bytes, each),
            format_capacity(each),
            f"{each.volumes:,}",
        )
        for each in uses
        if each.volumes or each.allocated_bytes
    ]


def _cluster_rows(found: Overview) -> Iterator[Row]:
    plain = (
        *("name", "hosts", "hosts_in_use", "vms", "without_host", "cores", "vcpus"),
        *("vcpus_per_core", "memory_bytes", "memory_allocated_bytes", "cpu_load", "memory_load"),
        *("survives", "assumed_loads", "hosts_without_power"),
    )
    later = "hosts_with_assumed_power", "vms_without_ha"
    yield (*plain, "first", "fullest_host", "fullest_host_share", *later)
    for each in found.clusters:
        host = each.fullest_host
        values = (getattr(each, name) for name in plain)
        more = host.host, host.share, each.hosts_with_assumed_power, each.vms_without_ha
        yield (*values, each.first.resource, *more)


def _datastore_rows(found: Overview) -> Iterator[Row]:
    names = "name", "capacity_bytes", "allocated_bytes", "provisioned_bytes", "volumes"
    yield names
    for each in found.datastores:
        yield tuple(getattr(each, name) for name in names)
