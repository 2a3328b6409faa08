"""State of an active and a standby node, from the answers of both."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster.rpc.v1 import replicas_pb2 as pb
from fusion.policy.active_standby import ACTIVE, PairRole


@dataclass(frozen=True, slots=True)
class PairState:
    """Answers of both nodes; ``None`` for one that gave none.

    No single party has the state of a pair: a node may have been replaced without detecting it. So
    the properties first find the latest ``term`` in all answers, and derive ``active`` and
    ``standby`` from that.
    """

    roles: Mapping[str, pb.NodeRole | None]

    @property
    def _answers(self) -> dict[str, pb.NodeRole]:
        return {name: role for name, role in self.roles.items() if role is not None}

    @property
    def term(self) -> int:
        """Latest term that any party has. That of a standby may not have been granted yet."""
        answers = self._answers.values()
        own = (role.term - (role.role == PairRole.STANDBY) for role in answers)
        return max((*own, *(role.witness.number for role in answers)), default=0)

    @property
    def active(self) -> str | None:
        """Node that is active, and has not been replaced without noticing it."""
        for name, role in self._answers.items():
            granted = role.witness.holder == name  # it may lack the answer so far
            if role.role in ACTIVE and (role.term >= self.term or granted):
                return name
        return None

    @property
    def standby(self) -> str | None:
        """Node that could take over."""
        active = self._answers.get(self.active or "")
        for name, role in self._answers.items():
            follows = active is None or (active.role, active.term) == (PairRole.PAIRED, role.term)
            if role.role == PairRole.STANDBY and role.term >= self.term and follows:
                return name
        return None

    @property
    def witness_answers(self) -> bool:
        """Whether the witness has answered any node."""
        return any(role.HasField("witness") for role in self._answers.values())

    @property
    def last_switchover(self) -> pb.Switchover | None:
        found = (role.last_switchover for role in self._answers.values())
        return max((each for each in found if each.total), key=lambda it: it.at_s, default=None)


def document(state: PairState) -> dict[str, Any]:
    """Return ``state`` for JSON. There is a lag only while the active node has a standby."""
    active, last = state.roles.get(state.active or ""), state.last_switchover
    paired = active if active is not None and active.role == PairRole.PAIRED else None
    return {
        "active": state.active,
        "standby": state.standby,
        "lag_records": None if paired is None else paired.missing,
        "lag_s": None if paired is None else paired.lag_s,
        "witness_answers": state.witness_answers,
        "switchovers": 0 if last is None else last.total,
        "last_switchover": None if last is None else switchover_row(last),
        "nodes": [
            {
                "node": name,
                "role": _word(state, name),
                "term": None if role is None else role.term,
                "since_s": None if role is None else role.since_s,
                "missing_records": None if role is None else role.missing,
                "disk_error": None if role is None else role.disk_error or None,
            }
            for name, role in state.roles.items()
        ],
    }


def switchover_row(it: pb.Switchover) -> dict[str, Any]:
    return {"at_s": it.at_s, "from": it.source, "to": it.target, "planned": it.planned}


def _word(state: PairState, name: str) -> str:
    role = state.roles[name]
    if role is None:
        return "down"
    if role.role == PairRole.STANDBY and name != state.standby:
        return PairRole.JOINING.value
    if role.role not in ACTIVE:
        return role.role
    if name != state.active:
        return "replaced"
    if role.waits:
        return "active, waiting"
    return "active" if role.role == PairRole.PAIRED else "active, alone"
