"""Page and tables of a relocation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from cluster.files.datacenter.carried import Dropped
from cluster.files.datacenter.moves.after_file import FILE_NAME, AfterFile
from cluster.files.datacenter.resolved import resolved_text
from cluster.files.output_files import reported, write_output
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import document, provenance, section
from cluster.files.reports.tables import Cells, grid
from cluster.studies.basis import Basis
from cluster.studies.overview_phrases import after_loss
from cluster.studies.relocation import MOST_WRITTEN
from cluster.studies.relocation_phrases import (
    details,
    headline,
    sentences,
    wave_rows,
)
from cluster.studies.report.answers import full_when_table
from cluster.studies.report.basis import basis_section
from cluster.studies.report.dropped import dropped_section
from cluster.studies.report.overview import DATASTORE_HEADINGS, datastore_cells
from cluster.studies.report.style import style
from cluster.studies.report.tables import Row, write_table
from cluster.studies.resource_names import format_filling, resource_name
from fusion.base.names import capitalised
from fusion.studies.capacity.limits import Limits
from fusion.studies.relocation.result import Filled, Relocation
from fusion.units import format_size

#: Rows of a table in the page, and VMs in one of them; the CSV tables have all.
_MOST_ROWS, _MOST_NAMED = 200, 5

# A heading that begins with # is that of a numeric column.
_LOADS = "#CPU", "#Memory", "#If one host dies"


def relocation_page(
    found: Relocation,
    tolerated: int | None,
    limits: Limits,
    command: str,
    versions: Mapping[str, str],
    *,
    basis: Basis,
    dropped: Sequence[Dropped],
) -> Markup:
    """Return the page of an answer that observes ``limits``; ``tolerated`` is 0 if no host needs to
    be spare.
    """
    answer = headline(found, tolerated)
    title = capitalised(answer)
    short, about = list(details(found, tolerated)), list(sentences(found))
    stores = datastore_cells(found.datastores)[:_MOST_ROWS]
    return document(
        title,
        element("header", element("p", "Study", class_="kicker"), element("h1", title)),
        element("ul", [element("li", each) for each in short]) if short else None,
        section("VMs that do not fit", _left_out(found)) if found.left_out else None,
        section(
            "Clusters", _clusters(found), "; ".join(filter(None, ("after the move", f"{limits}")))
        ),
        section("Datastores", grid("Datastores", DATASTORE_HEADINGS, stores), "after the move")
        if stores
        else None,
        section(
            "Waves",
            _waves(found),
            "clusters after each wave; see moved-vms.csv for the VMs",
        )
        if len(found.steps) > 1
        else None,
        section("Before the move", element("ul", [element("li", each) for each in about]))
        if about
        else None,
        section("Months until full", full_when_table(found.full_when), "after the move")
        if found.full_when is not None
        else None,
        dropped_section(dropped),
        basis_section(basis),
        section("To reproduce", provenance(command, versions)),
        more_style=style(),
    )


def write_relocation(found: Relocation, after: AfterFile | None, folder: Path) -> None:
    """Write ``moved-vms.csv`` and ``waves.csv``, and the new platform with all VMs that fit."""
    write_table(folder / "moved-vms.csv", _vm_rows(found))
    write_table(folder / "waves.csv", _wave_rows(found))
    if after is not None:
        for path, text in after.texts():
            with reported(folder / path):
                (folder / path).parent.mkdir(exist_ok=True)
            write_output(folder / path, text)
    elif len(found.datacenter.vms) <= MOST_WRITTEN:
        write_output(folder / FILE_NAME, resolved_text(found.datacenter, with_secrets=False))


def _left_out(found: Relocation) -> Markup:
    rows: list[Cells] = [
        (f"{len(each.vms):,}", ", ".join(each.vms[:_MOST_NAMED]), each.why)
        for each in found.left_out[:_MOST_ROWS]
    ]
    return grid("VMs that do not fit", ("#VMs", "Examples", "Reason"), rows)


def _clusters(found: Relocation) -> Markup:
    rows: list[Cells] = [
        (
            each.filled.cluster,
            ", ".join(each.sources),
            f"{each.hosts:,}",
            f"{each.filled.vms:,}",
            *_loads(each.filled),
            resource_name(each.limit),
        )
        for each in found.destinations
    ]
    headings = "Cluster", "From", "#Hosts", "#VMs", *_LOADS, "Runs out first"
    return grid("Clusters", headings, rows)


def _waves(found: Relocation) -> Markup:
    rows: list[Cells] = [
        (
            each.wave,
            f"{each.vms:,}",
            format_size(each.memory_bytes),
            each.sources,
            each.after.cluster,
            *_loads(each.after),
            f"{each.free_hosts:,}",
        )
        for each in wave_rows(found)[:_MOST_ROWS]
    ]
    headings = "Wave", "#VMs", "#VM memory", "From", "To", *_LOADS, "#Old hosts freed"
    return grid("Waves", headings, rows)


def _loads(found: Filled) -> Cells:
    return format_filling(found.cpu_load), format_filling(found.memory_load), after_loss(found)


def _vm_rows(found: Relocation) -> Iterator[Row]:
    yield ("vm", "from", "wave", "cluster", "host", "new_name", "memory_bytes", "why_not")
    why_not = {vm: each.why for each in found.left_out for vm in each.vms}
    for each in found.vms:
        yield (
            *(each.vm, each.source, each.wave, each.cluster, each.host),
            *(each.name if each.name != each.vm else "", each.memory_bytes),
            why_not.get(each.vm, ""),
        )


def _wave_rows(found: Relocation) -> Iterator[Row]:
    yield (
        *("wave", "cluster", "vms", "memory_bytes", "cpu_load", "memory_load"),
        *("any_host_may_fail", "free_hosts"),
    )
    for each in wave_rows(found):
        after = each.after
        yield (
            *(each.wave, after.cluster, each.vms, each.memory_bytes),
            *(after.cpu_load, after.memory_load, int(after.survives), each.free_hosts),
        )
