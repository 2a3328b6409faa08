"""Overview of an estate as text."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.cli.study.arguments import StudyArguments
from cluster.cli.study.basis import basis_text
from cluster.cli.study.datastores import datastores_text
from cluster.cli.terminal import columns, output
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.text import paragraph, table_width
from cluster.files.datacenter.loader import CheckedFile
from cluster.studies.basis import Basis
from cluster.studies.overview import Overview, overview_of
from cluster.studies.overview_phrases import (
    after_loss,
    findings,
    fullest_host,
)
from cluster.studies.resource_names import format_filling
from fusion.studies.estate import Estate
from fusion.studies.overview import ClusterOverview

#: VMs of an estate with an overview, which takes some 100 us for each.
MOST_VMS = 100_000


def begin(
    arguments: StudyArguments, checked: CheckedFile, estate: Estate, basis: Basis
) -> Overview | None:
    """Return the overview of a file with this ``estate``, and print it where it comes first.

    There is none of estates for which it would take longer than their study.
    """
    if estate.vms > MOST_VMS:
        output.note(f"note: overview skipped because there are more than {MOST_VMS:,} VMs")
        return None
    found = overview_of(checked, estate, basis.until_s)
    if arguments.begins_with_overview and not arguments.json:
        for line in (*overview_text(found), *basis_text(basis)):
            output.sentence(line)
        print(flush=True)  # the rest can take a while
    return found


def overview_text(found: Overview) -> Iterator[str]:
    """Yield all clusters, the fullest datastores, and what to know about them."""
    yield from _clusters(found.clusters)
    yield from datastores_text(found.datastores)
    yield ""
    for finding in findings(found):
        yield from paragraph(str(finding), indent=2)


def _clusters(found: Sequence[ClusterOverview]) -> Iterator[str]:
    table = [
        Column("CLUSTER", [each.name for each in found], shortest=SHORTEST_NAME),
        Column("HOSTS", [f"{each.hosts:,}" for each in found], right=True, dispensable=2),
        Column("VMS", [f"{each.vms:,}" for each in found], right=True, dispensable=3),
        Column("CPU", [format_filling(each.cpu_load) for each in found], right=True),
        Column("MEMORY", [format_filling(each.memory_load) for each in found], right=True),
        Column(
            "VCPUS/CORE",
            [f"{each.vcpus_per_core:.1f}" for each in found],
            right=True,
            dispensable=1,
        ),
        Column("IF 1 DIES", [after_loss(each) for each in found], right=True),
        Column("FULLEST HOST", [fullest_host(each) for each in found], dispensable=4),
    ]
    return columns.lines(table, table_width())
