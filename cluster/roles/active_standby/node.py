"""Node of a pair: the active one runs the role, and the other stores its records."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

import grpc
from prometheus_client.registry import Collector

from cluster.roles.active_standby.gate import Gate, Waits
from cluster.roles.active_standby.node_service import NodeService
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.roles.active_standby.replica import Replica
from cluster.roles.active_standby.replication import Replication
from cluster.roles.active_standby.witness import WitnessClient
from cluster.rpc.services import add_services
from cluster.rpc.v1 import replicas_pb2 as pb
from cluster.rpc.v1.replicas_pb2_grpc import VrmNodeStub
from cluster.runtime.clock import Clock, calendar_s
from cluster.runtime.disks import disk_error
from cluster.runtime.log import Logger
from cluster.runtime.logged_stores import LoggedStore
from cluster.runtime.network import Network, Stubs
from cluster.runtime.quiet import SkipConditions
from cluster.runtime.role import Role
from cluster.runtime.routine_counters import Attributes, RoutineCounters
from cluster.runtime.stores import CopiedStores
from cluster.telemetry.metrics.active_standby import NodeMetrics, NodeView
from fusion.policy import active_standby
from fusion.policy.active_standby import ACTIVE, NodeState, PairRole, Switchover, TermChange
from fusion.spec import Datacenter

log = Logger(__name__)

#: Lease of the pair, in heartbeat intervals.
LEASE = 6.0


class ActiveRole(Role, Protocol):
    """Role that the active node of a pair runs: a VRM or an array.

    The node depends on this interface alone, so one implementation serves both. It makes a new role
    each time that it becomes active, and calls ``run``. While the role runs, ``note_standby``
    reports whether the pair has a standby, so that operators can be warned.
    """

    def note_standby(self, ready: bool) -> None:
        """Record that the other node has become the standby, or that there is none."""
        ...


@runtime_checkable
class RecordsTakeovers(Protocol):
    """Role with a log of events.

    A takeover happens below the role, but operators look for it among the role's events. So the
    node calls ``note_takeover`` when the role begins to serve, if the last switchover has no event
    yet. Roles without this method are not called.
    """

    def note_takeover(self, switchover: Switchover) -> None:
        """Record that this node has become active in place of the other one."""
        ...


#: Makes the role, whose messages have to wait at the gate. It has to pass its database, as soon as
#: that is open, to the function.
MakeRole = Callable[[Gate, Callable[[LoggedStore], None]], ActiveRole]


class _RoleLost(Exception):
    """The node is not active any more."""


@dataclass(frozen=True, slots=True)
class PairTimes:
    """Lease of the pair, and the interval of heartbeats between its nodes, in emulated seconds."""

    lease_s: float
    interval_s: float
    #: Time for which the standby waits beyond the lease before it takes over.
    delay_s: float = 0.0

    @property
    def promise_s(self) -> float:
        """Time for which a standby promises not to take over. It may outlast the lease."""
        return self.lease_s + self.delay_s

    @staticmethod
    def of(datacenter: Datacenter) -> PairTimes:
        """Return the usual ones: a lease of six heartbeats."""
        interval_s = datacenter.heartbeat_interval_s
        return PairTimes(lease_s=LEASE * interval_s, interval_s=interval_s)


@dataclass(frozen=True, slots=True)
class NodeNames:
    """Names of a node, of the ``other`` one, of their ``pair``, and of the database of its role."""

    node: str
    other: str
    pair: str
    store: str


class PairNode:
    """Process of one node of a pair, which is in turn the active node and the other one.

    ``run`` first checks that the stores are not older than the pair's records. Then it alternates
    between two phases: it stores the records of the active node until the witness grants it a term,
    and it runs the role until the other node is active. ``release`` begins a planned switchover.

    ``lost_role`` is called when its role has ended because the other node is active, or because its
    disk has failed.

    ``boot`` names the present start of its machine. Stores do not survive power failures, so those
    of an earlier start may be old.
    """

    def __init__(
        self,
        names: NodeNames,
        *,
        clock: Clock,
        network: Network,
        stores: CopiedStores,
        times: PairTimes,
        make_role: MakeRole,
        lost_role: Callable[[], None],
        boot: str = "",
    ) -> None:
        self._names = names
        self._clock = clock
        self._network = network
        self._stores = stores
        self._times = times
        self._make_role = make_role
        self._lost_role = lost_role
        self._boot = boot
        self._stubs = Stubs(network, VrmNodeStub)
        self._node_states: NodeStateStore | None = None
        self._replication: Replication | None = None  # while the role runs
        self._waits = Waits(clock.now)
        self._disk_error = ""
        self._witness: WitnessClient | None = None
        #: Copy of the other node's database, as it was before this one became active.
        self.replica: Replica | None = None
        #: Gate of the last run of the role here.
        self.gate: Gate | None = None
        #: Instant at which this node began to be the active one, or not to be.
        self.since_s = 0.0

    @property
    def node_state(self) -> NodeState:
        """Present state of the node."""
        return self._node_states.node_state if self._node_states is not None else NodeState()

    @property
    def last_switchover(self) -> Switchover:
        """The latest one that this node has stored."""
        return self._node_states.last if self._node_states is not None else Switchover()

    def describe(self) -> pb.NodeRole:
        """Return the role of the node, for operators."""
        node_state, replication, replica = self.node_state, self._replication, self.replica
        missing, lag_s = replication.lag() if replication is not None else (0, 0.0)
        role = pb.NodeRole(
            role=self._role_word(),
            term=node_state.term,
            missing=missing,
            lag_s=lag_s,
            since_s=self.since_s,
            last_switchover=pb.Switchover(**self.last_switchover._asdict()),
            disk_error=self._disk_error,
            witness_away=self._witness is not None and self._witness.away,
            serves=replication is not None and replication.serves,
            waits=node_state.role in ACTIVE
            and not active_standby.may_act(node_state, 0, self._clock.now()),
        )
        if replica is not None and node_state.role not in ACTIVE:
            role.generation, role.stored = replica.generation, replica.stored
            role.disk_error = self._disk_error or replica.disk_error
        return role

    def routine_counters(self) -> list[RoutineCounters]:
        return [Attributes(self._waits, "ended", "total_s")]

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._replication is not None:
            self._replication.add_skip_conditions(conditions)

    def _role_word(self) -> str:
        node_state = self.node_state
        if not node_state.quiet:
            return node_state.role
        if self._replication is not None:
            return "released"
        return "failed" if self._disk_error else "starting"

    def collector(self, datacenter: str) -> Collector:
        """Return the metrics of the node, which any thread may collect."""
        return NodeMetrics(datacenter, self._names.pair, self._names.node, self._view)

    def _view(self) -> NodeView:
        role, replication = self.describe(), self._replication
        return NodeView(
            role=self.node_state.role,
            term=role.term,
            missing=role.missing,
            lag_s=role.lag_s,
            last=self.last_switchover,
            waits=self._waits.ended,
            waited_s=self._waits.total_s,
            waiting=replication.gate.waiting if replication is not None else 0,
            disk_failed=bool(role.disk_error),
            witness_away=role.witness_away,
        )

    def release(self) -> bool:
        """Begin a planned switchover; return False without a standby that can take over."""
        node_states = self._node_states
        if node_states is None or self._replication is None:
            return False
        if (
            node_states.node_state.role is not PairRole.PAIRED
            or node_states.node_state.asked is not None
        ):
            return False
        node_states.set(active_standby.release(node_states.node_state))
        return True

    async def run(self, serving: Callable[[], None]) -> None:
        """Serve until cancelled, as the active node or as the other one."""
        node_states = self._node_states = NodeStateStore.open(self._stores)
        promise_s, now_s = self._times.promise_s, self._clock.now()
        has_store = self._has_store()
        node_states.set(
            active_standby.restart(node_states.node_state, now_s, promise_s, has_store=has_store)
        )
        witness = self._witness = WitnessClient(
            self._names.pair,
            self._names.node,
            node_states,
            self._network,
            self._clock,
            interval_s=self._times.interval_s,
        )
        replica = self.replica = Replica(
            self._names.store, self._stores, node_states, self._clock, promise_s
        )
        service = NodeService(self.describe, self.release, self._ask_other, witness.read)
        server = await self._network.serve(
            self._names.node, lambda it: add_services(it, replica, service)
        )
        asking = asyncio.ensure_future(witness.keep_asking(self._times.lease_s))
        try:
            serving()
            while True:
                try:
                    await self._take_part(node_states, witness, replica)
                except Exception as error:
                    self._disk_error = disk_error(error)
                    if not self._disk_error:
                        raise
                await self._stand_aside(node_states)
        finally:
            asking.cancel()
            await server.stop()
            node_states.close()

    async def _take_part(
        self, node_states: NodeStateStore, witness: WitnessClient, replica: Replica
    ) -> None:
        await self._check_store(node_states, witness)
        while True:
            if node_states.node_state.role in ACTIVE:
                try:
                    await self._act(node_states, witness, planned=replica.was_released)
                finally:
                    replica.forget()
            else:
                await self._follow(node_states, witness, replica)

    async def _stand_aside(self, node_states: NodeStateStore) -> None:
        """Be silent after a failed write, until a standby has had the time to take over."""
        log.error("the node's disk is failing", node=self._names.node, error=self._disk_error)
        promise_s = self._times.promise_s
        node_states.set(
            active_standby.restart(
                node_states.node_state, self._clock.now(), promise_s, has_store=True
            )
        )
        await self._clock.sleep(promise_s + 2 * self._times.interval_s)

    async def _check_store(self, node_states: NodeStateStore, witness: WitnessClient) -> None:
        """Give up the role if the stores are older than the pair's records, or may be."""
        if (
            node_states.boot != self._boot and node_states.node_state.asked is None
        ):  # no grant can be under way
            node_states.set(active_standby.distrust(node_states.node_state))
        rebooted = (
            node_states.boot != self._boot and node_states.node_state.role is not PairRole.JOINING
        )
        if rebooted or node_states.node_state.role in ACTIVE:
            present, other = await asyncio.gather(witness.read(), self._ask_other())
            # Only the witness can stop a node that needs no acknowledgements.
            while present is None and (
                rebooted or node_states.node_state.role is not PairRole.PAIRED
            ):
                await self._clock.sleep(self._times.interval_s / 4)
                present = await witness.read()
            node_state = (
                active_standby.distrust(node_states.node_state)
                if rebooted
                else node_states.node_state
            )
            if (
                node_state.role in ACTIVE
                and other is not None
                and _has_more(other, node_state, node_states.sent)
            ):
                node_state = NodeState(term=node_state.term)
            node_states.set(node_state)
        node_states.set_boot(self._boot)

    async def _ask_other(self, ask_witness: bool = False) -> pb.NodeRole | None:
        """Return the role of the other node; ``None`` without an answer."""
        limit_s = (1 + ask_witness) * self._times.interval_s
        request = pb.GetRoleRequest(ask_witness=ask_witness)
        try:
            return await self._stubs[self._names.other].GetRole(request, timeout=limit_s)
        except grpc.aio.AioRpcError:
            return None

    def _has_store(self) -> bool:
        connection = self._stores.open(self._names.store)
        try:
            (schema,) = connection.execute("PRAGMA user_version").fetchone()
            return bool(schema)
        finally:
            connection.close()

    async def _follow(
        self, node_states: NodeStateStore, witness: WitnessClient, replica: Replica
    ) -> None:
        """Store the records of the active node, until this one gets its role."""
        replica.begin()
        # At the launch, the first node is to get the role if it runs.
        yields = self._names.node > self._names.other
        self.since_s, self._disk_error = calendar_s(self._clock), ""
        try:
            while node_states.node_state.role not in ACTIVE:
                if node_states.node_state.asked:
                    await witness.resolve()
                    continue
                left_s = node_states.node_state.promise_end_s - self._clock.now()
                if left_s > 0:
                    replica.released.clear()
                    with suppress(TimeoutError):
                        # In virtual time, a wait of more than a lease counts as work under way.
                        async with self._clock.timeout(min(left_s, self._times.lease_s)):
                            await replica.released.wait()
                    continue
                present = await witness.read()
                if present and not present.number and yields:
                    yields = False
                    await self._clock.sleep(self._times.interval_s)
                elif present and active_standby.may_take(
                    node_states.node_state, present, self._clock.now()
                ):
                    node_states.set(active_standby.ask(node_states.node_state, TermChange.TAKE))
                else:
                    await self._clock.sleep(self._times.interval_s)
        finally:
            replica.end()

    async def _act(
        self, node_states: NodeStateStore, witness: WitnessClient, *, planned: bool
    ) -> None:
        """Run the role until the other node is active."""
        if node_states.last.target != self._names.node:
            now_s = calendar_s(self._clock)
            node_states.set_last(
                node_states.last.followed_by(self._names.node, now_s, planned=planned)
            )
        node_states.set(active_standby.begin_run(node_states.node_state))
        replication = Replication(
            self._names.other,
            node_states,
            self._network,
            self._clock,
            stores=self._stores,
            name=self._names.store,
            lease_s=self._times.lease_s,
            interval_s=self._times.interval_s,
            waits=self._waits,
        )
        self.gate, self.since_s = replication.gate, calendar_s(self._clock)
        role = self._make_role(replication.gate, replication.follow)
        replication.standby_changed.follow(role.note_standby)

        changed = asyncio.Event()

        def serving() -> None:
            replication.serves, self._disk_error = True, ""
            if node_states.announced < node_states.last.total and isinstance(
                role, RecordsTakeovers
            ):
                role.note_takeover(node_states.last)
                node_states.set_announced()

        def follow_node_state() -> None:
            replication.follow_node_state()
            changed.set()

        async def consult() -> None:
            while node_states.node_state.role in ACTIVE:
                changed.clear()
                await witness.resolve()
                if node_states.node_state.quiet:  # the other node may be active by now
                    await witness.read()
                    await self._clock.sleep(self._times.interval_s / 4)
                else:
                    await changed.wait()
            raise _RoleLost

        node_states.changed.follow(follow_node_state)
        self._replication = replication
        try:
            async with asyncio.TaskGroup() as work:
                work.create_task(role.run(serving))
                work.create_task(replication.run())
                work.create_task(consult())
        except ExceptionGroup as failures:
            others = failures.split(_RoleLost)[1]
            replication.gate.failed = bool(disk_error(others))
            if others is None or replication.gate.failed:
                self._lost_role()
            if others is not None:
                raise others from None
        finally:
            node_states.changed.unfollow(follow_node_state)
            self._replication = None


def _has_more(other: pb.NodeRole, node_state: NodeState, sent: tuple[int, int]) -> bool:
    """Return whether the ``other`` node has records of this one that its stores lack."""
    follows = other.role == PairRole.STANDBY and other.term == active_standby.standby_term(
        node_state
    )
    return follows and (other.generation, other.stored) > sent
