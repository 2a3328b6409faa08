"""Node state of a node of a pair, whose durable part is stored before it counts."""

from __future__ import annotations

import sqlite3

from cluster.runtime.disks import disk_error
from cluster.runtime.hooks import Event
from cluster.runtime.stores import Stores, opening
from fusion.errors import FusionError
from fusion.policy.active_standby import NodeState, PairRole, Switchover, TermChange

#: Store of the role. It belongs to the machine, and is never copied to the other one.
NAME = "seat"

STEPS = (
    "CREATE TABLE seat (role TEXT NOT NULL, term INTEGER NOT NULL, asked TEXT NOT NULL)",
    """CREATE TABLE node (boot TEXT, generation INTEGER, records INTEGER, announced INTEGER);
    INSERT INTO node VALUES ('', 0, 0, 0);
    CREATE TABLE switchover (
        source TEXT, target TEXT, at_s REAL, planned INTEGER, total INTEGER, total_planned INTEGER
    )""",
)


class NodeStateStore:
    """Present ``node_state`` of a node. ``changed`` is called after each change.

    ``boot`` names the start of the machine in which the stores were last used. ``sent`` is the
    generation and the number of the last record that this node sent to the other one. Of the
    pair's switchovers, ``last`` is the latest that it has, and ``announced`` have an event.
    """

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self.changed = Event[[]]()
        found = connection.execute("SELECT role, term, asked FROM seat").fetchone()
        role, term, asked = found or (PairRole.JOINING, 0, "")
        self.node_state = NodeState(PairRole(role), term, TermChange(asked) if asked else None)
        boot, generation, records, announced = connection.execute("SELECT * FROM node").fetchone()
        self.boot: str = boot
        self.sent: tuple[int, int] = generation, records
        self.announced: int = announced
        last = Switchover(*connection.execute("SELECT * FROM switchover").fetchone() or ())
        self.last = last._replace(planned=bool(last.planned))

    @staticmethod
    def open(stores: Stores) -> NodeStateStore:
        """Open the store. Raises ``FusionError`` if it is damaged, or cannot be created."""
        remedy = "remove it, and the node will rejoin its peer"
        title = "the node's role store"
        try:
            with opening(stores, NAME, STEPS, title=title, remedy=remedy) as connection:
                return NodeStateStore(connection)
        except FusionError as error:
            if reason := disk_error(error):
                raise FusionError(f"{title} cannot be written ({reason})") from error
            raise

    def set(self, node_state: NodeState) -> None:
        """Replace the node state."""
        if node_state[:3] != self.node_state[:3]:
            with self._connection:
                self._connection.execute("DELETE FROM seat")
                row = (
                    node_state.role.value,
                    node_state.term,
                    node_state.asked.value if node_state.asked else "",
                )
                self._connection.execute("INSERT INTO seat VALUES (?, ?, ?)", row)
        self.node_state = node_state
        self.changed()

    def set_boot(self, boot: str) -> None:
        if boot != self.boot:
            self._write("UPDATE node SET boot = ?", boot)
            self.boot = boot

    def set_sent(self, generation: int, records: int) -> None:
        if (generation, records) != self.sent:
            self._write("UPDATE node SET generation = ?, records = ?", generation, records)
            self.sent = generation, records

    def set_announced(self) -> None:
        self._write("UPDATE node SET announced = ?", self.last.total)
        self.announced = self.last.total

    def set_last(self, last: Switchover) -> None:
        if last != self.last:
            columns = "rowid, " + ", ".join(last._fields)
            self._write(f"REPLACE INTO switchover ({columns}) VALUES (1, ?, ?, ?, ?, ?, ?)", *last)
            self.last = last

    def _write(self, statement: str, *values: object) -> None:
        with self._connection:
            self._connection.execute(statement, values)

    def close(self) -> None:
        self._connection.close()
