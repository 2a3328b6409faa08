"""Metric of guests that hang or have crashed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet
from fusion.settings.guest_faults import GuestFault


def vm_faults(
    faulty: Sequence[tuple[str, int, GuestFault]],
    hosts: Sequence[str],
    labels: Sequence[LabelSet],
    rows: Mapping[tuple[int, int], int],
) -> Metric:
    """Return a sample for each faulty guest; ``rows`` has the place of a VM's labels, by the row of
    its host among ``hosts`` and its number.
    """
    family = Metric(
        "fusion_vm_guest_fault",
        "1 for a guest that has hung, crashed or exceeded its disk timeout, and hasn't recovered",
        "gauge",
    )
    for host, number, fault in faulty:
        row = rows.get((hosts.index(host), number))
        if row is not None:
            labelled = LabelSet({**labels[row], "fault": fault.name.lower()})
            family.samples.append(Sample(family.name, labelled, 1))
    return family
