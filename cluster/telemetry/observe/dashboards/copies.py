"""Row with the ages of all copies: of replicated local disks, and of groups at a second site."""

from __future__ import annotations

from cluster.telemetry.observe import features
from cluster.telemetry.observe.dashboard import PanelRow
from cluster.telemetry.observe.panels import ANY_IS_BAD, Lines, Unit
from cluster.telemetry.observe.queries import HERE, Query, relabelled
from cluster.telemetry.observe.tables import Column, Table


def _named(metric: str, label: str) -> str:
    """Return ``metric`` with the label ``copy``, which has ``label`` and its value."""
    return relabelled(f"{metric}{{{HERE}}}", "copy", f"{label} ${{1}}", label, "(.+)")


_AGES = (
    f"{_named('fusion_datastore_copy_age_seconds', 'datastore')}"
    f" or {_named('fusion_site_copy_age_seconds', 'group')}"
)
_NONE = "No complete copy, or the VRM is not responding"

COPIES = PanelRow(
    "Copies",
    (
        Table(
            "Current copy age",
            "How far back a failover would lose writes right now (emulated), and the VMs on "
            "replicated datastores that have no copy.",
            (
                Column(_AGES, "age", Unit.DURATION),
                Column(
                    _named("fusion_datastore_uncopied_vms", "datastore"),
                    "VMs without a copy",
                    thresholds=ANY_IS_BAD,
                ),
            ),
            absent=_NONE,
            labels=("copy",),
            order=("-age",),
            titles={"copy": "copy of"},
        ),
        Lines(
            "Copy age over time",
            "Age of the oldest copy that a failover would use. It grows while replication is "
            "failing.",
            (Query(_AGES, "{{copy}}"),),
            Unit.DURATION,
            absent=_NONE,
        ),
    ),
    features.COPIES,
)
