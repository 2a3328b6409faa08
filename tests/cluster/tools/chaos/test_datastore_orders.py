"""Orders of experiments that expand datastores."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from cluster.tools.chaos.file import load
from fusion.chaos.experiment.spec import ExperimentStep
from fusion.errors import InvalidInput
from tests.cluster.tools.chaos.test_file import written


def orders_of(folder: Path, *orders: dict[str, Any]) -> tuple[ExperimentStep, ...]:
    changes = {"scenario": "growth", "faults": [], "orders": list(orders)}
    return load(written(folder, changes)).experiment.orders


def test_datastores_grow_by_devices_or_to_a_size(tmp_path: Path) -> None:
    by, to = orders_of(
        tmp_path, {"expand": "gold", "device": "lun-2"}, {"expand": "silver", "size": "2TiB"}
    )
    assert (by.targets.names, by.devices, to.size_bytes) == (("gold",), ("lun-2",), 2 << 40)


@pytest.mark.parametrize(
    ("order", "sentence"),
    [
        ({"expand": "gold"}, "either device or size"),
        ({"expand": "gold", "device": "lun-2", "size": "1TiB"}, "either device or size"),
        ({"expand": "gold", "device": "lun-9"}, r"orders\[0\].device: no array"),
        ({"expand": "tin", "size": "1TiB"}, r"orders\[0\].expand: .*tin"),
        ({"migrate": "db-1", "size": "1TiB"}, "only expand"),
    ],
)
def test_mistakes_are_refused(tmp_path: Path, order: dict[str, Any], sentence: str) -> None:
    with pytest.raises(InvalidInput, match=sentence):
        orders_of(tmp_path, order)
