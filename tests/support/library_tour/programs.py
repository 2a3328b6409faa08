"""Tour of a datacenter without real programs. ``tests/live/test_program_views.py`` has some."""

from __future__ import annotations

import pytest

from cluster import Datacenter, Refused


def tour(dc: Datacenter) -> list[object]:
    vm = dc.vms["web-1"]
    for refused in (
        lambda: dc.exec(["true"]),
        lambda: vm.exec(["true"]),
        vm.logs,
        dc.programs.wait_until_ready,
    ):
        with pytest.raises(Refused, match="isn't running any real programs"):
            refused()
    return [vm.program, dc.programs.to_dicts(), dc.probes.to_dicts()]
