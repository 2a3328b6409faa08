"""Metrics of the groups of VMs that two sites replicate."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from prometheus_client.core import GaugeMetricFamily, Metric

from cluster.rpc.v1 import sites_pb2 as pb
from fusion.policy.sites import SiteRole

#: Name, help and value of each metric of a group; a negative value is left out.
_OF_GROUPS: tuple[tuple[str, str, Callable[[pb.SiteGroup], float]], ...] = (
    (
        "fusion_site_copy_age_seconds",
        "Age of a group's last complete copy (emulated seconds)",
        lambda group: group.age_s,
    ),
    (
        "fusion_site_copy_interval_seconds",
        "A group's RPO: the maximum allowed age of its last copy (emulated seconds)",
        lambda group: group.interval_s,
    ),
    (
        "fusion_site_copy_late",
        "1 while a group has no complete copy within its interval",
        lambda group: float(group.late),
    ),
    (
        "fusion_site_copy_bytes",
        "Bytes sent for a group's last copy",
        lambda group: group.copied_bytes,
    ),
    ("fusion_site_group_bytes", "Total size of a group's volumes", lambda group: group.bytes),
)


def site_metrics(datacenter: str, status: pb.SitesStatus) -> Iterator[Metric]:
    """Yield the metrics of one site; they have no samples without another one."""
    for name, text, value in _OF_GROUPS:
        family = GaugeMetricFamily(name, text, labels=["datacenter", "group"])
        for group in status.groups:
            if value(group) >= 0:
                family.add_metric([datacenter, group.name], value(group))
        yield family
    roles = GaugeMetricFamily(
        "fusion_site_group_role",
        "1 for this site's current role for a group",
        labels=["datacenter", "group", "state"],
    )
    for group in status.groups:
        for role in SiteRole:
            roles.add_metric([datacenter, group.name, role], float(group.seat.role == role))
    yield roles
    answers = GaugeMetricFamily(
        "fusion_site_peer_up",
        "1 while the other site is responding; only reported if there are site groups",
        labels=["datacenter", "site"],
    )
    if status.groups:
        answers.add_metric([datacenter, status.other], float(status.answers))
    yield answers
