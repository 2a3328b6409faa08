"""A host that is switched on before the VRM has found that it lost its power."""

from __future__ import annotations

import pytest

from cluster import Refused
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.simulations import settle, simulate, violations


@pytest.mark.parametrize("after_s", [0.0, 1.0, 5.0, 30.0])
def test_it_boots_and_its_vms_run_again(after_s: float) -> None:
    with simulate(stored([disk_vm("a"), disk_vm("b")], hosts=2)) as dc:
        dc.hosts["cna-01"].crash()
        dc.run(after_s)
        dc.hosts["cna-01"].on()
        assert dc.hosts["cna-01"].state == "normal"
        settle(dc)
        assert violations(dc, settled=True) == []


def test_a_host_that_has_power_is_refused() -> None:
    with simulate(stored([disk_vm("a")], hosts=1)) as dc:
        with pytest.raises(Refused, match="it is already on; to restart it, reboot it"):
            dc.hosts["cna-01"].on()
        assert dc.vms["a"].state == "running"
