"""Records that have not ended are read again, and sent only if they have changed."""

from __future__ import annotations

from typing import Any

from cluster.telemetry.state_history.sections.followed import Followed


def row(ended: float | None, **more: Any) -> dict[str, Any]:
    return {"ended": ended, **more}


def test_only_changes_are_sent() -> None:
    followed = Followed()
    assert set(followed.changed({1: row(None), 2: row(3.0), 3: row(None)})) == {"1", "2", "3"}
    assert followed.under_way
    assert followed.after == 0  # the first one can change
    assert followed.changed({1: row(None), 2: row(3.0), 3: row(None)}) == {}
    assert followed.changed({1: row(4.0), 2: row(3.0), 3: row(None)}) == {"1": row(4.0)}
    assert followed.after == 2
    assert followed.changed({3: row(5.0), 4: row(5.0)}) == {"3": row(5.0), "4": row(5.0)}
    assert not followed.under_way
    assert followed.after == 4
