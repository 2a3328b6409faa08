"""Panels that compare clusters: use, commitment, and whether each survives the loss of a host."""

from __future__ import annotations

from cluster.telemetry.observe.dashboards.vm_counts import RUNNING
from cluster.telemetry.observe.host_states import FAILED_STATES
from cluster.telemetry.observe.panels import (
    ANY_IS_BAD,
    FULLNESS,
    Colour,
    Lines,
    Palette,
    States,
    Unit,
)
from cluster.telemetry.observe.queries import IN_CLUSTERS, Query
from cluster.telemetry.observe.tables import Column, Table
from cluster.telemetry.observe.vrm_gaps import NO_VRM, with_unknown_state

_CPU_USE = f"cluster:fusion_cpu_utilisation:ratio{{{IN_CLUSTERS}}}"
_VCPUS_PER_CORE = f"cluster:fusion_vcpus_per_core:ratio{{{IN_CLUSTERS}}}"
_MEMORY_USE = f"cluster:fusion_physical_memory_utilisation:ratio{{{IN_CLUSTERS}}}"
_MEMORY_COMMITMENT = f"cluster:fusion_memory_commitment:ratio{{{IN_CLUSTERS}}}"

#: Places in ``_ANSWERS``; the worse answer is the higher one.
_TOLERANCE = f"1 - fusion_vrm_tolerates_host_loss{{{IN_CLUSTERS}}}"
_ANSWERS: Palette = (("yes", Colour.GOOD), ("no", Colour.BAD))


def _count(metric: str, states: str) -> str:
    return f'sum by (cluster) ({metric}{{{IN_CLUSTERS}, state=~"{states}"}})'


CLUSTERS_NOW = Table(
    "Clusters",
    "Usage and commitment of each cluster's powered-on hosts. A cluster survives a host loss if "
    "HA could restart all HA VMs after losing any one host. That result can be up to a minute old.",
    (
        Column(_TOLERANCE, "survives host loss", states=_ANSWERS),
        Column(_count("fusion_vrm_hosts", "normal"), "hosts in use"),
        Column(_count("fusion_vrm_hosts", FAILED_STATES), "failed", thresholds=ANY_IS_BAD),
        Column(RUNNING, "VMs"),
        Column(_CPU_USE, "CPU use", Unit.RATIO, FULLNESS, bar=True),
        Column(_VCPUS_PER_CORE, "vCPUs per core", decimals=2),
        Column(_MEMORY_USE, "memory use", Unit.RATIO, FULLNESS, bar=True),
        Column(_MEMORY_COMMITMENT, "memory committed", Unit.RATIO, decimals=1),
    ),
    width=24,
    height=5,
    absent=NO_VRM,
    labels=("cluster",),
    order=("-survives host loss",),
    widths={"failed": 80, "VMs": 80, "survives host loss": 155, "memory committed": 160},
)

CLUSTER_HISTORY = (
    Lines(
        "Utilisation by cluster",
        "Share of each cluster's CPU and physical memory that VMs are using.",
        (Query(_CPU_USE, "{{cluster}} CPU"), Query(_MEMORY_USE, "{{cluster}} memory")),
        Unit.RATIO,
        most=1.0,
    ),
    Lines(
        "Commitment by cluster",
        "vCPUs relative to each cluster's cores, and VM memory relative to its physical memory. "
        "Above 100 %, the cluster is overcommitted.",
        (
            Query(_VCPUS_PER_CORE, "{{cluster}} vCPUs"),
            Query(_MEMORY_COMMITMENT, "{{cluster}} memory"),
        ),
        Unit.RATIO,
    ),
    with_unknown_state(
        States(
            "Survives a host loss",
            "Whether HA could restart all of a cluster's HA VMs after losing any one host.",
            (Query(_TOLERANCE, "{{cluster}}"),),
            Unit.STATE,
            absent="No cluster has HA VMs, or the VRM is not responding",
            states=_ANSWERS,
        )
    ),
)
