"""Rules of the pair of VRMs, each left out of the product."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any
from unittest import mock

from cluster.roles.active_standby import held, node
from cluster.roles.active_standby.replica import Replica
from cluster.roles.active_standby.replication import Replication
from cluster.roles.active_standby.seat_store import SeatStore
from cluster.roles.active_standby.witness import WitnessClient
from cluster.rpc.callers import generation_metadata
from cluster.simulated.world.stores import SimulatedStores
from fusion.policy import vrm_pair
from fusion.policy.vrm_pair import PairRole, Term

accept, may_act, restart = vrm_pair.accept, vrm_pair.may_act, vrm_pair.restart
decide, may_take, resolve = vrm_pair.decide, vrm_pair.may_take, vrm_pair.resolve
_ask_witness = WitnessClient.resolve
_note_stored, _release, _open_seats = Replication._note_stored, Replication._release, SeatStore.open


def _calls_at_once(self: Any, plain: Any) -> Any:
    def call(*request: Any, **options: Any) -> Any:
        return plain(*request, **options, metadata=generation_metadata(self._gate.generation))

    return call


def _acts_without_lease(seat: Any, records: int, now_s: float) -> bool:
    return may_act(seat, records, -1.0) if seat.lease_end_s else may_act(seat, records, now_s)


def _promises_less(seat: Any, term: int, now_s: float, lease_s: float, *, snapshot: bool) -> Any:
    return accept(seat, term, now_s, lease_s / 4, snapshot=snapshot)


def _forgets_promise(seat: Any, now_s: float, lease_s: float, *, has_store: bool) -> Any:
    return restart(seat, now_s, 0.0, has_store=has_store)


def _goes_on_early(seat: Any, change: Any) -> Any:
    asking = seat._replace(asked=change)
    alone = change is vrm_pair.Change.ALONE
    return seat._replace(role=PairRole.ALONE, term=seat.term + 1) if alone else asking


def _acknowledges_without_storing(self: Any, connection: Any, request: Any) -> bool:
    last = request.first + len(request.records) - 1
    del request.records[:]
    accepted: bool = _ACCEPT(self, connection, request)
    if accepted:
        self.stored = max(self.stored, last)
    return accepted


def _counts_from_answer(self: Any, request: Any, stored: int, sent_s: float) -> None:
    _note_stored(self, request, stored, self._clock.now())


def _asks_in_any_term(seat: Any, present: Any, now_s: float) -> bool:
    standby = seat.role is PairRole.STANDBY
    return may_take(seat, present._replace(number=seat.term) if standby else present, now_s)


async def _grants_itself(self: Any) -> None:
    seat = self._seats.seat
    if seat.role is PairRole.STANDBY:
        self._seats.set(resolve(seat, self._node, Term(seat.term + 1, self._node, alone=True)))
    await _ask_witness(self)


def _acknowledges_after_asking(seat: Any, *others: Any, snapshot: bool) -> Any:
    after = accept(seat._replace(asked=None), *others, snapshot=snapshot)
    return None if after is None else after._replace(asked=seat.asked)


def _forgets_request(stores: Any) -> Any:
    seats = _open_seats(stores)
    seats.seat = seats.seat._replace(asked=None)
    return seats


def _grants_once(present: Any, replaced: int, holder: str, *, alone: bool) -> Any:
    repeated = present == Term(replaced + 1, holder, alone)
    return (
        present._replace(holder="") if repeated else decide(present, replaced, holder, alone=alone)
    )


def _stays_when_refused(seat: Any, name: str, present: Any) -> Any:
    after = resolve(seat, name, present)
    refused = seat.role in vrm_pair.ACTIVE and after.role is PairRole.JOINING
    return seat._replace(asked=None) if refused else after


def _acts_while_arming(seat: Any, records: int, now_s: float) -> bool:
    arming = seat.role is PairRole.ARMING
    return may_act(seat._replace(role=PairRole.ALONE) if arming else seat, records, now_s)


def _acts_after_release(seat: Any, records: int, now_s: float) -> bool:
    return may_act(seat._replace(quiet=False) if seat.lease_end_s else seat, records, now_s)


async def _takes_release_back(self: Any) -> None:
    await _release(self)
    self._seats.set(self._seats.seat._replace(quiet=False))


def _keeps_own_store(self: Any, name: str) -> None:
    self._disk.images.setdefault(name, bytes(self._collected.pop(name)))


async def _trusts_store(self: Any, seats: Any, witness: Any) -> None:
    """Do nothing."""


_ACCEPT = Replica._accept

#: What takes the place of each function, by the name of the rule in
#: ``tests/protocol_models/vrm_pair.py``.
BUGS: Mapping[str, tuple[Any, str, Callable[..., Any]]] = {
    "reply-after-ack": (held, "_held", lambda behaviour, gate: behaviour),
    "command-after-ack": (held.HeldChannel, "_held", _calls_at_once),
    "lease": (vrm_pair, "may_act", _acts_without_lease),
    "promise": (vrm_pair, "accept", _promises_less),
    "restart-promise": (vrm_pair, "restart", _forgets_promise),
    "alone-after-grant": (vrm_pair, "ask", _goes_on_early),
    "store-before-ack": (Replica, "_accept", _acknowledges_without_storing),
    "lease-from-sending": (Replication, "_note_stored", _counts_from_answer),
    "read-first": (vrm_pair, "may_take", _asks_in_any_term),
    "ask-witness": (WitnessClient, "resolve", _grants_itself),
    "stop-acking": (vrm_pair, "accept", _acknowledges_after_asking),
    "note-request": (SeatStore, "open", _forgets_request),
    "repeat-grant": (vrm_pair, "decide", _grants_once),
    "refused-rejoins": (vrm_pair, "resolve", _stays_when_refused),
    "hold-while-arming": (vrm_pair, "may_act", _acts_while_arming),
    "arm-complete": (Replication, "_has_needed", Replication._stores_records),
    "snapshot": (SimulatedStores, "replace", _keeps_own_store),
    "store-proves-role": (node.PairNode, "_has_store", lambda _: True),
    "distrust-reboot": (vrm_pair, "distrust", lambda seat: seat),
    "quiet-first": (vrm_pair, "may_act", _acts_after_release),
    "release-final": (Replication, "_release", _takes_release_back),
    # The model has no stores that are old for other reasons than a restart of their machine.
    "compare-with-standby": (node, "_has_more", lambda *_: False),
    "confirm-alone": (node.PairNode, "_check_store", _trusts_store),
}


@contextmanager
def without(rule: str) -> Iterator[None]:
    """Leave ``rule`` out of the product within the block."""
    owner, name, bug = BUGS[rule]
    with mock.patch.object(owner, name, bug):
        yield
