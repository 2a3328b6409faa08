"""Takeovers in records: typed in new ones, and read from event text only in older ones."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from cluster.tools.console.catalog import read
from cluster.tools.console.upgrades.events import add_takeovers
from tests.released.interfaces import DATA

#: Written by version 0.5, in which h1 crashes, and ``pay`` continues on h2.
OLDER = DATA / "record-with-a-takeover"


@pytest.mark.parametrize("dropped", ["none", "picture.*"])
def test_an_older_record_has_its_takeover(tmp_path: Path, dropped: str) -> None:
    folder = shutil.copytree(OLDER, tmp_path / "run", ignore=shutil.ignore_patterns(dropped))
    (takeover,) = read(folder).document["tables"]["takeovers"].values()
    assert (takeover["vm"], takeover["from"], takeover["to"]) == ("pay", "h1", "h2")
    assert 10 < takeover["ended"] < 12


def test_events_are_not_parsed_if_a_record_has_the_table() -> None:
    event = [1.0, "warning", "vm.taken-over", "pay", "continues on h2, its standby, after h1", "h2"]
    document = {"tables": {"takeovers": {}}, "logs": {"events": [event]}}
    add_takeovers(document)
    assert document["tables"] == {"takeovers": {}}
