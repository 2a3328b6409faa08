"""The datacenter of a run comes back from its file as it was."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load, scenarios
from cluster.live.run.saved_datacenter import load_datacenter, save_datacenter


@pytest.mark.parametrize("name", sorted({*scenarios()} - {"planetlab", "thousand"}))
def test_every_datacenter_comes_back_as_it_was(name: str, tmp_path: Path) -> None:
    datacenter = load(name)
    save_datacenter(datacenter, tmp_path)
    assert load_datacenter(tmp_path) == datacenter
