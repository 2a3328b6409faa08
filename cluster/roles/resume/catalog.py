"""The stores that make up the state of a datacenter, with the steps of their schemas."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.roles.active_standby import node_state_store, term_store
from cluster.roles.active_standby.array_node import array_node_names
from cluster.roles.active_standby.node import NodeNames
from cluster.roles.active_standby.vrm_node import VRM_NODE_NAMES
from cluster.roles.gateway import log as gateway_log
from cluster.roles.storage import store as array_store
from cluster.roles.vrm.tasks import schema as vrm_schema
from cluster.runtime import incarnations
from cluster.runtime.parties import VRM
from cluster.runtime.stores import Stores
from fusion.spec import Datacenter

#: Steps of each kind of store. Those of a released version never change: new ones are appended.
STEPS: Mapping[str, Sequence[str]] = {
    "vrm": vrm_schema.STEPS,
    "array": array_store.STEPS,
    gateway_log.NAME: gateway_log.STEPS,
    incarnations.NAME: incarnations.STEPS,
    term_store.NAME: term_store.STEPS,
    node_state_store.NAME: node_state_store.STEPS,
}


def pairs_of(datacenter: Datacenter) -> dict[str, list[NodeNames]]:
    """Return both nodes of each role with a standby, by the name of the role."""
    pairs = {each.name: [*array_node_names(each).values()] for each in datacenter.arrays}
    pairs[VRM] = [*VRM_NODE_NAMES.values()] if datacenter.standby_vrm else []
    return {name: nodes for name, nodes in pairs.items() if nodes}


def stores_of(datacenter: Datacenter) -> dict[str, str]:
    """Return the kind of each store by its name; that of a node begins with the node and a slash.

    Records that only protect against a former VRM, and the log of requests, end with their run.
    """
    pairs = pairs_of(datacenter)
    stores = {incarnations.NAME: incarnations.NAME}
    for role, kind in {VRM: "vrm", **{each.name: "array" for each in datacenter.arrays}}.items():
        for names in pairs.get(role, ()):
            stores[f"{names.node}/{names.store}"] = kind
            stores[f"{names.node}/{node_state_store.NAME}"] = node_state_store.NAME
        if role not in pairs:
            stores[role] = kind
    if pairs:
        stores[term_store.NAME] = term_store.NAME
    if datacenter.clients:
        stores[gateway_log.NAME] = gateway_log.NAME
    return stores


@dataclass(frozen=True, slots=True)
class NodeStores:
    """Stores of one node, among those of all parties."""

    stores: Stores
    node: str

    def open(self, name: str) -> sqlite3.Connection:
        return self.stores.open(f"{self.node}/{name}")


def schema_of(stores: Stores, name: str) -> int:
    """Return the version of the schema of a store; 0 if it is empty."""
    connection = stores.open(name)
    try:
        return int(connection.execute("PRAGMA user_version").fetchone()[0])
    finally:
        connection.close()
