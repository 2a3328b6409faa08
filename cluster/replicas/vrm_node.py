"""Parts of a node that belong to a VRM with a standby: names and database."""

from __future__ import annotations

from collections.abc import Callable

from cluster.logged_stores import LoggedStore
from cluster.parties import VRM, VRM_NODES
from cluster.replicas.node import NodeNames
from cluster.stores import Stores
from cluster.vrm.tasks.logged_store import LoggedVrmStore
from cluster.vrm.tasks.store import NAME
from cluster.vrm.vrm import OpenStore

#: Names of both nodes, by that of the node.
VRM_NODE_NAMES = {
    node: NodeNames(node, other, VRM, NAME)
    for node, other in zip(VRM_NODES, reversed(VRM_NODES), strict=True)
}


def logged(follow: Callable[[LoggedStore], None]) -> OpenStore:
    """Return the function by which a VRM opens its database, which ``follow`` gets."""

    def open_store(stores: Stores, failed: Callable[[BaseException], None]) -> LoggedVrmStore:
        store = LoggedVrmStore.open(stores, failed)
        follow(store)
        return store

    return open_store
