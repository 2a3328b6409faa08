from __future__ import annotations

from pathlib import Path

import pytest

from tests.cluster.files.datacenter.designs.estates import Files


@pytest.fixture
def files(tmp_path: Path) -> Files:
    return Files(tmp_path)
