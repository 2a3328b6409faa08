"""An MTU mismatch and a switch that forwards late have the same effects as in a simulation."""

import pytest

from cluster import Datacenter, TaskFailed
from tests.support.availability.splits import lab
from tests.support.launches import shared_ray

pytestmark = pytest.mark.live

SWITCHES = [{"name": "a", "racks": ["r"]}, {"name": "b", "racks": ["r"], "connected_to": ["a"]}]
NICS = [{"name": "eth0"}, {"name": "eth1"}]
FILE = lab({"networks": {"physical_switches": SWITCHES}}, 2, [1], rack="r", nics=NICS)


def test_both_mistakes_cost_their_downtime(tmp_path, monkeypatch):
    for name, value in {"FUSION_HOME": str(tmp_path), **shared_ray.variables()}.items():
        monkeypatch.setenv(name, value)
    with Datacenter.launch(FILE, speed=4) as dc:

        def wait_for(state):
            dc.wait_until(lambda: dc.services["s1"].state == state, timeout=60, every="1s")

        wait_for("up")
        with dc.fault("mtu_mismatch", "h1", planes=["storage", "migration"]):
            wait_for("down")
            with pytest.raises(TaskFailed):
                dc.vms["v1"].migrate(to="h2")
            assert (dc.hosts["h1"].state, dc.vms["v1"].host) == ("normal", "h1")
        wait_for("up")

        before_s = dc.services["s1"].lost_s
        dc.fault("switch_down", "a", duration="30s", delay="15s")
        wait_for("down")
        wait_for("up")
        assert dc.services["s1"].lost_s - before_s == pytest.approx(15, abs=4)

        with dc.fault("late_ports", "h2", delay="10m"):
            dc.vms["v1"].migrate(to="h2")
            assert "late_ports" in dc.net.trace("client", "v1", port=80).dropped
        assert dc.net.trace("client", "v1", port=80).reached
