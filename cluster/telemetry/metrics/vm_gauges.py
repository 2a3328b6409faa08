"""Metrics of VMs from columns with one entry per VM."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet
from fusion.arrays import Floats, Ints


def vm_gauges(
    columns: Iterable[tuple[str, str, Ints | Floats]],
    host_row: Ints,
    vm_number: Ints,
    labels: Sequence[LabelSet],
    rows: Mapping[tuple[int, int], int],
) -> Iterator[Metric]:
    """Yield a gauge for each of ``columns`` (name, documentation, values).

    ``rows`` has the place of a VM's labels, by row of its host and number; VMs that are not there
    have left the host.
    """
    owners = zip(host_row.tolist(), vm_number.tolist(), strict=True)
    places = [rows.get(owner, -1) for owner in owners]
    for name, documentation, column in columns:
        family = Metric(name, documentation, "gauge")
        family.samples = [
            Sample(name, labels[place], value)
            for place, value in zip(places, column.tolist(), strict=True)
            if place >= 0
        ]
        yield family
