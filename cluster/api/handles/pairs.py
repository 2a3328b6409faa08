"""Active and standby nodes of a VRM or an array."""

from __future__ import annotations

from cluster.api.handles.handle import Driven
from cluster.api.handles.records import Record, Records
from cluster.api.operations.pairs import switch_vrm, vrm_status

__all__ = ["PairNode", "PairStatus", "PairSwitch", "Switchover", "Vrm"]


class Switchover(Record):
    """A change of active node."""

    at_s: float
    planned: bool

    @property
    def source(self) -> str:
        """Node that was active; ``from`` in ``to_dict()``."""
        return str(self._row()["from"])

    @property
    def target(self) -> str:
        """Node that took over; ``to`` in ``to_dict()``."""
        return str(self._row()["to"])


class PairNode(Record):
    """One node of a pair. Its values are None while it is down."""

    node: str
    #: Such as ``active``, ``active, alone``, ``standby``, ``joining`` or ``down``.
    role: str
    term: int | None
    since_s: float | None
    missing_records: int | None
    disk_error: str | None


class PairStatus(Record):
    """State of an active node and its standby."""

    active: str | None
    standby: str | None
    #: Transactions that the standby is missing.
    lag_records: int | None
    lag_s: float | None
    witness_answers: bool
    switchovers: int
    last_switchover: Switchover | None
    nodes: Records[PairNode]


class PairSwitch(Record):
    """Result of a planned switchover."""

    active: str
    last_switchover: Switchover


class Vrm(Driven):
    """The two nodes of a VRM pair. The methods raise ``Refused`` if the VRM has no standby."""

    def status(self) -> PairStatus:
        """Ask both nodes for their roles; works even if a node isn't responding."""
        return PairStatus(self._driver.do(vrm_status))

    def switch(self) -> PairSwitch:
        """Switch over to the standby, and return once it is active."""
        return PairSwitch(self._driver.do(switch_vrm))

    def __repr__(self) -> str:
        return f"<Vrm of {self._driver.name}>"


class WithVrm(Driven):
    """Part of ``Datacenter``."""

    @property
    def vrm(self) -> Vrm:
        """Its VRM nodes."""
        return Vrm(self._driver)


COMMANDS: dict[str, str] = {"vrm status": "Vrm.status", "vrm switch": "Vrm.switch"}
