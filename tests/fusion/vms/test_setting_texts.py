"""Changed settings of VMs, as operators read them."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.spec import GIB, CpuQos
from fusion.vms.setting_texts import stated_fields, value_text
from tests.support.worlds.vrm_world import vm


@pytest.mark.parametrize(
    ("changes", "texts"),
    [
        ({"memory_bytes": 8 * GIB}, ["memory 8 GiB"]),
        ({"boot_s": 90.0, "ha": False}, ["boot 1m30s", "ha off"]),
        ({"vcpus": 4, "cpu": CpuQos(4000)}, ["vcpus 4"]),  # shares follow
        ({"cpu": CpuQos(7, 500.0)}, ["7 shares, limit 500 MHz, reservation 0 MHz"]),
        ({"gpu": "a40", "gpu_shared": True}, ["a shared a40 GPU"]),
        ({"auto_scale": None, "pinned_to": "cna-01"}, ["pinned_to cna-01"]),
    ],
)
def test_changed_settings_are_stated_with_their_values(
    changes: dict[str, Any], texts: list[str]
) -> None:
    before = vm("web")
    after = replace(before, **changes)
    found = [value_text(after, field) for field in stated_fields(before, after)]
    assert sorted(found) == sorted(texts)
