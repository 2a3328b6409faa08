"""Choice of the active node of each active/standby pair, for a resume.

A node that restarts distrusts its store, since its peer may have gone on without it. In a resume
both nodes restart, so the launcher chooses one for them before either runs.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing

from cluster.roles.active_standby.node import NodeNames
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.roles.active_standby.term_store import TermStore
from cluster.roles.resume.catalog import NodeStores, pairs_of, schema_of
from cluster.runtime.parties import VRM
from cluster.runtime.stores import Stores
from fusion.policy import active_standby
from fusion.policy.active_standby import PairRole, Term
from fusion.spec import Datacenter


def resume_pair(stores: Stores, nodes: Sequence[NodeNames], boot: str) -> str:
    """Make the node with the latest data active in a new term, and return its name.

    It runs without a standby until the other node has joined it.

    ``boot`` names the present start of the machine. With an older one on record, a node would
    assume a power failure.
    """
    pair = nodes[0].pair
    with ExitStack() as stack:
        terms = stack.enter_context(closing(TermStore.open(stores)))
        state_stores, stored = {}, {}
        for names in nodes:
            own = NodeStores(stores, names.node)
            state_store = state_stores[names.node] = stack.enter_context(
                closing(NodeStateStore.open(own))
            )
            has_store = bool(schema_of(own, names.store))
            stored[names.node] = active_standby.restart(
                state_store.node_state, 0.0, 0.0, has_store=has_store
            )
        present = terms.read().get(pair, Term())
        successor = active_standby.choose_successor(present, stored)
        term, node_states = active_standby.resume(present, stored, successor)
        terms.write(pair, term)
        for node, state_store in state_stores.items():
            state_store.set(node_states[node])
            state_store.set_boot(boot)
    return successor


def roles_without_data(datacenter: Datacenter, stores: Stores) -> list[str]:
    """Return the names of the VRM and the arrays for which ``stores`` has no usable data.

    The store of a node that is still joining its pair is incomplete, and does not count.
    """

    def has_data(names: NodeNames) -> bool:
        own = NodeStores(stores, names.node)
        if not schema_of(own, names.store):
            return False
        with closing(NodeStateStore.open(own)) as state_store:
            return state_store.node_state.role is not PairRole.JOINING

    pairs = pairs_of(datacenter)
    return [
        role
        for role in (VRM, *(array.name for array in datacenter.arrays))
        if not (any(map(has_data, pairs[role])) if role in pairs else schema_of(stores, role))
    ]
