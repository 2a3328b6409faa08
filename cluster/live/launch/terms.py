"""Terms of the pairs of a datacenter: the witness's record, and the routes to active nodes."""

from __future__ import annotations

from cluster.live.launch.run_record import RunRecord
from cluster.live.run.layout import ProcessLayout
from cluster.live.run.ports import LOOPBACK
from cluster.roles.active_standby.term_store import TermStore
from cluster.roles.active_standby.witness import WitnessService
from cluster.runtime.stores import Stores
from fusion.policy.active_standby import Term


class Terms:
    """Stores each term before it is granted, and leads the ports of a pair to its active node."""

    def __init__(self, layout: ProcessLayout, record: RunRecord, stores: Stores) -> None:
        self._pairs = {pair.name: pair for pair in layout.pairs}
        self._record = record
        self._store = TermStore.open(stores)
        self.witness = WitnessService(self._grant)
        for pair, term in self._store.read().items():
            self.witness.terms[pair] = term
            self._lead(pair, term.holder)

    def is_replaced(self, pair: str, node: str) -> bool:
        """Return whether the other node goes on alone, so that the store of ``node`` is void."""
        term = self.witness.terms[pair]
        return term.alone and term.holder not in ("", node)

    def _grant(self, pair: str, term: Term) -> None:
        self._store.write(pair, term)
        self._lead(pair, term.holder)

    def _lead(self, name: str, holder: str) -> None:
        pair, state = self._pairs[name], self._record.state
        node = next(each for each in pair.nodes if each.name == holder)
        routes = dict(state.routes)
        for port, target in ((pair.port, node.role_port), (pair.metrics_port, node.metrics_port)):
            there = f"{LOOPBACK}:{target}"
            routes[f"{LOOPBACK}:{port}"] = state.routes.get(there, there)
        self._record.update(routes=routes, active_nodes={**state.active_nodes, name: holder})


def first_routes(layout: ProcessLayout) -> dict[str, str]:
    """Return the routes of all pairs before their first terms."""
    ports = (port for pair in layout.pairs for port in (pair.port, pair.metrics_port))
    return {f"{LOOPBACK}:{port}": "" for port in ports}
