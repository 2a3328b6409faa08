"""Choice of the node that each pair continues with."""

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
    """Make one of ``nodes`` alone in a new term, and return it. The other one joins it.

    ``boot`` names the present start of the machine.
    """
    pair = nodes[0].pair
    with ExitStack() as stack:
        terms = stack.enter_context(closing(TermStore.open(stores)))
        seats, stored = {}, {}
        for names in nodes:
            own = NodeStores(stores, names.node)
            seat = seats[names.node] = stack.enter_context(closing(NodeStateStore.open(own)))
            has_store = bool(schema_of(own, names.store))
            stored[names.node] = active_standby.restart(
                seat.node_state, 0.0, 0.0, has_store=has_store
            )
        present = terms.read().get(pair, Term())
        heir = active_standby.choose_heir(present, stored)
        term, node_states = active_standby.resume(present, stored, heir)
        terms.write(pair, term)
        for node, seat in seats.items():
            seat.set(node_states[node])
            seat.set_boot(boot)
    return heir


def roles_without_data(datacenter: Datacenter, stores: Stores) -> list[str]:
    """Return the VRM and the arrays whose stores are empty, or are those of joining nodes."""

    def has_data(names: NodeNames) -> bool:
        own = NodeStores(stores, names.node)
        if not schema_of(own, names.store):
            return False
        with closing(NodeStateStore.open(own)) as seat:
            return seat.node_state.role is not PairRole.JOINING

    pairs = pairs_of(datacenter)
    return [
        role
        for role in (VRM, *(array.name for array in datacenter.arrays))
        if not (any(map(has_data, pairs[role])) if role in pairs else schema_of(stores, role))
    ]
