"""An oracle's allowance applies only where its reason does."""

from __future__ import annotations

import pytest

from cluster import Datacenter
from tests.support.generated.bounds import DELAYING, ERROR_S, ServiceBounds, disturbed
from tests.support.generated.oracles.healing import left_off_by, overloads_site_link
from tests.support.generated.periods import within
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


@pytest.mark.parametrize(
    ("fault", "over", "earlier_s"),
    [("gateway_hang", False, ERROR_S), ("gateway_crash", False, 10), ("gateway_hang", True, 18)],
)
def test_a_gateway_fault_excuses_only_the_results_that_it_can_lose(fault, over, earlier_s):
    keys = {
        "vms": [*FILE["vms"], FILE["vms"][0] | {"name": "db"}],
        "traffic": [{"name": "queries", "from": ["web"], "to": ["db"], "every": "2s"}],
        "services": [
            {"name": "shop", "needs": [{"any": "db"} | ({"over": "queries"} if over else {})]}
        ],
        "heartbeat": {"interval": "10s"},
        "tick": "10s",
    }
    with recording() as truths, Datacenter.simulate(FILE | keys) as dc:
        (truth,) = truths.values()
        dc.run(10)
        dc.fault(fault)
        ((began_s, _),) = truth.faults()
        excused = within(ServiceBounds(truth, "shop").possibly_unmeasured(), (0.0, began_s))
        assert excused[-1] == pytest.approx((began_s - earlier_s, began_s))


@pytest.mark.parametrize(
    ("loss", "copied", "is_excused"),
    [("1%", "db", True), ("0%", "db", False), ("1%", "web", False)],
)
def test_only_an_overloaded_site_link_excuses_late_copies(loss, copied, is_excused):
    writer = FILE["vms"][0] | {"name": "db", "disk": {"iops": 50, "rate": "1MB/s", "reads": "0%"}}
    keys = {
        "vms": [*FILE["vms"], writer],
        "second_site": {"name": "lyon", "delay": "20ms", "loss": loss},
        "site_groups": [{"name": "shop", "vms": copied, "every": "30s"}],
    }
    with recording() as truths, Datacenter.simulate(FILE | keys):
        (truth,) = truths.values()
        assert overloads_site_link(truth.world.datacenter) == is_excused
