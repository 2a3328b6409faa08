"""The VMs that a fault would leave down follow from the present state, and not from the file."""

import json

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast.staying_down import is_calculable, staying_down
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.commands.exports import present_of

CRASH = Fault(FaultKind.HOST_CRASH, 0.0, 60.0, ("h1",))


def test_a_stop_makes_room_for_a_restart(tmp_path):
    hosts = {"name": "h{}", "count": 2, "cores": 8, "memory": "16GiB", "dom0": "none"}
    vms = [
        {"name": f"v{n}", "vcpus": 1, "memory": "12GiB", "initial_host": f"h{n}"} for n in (1, 2)
    ]
    file = tmp_path / "two.yaml"
    file.write_text(json.dumps({"hosts": [hosts], "vms": vms}), encoding="utf-8")
    with Datacenter.simulate(file) as dc:
        assert staying_down(present_of(dc), CRASH, ["h1"]) == {"v1": "no host has room"}
        dc.vms["v2"].stop()
        now = present_of(dc)
    assert staying_down(now, CRASH, ["h1"]) == {}
    array = Fault(FaultKind.ARRAY_CRASH, 0.0, 60.0, ("san-1",))
    assert staying_down(now, array, []) == {"v1": "storage san-1 not responding"}


@pytest.mark.parametrize(
    ("kind", "expected"),
    [("host_crash", True), ("array_crash", True), ("reboot", False), ("partition", False)],
)
def test_only_lasting_stops_are_calculated(kind, expected):
    assert is_calculable(FaultKind(kind)) == expected
