"""Small messages pass a link with an MTU mismatch, and bulk data stalls."""

from pathlib import Path

import pytest

from cluster import Datacenter, TaskFailed
from cluster.rpc import large_messages
from tests.support.availability.splits import between, downtimes, lab, pool, spec_of
from tests.support.worlds.simulations import simulate, world_of


def mismatch(sides, *planes):
    return between(sides, "mtu_mismatch", planes=list(planes))


@pytest.mark.parametrize(
    ("keys", "fault", "lost_s"),
    [
        ({}, mismatch("h1", "management", "service", "migration"), [0, 0, 0]),
        ({}, mismatch("h1", "storage"), [40, 0, 0]),
        (pool(), mismatch("h1 / h2", "storage"), [40, 40, 0]),
    ],
)
def test_only_storage_io_stalls_and_ha_does_not_react(keys, fault, lost_s):
    with Datacenter.simulate(lab(keys)) as dc:
        assert downtimes(dc, [fault]) == pytest.approx(lost_s, abs=3)
        assert [vm.host for vm in dc.vms] == ["h1", "h2", "h3"]
        assert not dc.failovers


def test_a_guest_without_clients_runs_into_its_disk_timeout():
    file = lab({"clients": [], "services": []}, vms=[1])
    file["vms"][0] |= {"disk_timeout": "20s", "disk": {"iops": 100}}
    with Datacenter.simulate(file) as dc:
        with dc.fault("mtu_mismatch", "h1", planes=["storage"]):
            dc.run(30)
        dc.run(5)
        assert dc.vms["v1"].show().guest_fault == "disk_timeout"


def test_a_migration_works_only_after_the_repair():
    with Datacenter.simulate(lab({}, vms=[1])) as dc:
        with dc.fault("mtu_mismatch", "h2", planes=["migration"]), pytest.raises(TaskFailed):
            dc.vms["v1"].migrate(to="h2")
        dc.vms["v1"].migrate(to="h2")
        assert dc.vms["v1"].host == "h2"


def test_ft_checkpoints_stall_without_a_takeover():
    file = lab({}, hosts=2, vms=[1])
    file["vms"][0]["fault_tolerance"] = True
    with Datacenter.simulate(file) as dc:

        def is_protected():
            return (pair := dc.vms["v1"].ft_pair) is not None and pair.state == "protected"

        dc.wait_until(is_protected, every="1s")
        dc.fault("mtu_mismatch", "h1", planes=["migration"])
        dc.run(20)
        assert not is_protected()
        assert (dc.vms["v1"].host, dc.services["s1"].state) == ("h1", "up")


def test_a_bulk_transfer_stalls_until_the_repair():
    transfer = {"kind": "bulk", "from": "v1", "to": "v2", "rate": "100Mbit/s"}
    file = lab({"networks": {}, "traffic": [transfer]}, hosts=2)
    with simulate(spec_of(file)) as dc:

        def is_running():
            dc.run(20)
            return bool(world_of(dc).agent("h1").networks.rates._transfers._running)

        assert is_running()
        with dc.fault("mtu_mismatch", "h1", planes=["service"]):
            assert not is_running()
        assert is_running()


def test_all_methods_with_large_messages_exist():
    protos = "".join(
        path.read_text() for path in (Path(__file__).parents[3] / "protos").rglob("*.proto")
    )
    for method in large_messages.LARGE_REQUESTS | large_messages.LARGE_RESPONSES:
        service, name = method.removeprefix("/fusion.v1.").split("/")
        assert f"rpc {name}(" in protos.partition(f"service {service} {{")[2].partition("\n}")[0]
