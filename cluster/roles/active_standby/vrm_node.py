"""Parts of a node that belong to a VRM with a standby: names and database."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.active_standby.node import NodeNames
from cluster.roles.vrm.tasks.logged_store import LoggedVrmStore
from cluster.roles.vrm.tasks.store import NAME
from cluster.roles.vrm.vrm import OpenStore
from cluster.runtime.logged_stores import LoggedStore
from cluster.runtime.parties import VRM, VRM_NODES
from cluster.runtime.stores import Stores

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
