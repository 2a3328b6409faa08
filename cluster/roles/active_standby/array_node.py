"""Parts of a node that belong to an array with a standby: names, times and role."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from cluster.roles.active_standby.gate import Gate
from cluster.roles.active_standby.node import NodeNames, PairTimes
from cluster.roles.storage.array import Pairing, StorageArray
from cluster.roles.storage.logged_store import NAME
from cluster.runtime.clock import Clock
from cluster.runtime.logged_stores import LoggedStore
from cluster.runtime.network import Network
from cluster.runtime.role import Endpoint
from cluster.runtime.stores import Stores
from fusion.spec import ArraySpec, Datacenter
from fusion.storage.pairs import PAIR_INTERVAL, PAIR_LEASE, takeover_delay_s


def array_node_names(spec: ArraySpec) -> dict[str, NodeNames]:
    """Return the names of both nodes, by that of the node; none without a standby."""
    return {
        node: NodeNames(node, other, spec.name, NAME)
        for node, other in zip(spec.nodes, reversed(spec.nodes), strict=True)
    }


def array_pair_times(spec: ArraySpec, datacenter: Datacenter) -> PairTimes:
    """Return the times of the pair ``spec``."""
    interval_s = datacenter.heartbeat_interval_s
    delay_s = takeover_delay_s(spec.takeover_s, interval_s=interval_s)
    return PairTimes(PAIR_LEASE * interval_s, PAIR_INTERVAL * interval_s, delay_s)


def held_array(
    spec: ArraySpec,
    gate: Gate,
    follow: Callable[[LoggedStore], None],
    *,
    endpoint: Endpoint,
    lease_s: float,
    renewal_s: float,
    clock: Clock,
    network: Network,
    stores: Stores,
    generator: np.random.Generator,
    standby_vrm: bool,
) -> StorageArray:
    """Return the role of the active node. Replies on ``network`` have to wait at ``gate``."""
    return StorageArray(
        spec=spec,
        endpoint=endpoint,
        lease_s=lease_s,
        renewal_s=renewal_s,
        clock=clock,
        network=network,
        stores=stores,
        generator=generator,
        standby_vrm=standby_vrm,
        pairing=Pairing(follow, gate.passed),
    )
