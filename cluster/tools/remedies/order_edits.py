"""Edits that remove the obstacle of an order."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.tools.remedies.changes import FileChange
from cluster.tools.remedies.edits import (
    Edit,
    in_clusters,
    one_more_host,
    with_arbiter,
    with_soft_rules,
)
from cluster.tools.remedies.shortfalls import Shortfall
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.base.reasons import ObstacleKind
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.chaos.experiment.order_times import blocked_orders
from fusion.chaos.experiment.spec import ROLL_HOSTS
from fusion.hosts.cpu_models import has_all_of
from fusion.policy.rules import matches
from fusion.spec import ClusterSpec, Datacenter

_LACK_HOSTS = (ObstacleKind.ROOM, ObstacleKind.RULE, ObstacleKind.NO_HOST, ObstacleKind.QUORUM)


def remove_obstacles(shortfall: Shortfall, file: WrittenDatacenter) -> Iterator[Edit]:
    """Yield edits against each kind of obstacle; settings come before hardware."""
    datacenter = shortfall.datacenter
    blocked = blocked_orders(shortfall.run.orders)
    for kind in dict.fromkeys(order.obstacle for order in blocked):
        orders = [order for order in blocked if order.obstacle == kind]
        clusters = [
            cluster
            for cluster in datacenter.clusters
            if any(_concerns(order, cluster.name, datacenter) for order in orders)
        ]
        if kind == ObstacleKind.RULE:
            vms = [order.vm for order in orders] if all(order.vm for order in orders) else []
            yield with_soft_rules(file, datacenter, clusters, vms)
        elif kind == ObstacleKind.QUORUM:
            yield with_arbiter(file, datacenter, clusters)
        elif kind == ObstacleKind.CPU_MODEL:
            yield Edit("a CPU baseline", list(_baselines(file, datacenter, clusters)))
        if kind in _LACK_HOSTS:
            names = [cluster.name for cluster in clusters]
            yield one_more_host(file, datacenter, names, shortfall.fault_targets)


def _concerns(order: OperatorRequest, cluster: str, datacenter: Datacenter) -> bool:
    """Return whether ``order`` needs hosts of ``cluster``."""
    command = order.command
    if not command.name.startswith(("vm ", "host ", "drs ")):
        return False
    hosts = [host.name for host in datacenter.hosts if host.cluster == cluster]
    if not hosts or len(datacenter.clusters) == 1:
        return bool(hosts)
    if command.name == ROLL_HOSTS:
        return any(command.rolls_host(host, cluster) for host in hosts)
    vms = (vm.spec.name for vm in datacenter.vms if vm.spec.cluster == cluster)
    # An order without a target names its cluster or its host as an argument, or in an option.
    words = [order.vm, order.host, *(word.rpartition("=")[2] for word in command.arguments)]
    return any(matches(words, name) for name in (cluster, *hosts, *vms))


def _baselines(
    file: WrittenDatacenter, datacenter: Datacenter, clusters: Sequence[ClusterSpec]
) -> Iterator[FileChange]:
    """Yield the oldest generation of each cluster, if all its hosts have its instructions."""
    for cluster in clusters:
        hosts = (host for host in datacenter.hosts if host.cluster == cluster.name)
        generations = sorted({host.cpu_generation for host in hosts})
        for oldest in filter(None, generations):
            if all(has_all_of(generation, oldest) for generation in generations):
                yield from in_clusters(file, [cluster], "cpu_baseline", oldest)
                break
