"""Transactions of an active node on their way to its standby."""

from __future__ import annotations

import asyncio
from collections import deque
from contextlib import suppress
from itertools import islice

import grpc

from cluster.roles.active_standby.copying import StoreCopy
from cluster.roles.active_standby.gate import Gate, Waits
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.roles.active_standby.transactions import to_message
from cluster.rpc.v1 import replicas_pb2, replicas_pb2_grpc
from cluster.runtime.clock import Clock, rest_of_interval_s
from cluster.runtime.disks import disk_error
from cluster.runtime.hooks import Event
from cluster.runtime.logged_stores import LoggedStore, Transaction
from cluster.runtime.network import Network, Stubs
from cluster.runtime.quiet import SkipConditions
from cluster.runtime.stores import CopiedStores
from fusion.base.periods import ROUNDING_S
from fusion.policy import active_standby
from fusion.policy.active_standby import LONGEST_PAUSE, PairRole, TermChange

#: Most transactions of one message, and the size after which it gets no more.
AT_ONCE = 1000
AT_ONCE_BYTES = 4 << 20


class _Attempts:
    """Attempts to get a standby. Pauses between them grow, until a pair has lasted."""

    def __init__(self, interval_s: float, lease_s: float) -> None:
        self._interval_s = interval_s
        self._lease_s = lease_s
        self._start = ""  # of the node for which the last attempt was made
        self._pause_s = 0.0
        self._failed_s: float | None = None

    def begin(self, start: str, now_s: float) -> bool:
        """Begin the next attempt, since the last one has failed; return False during the pause.

        A node that has started again does not have to wait.
        """
        if self._failed_s is None:
            self._failed_s = now_s
        if start == self._start and now_s + ROUNDING_S < self._failed_s + self._pause_s:
            return False
        self._pause_s = active_standby.next_pause_s(self._pause_s, self._interval_s, self._lease_s)
        self._start, self._failed_s = start, None
        return True

    def is_pausing(self, now_s: float) -> bool:
        """Return whether a pause lasts, or the next attempt may not have noticed its end yet."""
        if self._failed_s is None:
            return False
        return now_s < self._failed_s + self._pause_s + 2 * self._interval_s

    def note_paired(self, lasted_s: float) -> None:
        if lasted_s >= LONGEST_PAUSE * self._lease_s:
            self._pause_s = 0.0


class Replication:
    """Sends one run of a role to the other node, and opens the gate with its answers.

    ``standby_changed`` is called when the role has been without a standby for a lease, and when it
    has one, for the first time in this run or again.
    """

    def __init__(
        self,
        other: str,
        node_states: NodeStateStore,
        network: Network,
        clock: Clock,
        *,
        stores: CopiedStores,
        name: str,
        lease_s: float,
        interval_s: float,
        waits: Waits,
    ) -> None:
        self._other = other
        self._name = name  # of the database
        self._stores = stores
        self._node_states = node_states
        self._stubs = Stubs(network, replicas_pb2_grpc.ReplicaStub)
        self._clock = clock
        self.standby_changed = Event[[bool]]()
        #: Whether the role has started, and can record that.
        self.serves = False
        self._paired = False
        self._paired_changed_s = clock.now()
        self._noted: bool | None = None
        self._lease_s = lease_s
        self._interval_s = interval_s
        self.gate = Gate(self._may_act, waits)
        self._store: LoggedStore | None = None
        self._missing: deque[tuple[float, Transaction]] = deque()  # the last records, with times
        self._copy: StoreCopy | None = None  # until the standby has stored it
        self._copied = False  # whether the missing transactions follow a copy
        self._answered_s = clock.now()
        self._part_answered_s = clock.now()
        self._attempts = _Attempts(interval_s, lease_s)
        self._role = node_states.node_state.role
        self._quiet = False
        # Records when the node began to arm, or fell silent. Nothing has left that depends on
        # later ones, unless the standby has them; under load there are always some.
        self._needed = 0
        self._wanted = asyncio.Event()

    def lag(self) -> tuple[int, float]:
        """Return the number of records that a standby lacks, and the age of the first of them."""
        node_state = self._node_states.node_state
        if node_state.role is not PairRole.PAIRED:
            return 0, 0.0
        try:
            age_s = self._clock.now() - self._missing[0][0]
        except IndexError:  # not tested before, since the thread of metrics calls this, too
            age_s = 0.0
        return max(self.gate.records - node_state.stored, 0), age_s

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._attempts.is_pausing(self._clock.now()):
            conditions.busy_with(f"{self._other} is waiting to retry becoming the standby")

    def follow(self, store: LoggedStore) -> None:
        """Send the transactions of ``store``, the database of the role, from now on."""
        self._store = store
        store.committed.follow(self._add)

    def follow_node_state(self) -> None:
        """Let messages pass that may leave now, and act on another role without delay."""
        self.gate.update()
        node_state = self._node_states.node_state
        if node_state.quiet != self._quiet or node_state.role is not self._role:
            self._role, self._quiet, self._needed = (
                node_state.role,
                node_state.quiet,
                self.gate.records,
            )
            self._wanted.set()

    def _add(self, transaction: Transaction) -> None:
        if not self.gate.records and self._store is not None:
            self.gate.generation = self._store.generation()
        self.gate.records += 1
        if self._copied:
            self._missing.append((self._clock.now(), transaction))
        self._wanted.set()

    def _may_act(self, records: int) -> bool:
        return active_standby.may_act(self._node_states.node_state, records, self._clock.now())

    async def run(self) -> None:
        """Send everything to the standby, and get one where there is none."""
        try:
            await self._run()
        finally:
            self._drop_copy()

    async def _run(self) -> None:
        while True:
            node_state = self._node_states.node_state
            self._note_role(node_state.role)
            if self._copy is not None and not self._copy.is_sent:
                await self._send_part(self._copy)
            elif node_state.role is PairRole.ALONE:
                await self._find_standby()
            elif node_state.quiet and self._has_needed():
                await self._release()
            else:
                await self._update_standby()

    def _age_s(self, instant_s: float) -> float:
        """Return the time since an instant. Limits are multiples of the interval: it rounds up."""
        return self._clock.now() - instant_s + ROUNDING_S

    def _note_role(self, role: PairRole) -> None:
        now_s, paired = self._clock.now(), role is PairRole.PAIRED
        if paired != self._paired:
            self._paired, self._paired_changed_s = paired, now_s
        lasted_s = self._age_s(self._paired_changed_s)
        if paired:
            self._attempts.note_paired(lasted_s)
        # An earlier run may have raised the alarm, so each run reports its first standby.
        if self.serves and paired != self._noted and (paired or lasted_s >= self._lease_s):
            self._noted = paired
            self.standby_changed(paired)

    async def _find_standby(self) -> None:
        """Wait for the other node to answer, copy the database, and then make it the standby."""
        # Records collect behind a copy, so that is not kept for a node that has fallen silent.
        if self._copy is None or self._age_s(self._part_answered_s) >= self._lease_s:
            self._drop_copy()
        sent_s = self._clock.now()
        reply = await self._send(
            replicas_pb2.StoreRequest(term=self._node_states.node_state.term + 1)
        )
        if (
            reply is None
            or not reply.can_join
            or not self.gate.records
            or self._node_states.node_state.asked
        ):
            await self._clock.sleep(rest_of_interval_s(self._clock, sent_s, self._interval_s))
        elif self._copy is not None and self._copy.start == reply.start:
            self._node_states.set(active_standby.arm(self._node_states.node_state))
            self._answered_s = self._clock.now()
        elif self._attempts.begin(reply.start, self._clock.now()):
            await self._begin_copy(reply.start)
        else:
            await self._clock.sleep(self._interval_s)

    async def _begin_copy(self, start: str) -> None:
        """Copy the database as it is. What is committed from now on follows the copy."""
        self._drop_copy()
        self._copied = True
        generation, records = self.gate.generation, self.gate.records
        try:
            database = await self._stores.copy(self._name)
        except Exception as error:
            # A node that is alone goes on, even if its disk has no room for a copy.
            if self._node_states.node_state.role is not PairRole.ALONE or not disk_error(error):
                raise
            self._drop_copy()
            return
        self._copy = StoreCopy(database, start=start, generation=generation, records=records)
        self._part_answered_s = self._clock.now()

    def _stores_records(self) -> bool:
        """Return whether the other node has stored a copy, and gets what follows it."""
        return self._copied and self._copy is None

    def _has_needed(self) -> bool:
        """Return whether the other node has all on which an answer or a command has depended."""
        return self._stores_records() and self._node_states.node_state.stored >= self._needed

    def _drop_copy(self) -> None:
        self._close_copy()
        self._copied = False
        self._missing.clear()

    def _close_copy(self) -> None:
        if self._copy is not None:
            self._copy.close()
            self._copy = None

    async def _send_part(self, copy: StoreCopy) -> None:
        """Send the next part, again if there is no answer. A copy that is refused begins anew."""
        try:
            reply = await self._stubs[self._other].AddPart(
                copy.next_part(), timeout=self._interval_s
            )
        except grpc.aio.AioRpcError:
            if self._age_s(self._part_answered_s) >= self._lease_s / 2:
                self._drop_copy()
            await self._clock.sleep(self._interval_s / 4)
        else:
            self._part_answered_s = self._clock.now()
            if reply.accepted:
                copy.advance()
            else:
                self._drop_copy()
        self._decide()

    async def _update_standby(self) -> None:
        """Send what the standby lacks, or a heartbeat; decide on its role by the answer."""
        self._wanted.clear()
        sent_s, request = self._clock.now(), self._next_request()
        if self._copied:
            self._node_states.set_sent(self.gate.generation, self.gate.records)
        reply = await self._send(request)
        if reply is not None and reply.accepted:
            self._note_stored(request, reply.stored, sent_s)
        elif reply is None:
            await self._clock.sleep(self._interval_s / 4)
        else:
            await self._satisfy(reply.start)
        self._decide()
        if self._missing or not self._stores_records():
            return
        with suppress(TimeoutError):
            async with self._clock.timeout(
                rest_of_interval_s(self._clock, sent_s, self._interval_s)
            ):
                await self._wanted.wait()

    async def _satisfy(self, start: str) -> None:
        """Copy the database for a standby that needs that. One that joins gets it while this node
        is alone, and acts.
        """
        failed = self._copy is not None
        self._drop_copy()
        if (
            self._node_states.node_state.role is PairRole.ARMING
            and self._node_states.node_state.asked is None
        ):
            self._node_states.set(active_standby.disarm(self._node_states.node_state))
        elif start and not failed:
            await self._begin_copy(start)
            return
        await self._clock.sleep(self._interval_s / 4)

    def _next_request(self) -> replicas_pb2.StoreRequest:
        node_state, records = self._node_states.node_state, self.gate.records
        request = replicas_pb2.StoreRequest(
            term=active_standby.standby_term(node_state), generation=self.gate.generation
        )
        if self._copy is not None:
            joins = node_state.role is PairRole.ARMING
            request.copy.CopyFrom(self._copy.describe(joins=joins, last=self._node_states.last))
            return request
        request.first = records - len(self._missing) + 1
        size = 0
        for _, transaction in islice(self._missing, AT_ONCE):
            record = to_message(transaction)
            request.records.append(record)
            size += record.ByteSize()
            if size >= AT_ONCE_BYTES:
                break
        return request

    def _note_stored(self, request: replicas_pb2.StoreRequest, stored: int, sent_s: float) -> None:
        if request.HasField("copy"):
            self._close_copy()
        while self._missing and self.gate.records - len(self._missing) < stored:
            self._missing.popleft()
        self._answered_s = self._clock.now()
        node_state = self._node_states.node_state
        if node_state.role is not PairRole.ALONE and request.term == active_standby.standby_term(
            node_state
        ):
            self._node_states.set(active_standby.learn(node_state, stored, sent_s, self._lease_s))

    def _decide(self) -> None:
        """Go on alone where the standby is silent; complete the pair when it has everything."""
        node_state = self._node_states.node_state
        if node_state.asked is not None:
            return
        silent = self._age_s(self._answered_s) >= self._lease_s / 2
        if silent and node_state.role is PairRole.PAIRED:
            self._node_states.set(active_standby.ask(node_state, TermChange.ALONE))
        elif silent and node_state.role is PairRole.ARMING:
            self._drop_copy()
            self._node_states.set(active_standby.disarm(node_state))
        elif node_state.role is PairRole.ARMING and self._has_needed():
            self._node_states.set(active_standby.ask(node_state, TermChange.PAIR))

    async def _release(self) -> None:
        """Let the standby take over at once; without it, the node asks to go on alone."""
        node_state = self._node_states.node_state
        request = replicas_pb2.ReleaseRequest(term=node_state.term, generation=self.gate.generation)
        with suppress(grpc.aio.AioRpcError):
            await self._stubs[self._other].Release(request, timeout=self._interval_s)
        await self._clock.sleep(self._interval_s / 4)
        self._decide()

    async def _send(self, request: replicas_pb2.StoreRequest) -> replicas_pb2.StoreReply | None:
        limit_s = self._lease_s / 2 if request.HasField("copy") else self._interval_s
        try:
            return await self._stubs[self._other].Store(request, timeout=limit_s)
        except grpc.aio.AioRpcError:
            return None
