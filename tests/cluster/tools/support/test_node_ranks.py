"""Choice of the node of a pair whose records are read."""

import sqlite3
from contextlib import closing

import pytest

from cluster.tools.support.databases import by_rank


@pytest.mark.parametrize(
    ("older", "latest"),
    [
        (("standby", 4), ("arming", 3)),
        (("standby", 4), ("paired", 4)),
        (("arming", 3), ("alone", 5)),
    ],
)
def test_the_node_with_the_latest_records_comes_first(older, latest, tmp_path):
    nodes = [tmp_path / "vrm-1", tmp_path / "vrm-2"]
    for node, seat in zip(nodes, (older, latest), strict=True):
        node.mkdir()
        with closing(sqlite3.connect(node / "seat.sqlite")) as store, store:
            store.execute("CREATE TABLE seat AS SELECT ? AS role, ? AS term", seat)
    assert by_rank(nodes) == nodes[::-1]
