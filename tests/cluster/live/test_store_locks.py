"""Locks of SQLite on the files of live stores."""

from __future__ import annotations

import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from cluster.live.actors.stores import LiveStores

COUNT = """
import sqlite3, sys
store = sqlite3.connect(sys.argv[1])
print(*store.execute("SELECT count(*) FROM t").fetchone())
store.close()
"""


def test_a_store_that_is_opened_while_it_is_copied_keeps_its_lock(tmp_path: Path) -> None:
    stores, file = LiveStores(tmp_path), tmp_path / "vrm.sqlite"
    count = [sys.executable, "-S", "-c", COUNT, str(file)]
    with closing(stores.open("vrm")) as role:
        role.execute("CREATE TABLE t (x)")
        reader = sqlite3.connect(file, isolation_level=None)
        reader.execute("BEGIN")
        reader.execute("SELECT name FROM sqlite_master").fetchone()
    with closing(stores.open("vrm")) as replica:
        replica.execute("SELECT * FROM t").fetchall()
        reader.close()
        subprocess.check_output(count)  # without a lock, it would delete the log as the last user
        replica.execute("INSERT INTO t VALUES (1)")
        replica.commit()
        assert int(subprocess.check_output(count)) == 1
