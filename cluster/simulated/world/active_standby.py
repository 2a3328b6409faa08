"""Active and standby node of a role in a simulated world, each with a process and a disk."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import NamedTuple

from cluster.roles.active_standby.gate import Gate
from cluster.roles.active_standby.gated_seams import GatedNetwork
from cluster.roles.active_standby.node import ActiveRole, NodeNames, PairNode, PairTimes
from cluster.roles.active_standby.witness import WitnessService
from cluster.runtime.hooks import Event
from cluster.runtime.logged_stores import LoggedStore
from cluster.runtime.network import Network
from cluster.runtime.quiet import SkipConditions
from cluster.simulated.network.moving_address import MovingAddress
from cluster.simulated.world.process import SimulatedProcess
from fusion.errors import FusionError
from fusion.policy import active_standby
from fusion.policy.active_standby import PairRole, Term

#: Makes the role in a process. Its messages wait at the gate, and the function gets its database.
type MakeGatedRole[R: ActiveRole] = Callable[
    [SimulatedProcess, Network, Gate, Callable[[LoggedStore], None]], R
]

#: Gets the role that has become active with its process, and ``None`` when that has ended.
type Changed[R: ActiveRole] = Callable[[R | None, SimulatedProcess | None], None]


class LostRecords(NamedTuple):
    """Records that ``node`` lacked when it became active, and on which something had depended."""

    node: str
    at_s: float
    shown: int
    found: int

    def __str__(self) -> str:
        return (
            f"{self.node} became active with {self.found} records of the last run, and "
            f"{self.shown} had been shown"
        )


class SimulatedPair[R: ActiveRole]:
    """Both nodes of a pair, whose ``witness`` has a durable record.

    ``active`` is the process whose role became active last, unless that has lost it since. It lacks
    the last ``dropped`` records of the run before, on which nothing had depended. For others there
    are ``losses``. ``all_dropped`` counts the dropped records of all runs.
    """

    def __init__(
        self,
        names: Sequence[NodeNames],
        witness: WitnessService,
        times: PairTimes,
        *,
        make_process: Callable[[str], SimulatedProcess],
        make_role: MakeGatedRole[R],
        changed: Changed[R],
    ) -> None:
        self._names = {each.node: each for each in names}
        self.names = tuple(self._names)
        self.pair, self.store = names[0].pair, names[0].store
        self._witness = witness
        self._make_process = make_process
        self._make_role = make_role
        self._times = times
        self._changed = changed
        self.processes: dict[str, SimulatedProcess] = {}
        self.nodes: dict[str, PairNode] = {}
        self.gates: dict[str, Gate] = {}
        self.active: SimulatedProcess | None = None
        #: Node to which the name of the pair leads, dead or alive; empty before the first one.
        self.addressed = ""
        self.address_moved = Event[[]]()
        self.dropped = self.all_dropped = 0
        self.losses: list[LostRecords] = []
        self._positions: dict[str, tuple[int, int]] = {}
        self._last: tuple[str, Gate] | None = None  # node and gate

    @property
    def term(self) -> Term:
        """Record of the witness."""
        return self._witness.terms[self.pair]

    @property
    def served(self) -> Gate:
        """Gate of the run of the role that began to serve last."""
        assert self._last is not None
        return self._last[1]

    @property
    def failed(self) -> bool:
        """Whether the last run has ended with a failed write, and left its memory half changed."""
        return self._last is not None and self._last[1].failed

    def is_up(self, name: str) -> bool:
        process = self.processes.get(name)
        return process is not None and process.alive

    @property
    def all_up(self) -> bool:
        return all(map(self.is_up, self.names))

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Add the conditions of the living nodes for a skip of quiet time."""
        for name, node in self.nodes.items():
            if self.is_up(name):
                node.add_skip_conditions(conditions)

    async def start(self, name: str) -> None:
        """Start a node, on its last store if it has one.

        Raises ``FusionError`` where it is running already, or is killed before it serves.
        """
        if self.is_up(name):
            raise FusionError(f"{name} runs already; kill it first")
        process = self.processes[name] = self._make_process(name)
        await process.start(self._make_node)

    async def start_all(self) -> None:
        """Start the nodes that are down. Raises ``FusionError`` if one is killed meanwhile."""
        for name in self.names:
            if not self.is_up(name):
                await self.start(name)

    def kill(self, name: str) -> None:
        """Kill the process of a node, as SIGKILL does."""
        if name in self.processes:
            self.processes[name].kill()

    def lose(self, name: str) -> None:
        """Lose the machine of a node with its disk."""
        self.kill(name)
        self.processes[name].stores.wipe()

    @property
    def paired(self) -> bool:
        """Whether one node is active, and the other is its standby."""
        if self.active is None or not self.all_up:
            return False
        node_states = [self.nodes[name].node_state for name in self.names]
        roles = {node_state.role for node_state in node_states}
        settled = node_states[0].term == node_states[1].term and not any(
            node_state.asked for node_state in node_states
        )
        return settled and roles == {PairRole.PAIRED, PairRole.STANDBY}

    @property
    def complete(self) -> bool:
        """Whether the standby has all records, also those on which nothing has depended yet."""
        if self.active is None or not self.paired:
            return False
        name = self.active.name
        return self.nodes[name].node_state.stored >= self.gates[name].records

    def acting(self, now_s: float) -> list[str]:
        """Return the nodes whose messages may leave."""
        up = filter(self.is_up, self.names)
        return [
            name for name in up if active_standby.may_act(self.nodes[name].node_state, 0, now_s)
        ]

    def has_equal_databases(self) -> bool:
        first, second = map(self._content, self.names)
        return first == second

    def _content(self, name: str) -> list[str]:
        """Return the database of a node as statements."""
        with closing(sqlite3.connect(":memory:")) as copy:
            copy.deserialize(self.processes[name].stores.image(self.store))
            return list(copy.iterdump())

    def _check_records(self, process: SimulatedProcess) -> None:
        """Compare what ``process`` had of the last run of the role with what that has shown."""
        self.dropped = 0
        if self._last is not None and self._last[0] != process.name:
            gate = self._last[1]
            present, records = self._position(process.name)
            found = records if present == gate.generation else 0
            if present <= gate.generation:
                self.dropped = gate.records - found
            if self.dropped > gate.records - gate.shown:
                loss = LostRecords(process.name, process.clock.now(), gate.shown, found)
                self.losses.append(loss)
        if self.failed:
            self.dropped += 1  # a transaction that its disk refused
        self.all_dropped += self.dropped
        self._last = process.name, self.gates[process.name]

    def _position(self, name: str) -> tuple[int, int]:
        """Return the last run in the database of a node that was a standby, and its records."""
        node = self.nodes.get(name)
        replica = node.replica if node is not None else None
        if replica is not None and replica.generation:
            self._positions[name] = replica.generation, replica.stored
        return self._positions.get(name, (0, 0))

    def _make_node(self, process: SimulatedProcess) -> PairNode:
        self._position(process.name)  # a restarted standby does not remember it
        role: R
        network: MovingAddress

        def make_role(gate: Gate, follow: Callable[[LoggedStore], None]) -> R:
            nonlocal role, network
            network = MovingAddress(process.network.fabric, self.pair)
            process.networks.append(network)
            held = GatedNetwork(network, gate, serving=became_active)
            role = self._make_role(process, held, gate, follow)
            self.gates[process.name] = gate
            return role

        def became_active() -> None:
            self._check_records(process)
            self.active = process
            self.addressed = process.name
            self._changed(role, process)
            self.address_moved()

        def lost_role() -> None:
            process.networks.remove(network)
            del self.gates[process.name]
            if self.active is process:
                self.active = None
                self._changed(None, None)

        node = self.nodes[process.name] = PairNode(
            self._names[process.name],
            clock=process.clock,
            network=process.network,
            stores=process.stores,
            times=self._times,
            make_role=make_role,
            lost_role=lost_role,
            boot=process.stores.boot,
        )
        return node
