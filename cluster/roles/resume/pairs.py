"""Choice of the node that each pair continues with."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing

from cluster.roles.active_standby.node import NodeNames
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.roles.active_standby.term_store import TermStore
from cluster.roles.resume.catalog import NodeStores, schema_of
from cluster.runtime.stores import Stores
from fusion.policy import active_standby
from fusion.policy.active_standby import Term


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
