"""An oracle's allowance applies only where its reason does."""

from __future__ import annotations

import pytest

from cluster import Datacenter
from tests.support.generated.bounds import DELAYING, disturbed
from tests.support.generated.oracles.healing import left_off_by
from tests.support.generated.truth import recording

FILE = {
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "32GiB"}],
    "vms": [{"name": "web", "vcpus": 1, "memory": "1GiB", "boot": "2s", "shutdown": "2s"}],
}


@pytest.mark.parametrize("has_standby", [True, False])
def test_only_a_fault_on_the_standby_host_excuses_held_output(has_standby):
    protected = FILE["vms"][0] | {"fault_tolerance": {"timeout": "45s"}}
    with recording() as truths, Datacenter.simulate(FILE | {"vms": [protected]}) as dc:
        dc.run(20)
        (truth,) = truths.values()
        (pair,) = truth.world.vrm_facts.pairs()
        (other,) = {"h1", "h2", "h3"} - {pair.primary.name, pair.standby.name}
        dc.fault("host_hang", pair.standby.name if has_standby else other, duration=2)
        dc.run(5)
        assert bool(disturbed(truth, DELAYING)) == has_standby


def test_a_failed_power_off_excuses_a_guest_only_until_its_next_start():
    with recording() as truths, Datacenter.simulate(FILE) as dc:
        (truth,) = truths.values()
        dc.vms["web"].stop()
        task = {"reason": "VMs that were already shut down stay off: web", "ended_s": dc.now}
        dc.run(5)
        assert left_off_by(task, truth) == ["web"]
        dc.vms["web"].start()
        dc.run(5)
        assert left_off_by(task, truth) == []
