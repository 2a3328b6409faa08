"""The record of waits, across an absence of the VRM."""

import math
import sqlite3

import pytest

from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN, WaitLog
from cluster.roles.vrm.tasks.schema import STEPS
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.waits import wait_from_message
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait


@pytest.mark.parametrize(
    ("returned_s", "periods"),
    [(20.0, [(10.0, math.inf)]), (40.0, [(10.0, 25.0), (40.0, math.inf)])],
)
def test_a_wait_continues_unless_its_timer_ran_out_while_the_vrm_was_away(
    returned_s: float, periods: list[tuple[float, float]]
) -> None:
    connection = sqlite3.connect(":memory:")
    for step in STEPS:
        connection.executescript(step)
    log = WaitLog(VrmStore(connection, lambda _: None))
    log.update([Wait("db", WaitCause.FENCING, "h1", 10.0, due_s=25.0)], 12.0, 12.0)

    again = Wait("db", WaitCause.FENCING, "h1", FIRST_SEEN, due_s=returned_s)
    log.update([again], returned_s, known_until_s=15.0)

    recorded = map(wait_from_message, log.changed_after(0))
    assert sorted((wait.from_s, wait.to_s) for wait in recorded) == periods
