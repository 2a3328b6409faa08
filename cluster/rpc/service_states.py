"""Conversion between states of services and their messages."""

from __future__ import annotations

import math
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import fields

from cluster.rpc.v1 import services_pb2 as pb
from fusion.availability.services.history import HistoryPart
from fusion.availability.services.states import ServiceState, State
from fusion.errors import InvalidInput
from fusion.settings.services import ServiceSpec, in_order

STATES = {state: pb.ServiceState.Value("SERVICE_STATE_" + state.name) for state in State}
_STATE_OF = {number: state for state, number in STATES.items()}
_FIELDS = [field.name for field in fields(ServiceState)]


def changes_to_message(part: HistoryPart) -> pb.ServiceChanges:
    message = pb.ServiceChanges(from_s=part.from_s, settled_s=part.settled_s, now_s=part.now_s)
    for name, states in part.changes.items():
        for each in states:
            values = {field: getattr(each, field) for field in _FIELDS}
            message.changes.add(service=name, **values | {"state": STATES[each.state]})
    return message


def changes_from_message(message: pb.ServiceChanges) -> HistoryPart:
    """Return the part of a history in ``message``. Raises ``InvalidInput``."""
    changes: dict[str, list[ServiceState]] = {}
    if not math.isfinite(message.now_s):
        raise InvalidInput(f"now_s: {message.now_s} is not a valid time")
    for each in message.changes:
        is_finite = math.isfinite(each.at_s + each.since_s + each.lost_s + each.unmeasured_s)
        if not (is_finite and each.state in _STATE_OF and 0.0 <= each.share <= 1.0):
            raise InvalidInput(f"changes: {each.service!r} has an invalid state")
        values = {field: getattr(each, field) for field in _FIELDS}
        values.update(
            state=_STATE_OF[each.state],
            silent=tuple(each.silent),
            cut_off=tuple(each.cut_off),
            leaders=tuple(each.leaders),
        )
        changes.setdefault(each.service, []).append(ServiceState(**values))
    return HistoryPart(message.from_s, message.settled_s, message.now_s, changes)


def states_to_message(states: Mapping[str, ServiceState], now_s: float) -> pb.ServiceChanges:
    changes = {name: [state] for name, state in states.items()}
    return changes_to_message(HistoryPart(now_s, now_s, now_s, changes))


def states_from_message(message: pb.ServiceChanges) -> dict[str, ServiceState]:
    """Return the last state of each service. Raises ``InvalidInput``."""
    return {name: states[-1] for name, states in changes_from_message(message).changes.items()}


def checksums(services: Sequence[ServiceSpec]) -> dict[str, int]:
    """Return a checksum of each service's groups, and of the services that these name."""
    found: dict[str, int] = {}
    for each in in_order(services):
        others = [found[group.service] for group in each.groups if group.service]
        found[each.name] = zlib.crc32(repr((each.needs, each.wants, others)).encode())
    return found
