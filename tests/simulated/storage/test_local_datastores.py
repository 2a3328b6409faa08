"""Local datastores bind their VMs, and need no network."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster import Datacenter, InvalidInput, Refused, TaskFailed
from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.storage.local_disks import (
    DISK,
    HOSTS,
    VMS,
    described,
    keys,
    lost_entries,
    stores,
)


def test_a_cut_storage_network_costs_nothing_and_a_vm_waits_for_its_dead_host() -> None:
    with Datacenter.simulate(keys(san=True)) as dc:
        with dc.fault("partition", "h1", planes="storage"):
            dc.run("25s")
        assert dc.clients["c-v1"].longest_gap_s < 1.5
        dc.hosts["h1"].crash()
        crashed_s = dc.now
        dc.run("40s")
        assert dc.vms["v1"].state == "stopped"
        dc.hosts["h1"].on()
        dc.wait_until(lambda: dc.vms["v1"].state == "running", timeout="15s")
        dc.run("2s")
        (failover,) = dc.failovers
        assert failover.last_seen_s == pytest.approx(crashed_s, abs=0.1)
        assert (dc.vms["v1"].host, lost_entries(dc)) == ("h1", {0})


@pytest.mark.parametrize(
    ("san", "planes", "state"),
    [
        (False, ["management"], "faulty"),
        (True, ["management", "storage"], "faulty"),
        (True, ["management"], "isolated"),
    ],
)
def test_the_vm_of_a_silent_host_is_not_fenced(san: bool, planes: list[str], state: str) -> None:
    clusters = [{"name": "main", "isolation_response": "stop"}]
    with Datacenter.simulate(keys(san=san, clusters=clusters)) as dc:
        with dc.fault("partition", "h1", planes=planes):
            dc.run("25s")
            assert (dc.hosts["h1"].state, dc.vms["v1"].state) == (state, "unknown")
        dc.wait_until(lambda: dc.vms["v1"].state == "running", timeout="20s")
        assert not dc.failovers
        assert dc.clients["c-v1"].longest_gap_s < 1.5


def test_a_host_without_quorum_keeps_its_leases_until_its_reset() -> None:
    with Datacenter.simulate(keys(platform="proxmox", hosts=[HOSTS | {"boot": "5s"}])) as dc:
        with dc.fault("partition", "h1", planes="management"):
            failed = dc.clients["c-v1"].failed
            dc.run("45s")
            assert dc.clients["c-v1"].failed == failed
            dc.run("35s")
            assert dc.clients["c-v1"].failed > failed
        dc.wait_until(lambda: dc.vms["v1"].state == "running", timeout="10m")
        assert (dc.vms["v1"].host, lost_entries(dc)) == ("h1", {0})


@pytest.mark.parametrize("fault", ["host_crash", "disk_loss"])
def test_new_vms_are_spread_over_the_hosts_that_work(fault: str) -> None:
    with Datacenter.simulate(keys()) as dc:
        dc.vms["v1"].stop("force")
        dc.vms["v1"].delete()
        dc.fault(fault, "h1")
        dc.run("8s")
        new = [dc.vms.create(name, vcpus=1, memory="1GiB", boot="1s") for name in "ab"]
        for vm in new:
            vm.start()
        assert {vm.host: stores(dc, vm.name) for vm in new} == {"h2": ["ssd.h2"], "h3": ["ssd.h3"]}
        assert dc.volumes.create("free", "1GiB").datastore == "ssd.h2"
        with pytest.raises(Refused, match="local to h1"):
            dc.volumes.create("dead", "1GiB", datastore="ssd.h1")


def test_volumes_go_only_where_the_host_of_their_vm_reaches() -> None:
    with Datacenter.simulate(keys(san=True)) as dc:
        vm, data = dc.vms["v1"], dc.volumes.create("data", "1GiB", datastore="ssd.h2")
        (first,) = dc.volumes.where(vm="v1")
        for order in (lambda: data.attach(vm), lambda: first.migrate("ssd.h2")):
            with pytest.raises(Refused, match="local to h2"):
                order()
        first.migrate("ds")
        vm.migrate("h3")
        first.migrate("ssd")
        assert stores(dc, "v1") == ["ssd.h3"]
        vm.stop("force")
        with pytest.raises(Refused, match="can't access"):
            data.attach(vm)
        first.migrate("ssd.h2")
        data.attach(vm)
        vm.start()
        assert vm.host == "h2"
        with pytest.raises(TaskFailed, match="local to h1"):
            dc.datastores["ssd.h2"].evacuate("ssd.h1")
        dc.datastores["ssd.h2"].evacuate()
        assert stores(dc, "v1") == ["ds", "ds"]


def test_what_needs_another_host_is_refused() -> None:
    with Datacenter.simulate(keys()) as dc:
        with pytest.raises(InvalidInput, match="can't hold shared volumes"):
            dc.volumes.create("both", "1GiB", shared=True)
        with pytest.raises(InvalidInput, match="local volumes"):
            dc.vms["v1"].protect()
        dc.hosts["h1"].enter_maintenance(shut_down=True)
        with pytest.raises(Refused, match=r"ssd\.h1"):
            dc.vms["v1"].start("h2")
        with pytest.raises(Refused, match="of VM v1"):
            dc.hosts["h1"].remove()
        dc.vms["v1"].delete()
        dc.hosts["h1"].remove()
        with pytest.raises(Refused, match="was removed"):
            dc.volumes.create("late", "1GiB", datastore="ssd.h1")
        assert dc.vms.create("new", vcpus=1, memory="1GiB", boot="1s", start=True).host == "h2"


def test_clones_and_imports_run_where_their_volumes_are(tmp_path: Path) -> None:
    with Datacenter.simulate(keys()) as dc:
        vm = dc.vms["v1"]
        with pytest.raises(InvalidInput, match="image that is local to h1"):
            vm.clone("far", linked=True, datastore="ssd.h2")
        vm.clone("linked", linked=True, datastore="ssd", start=True)
        vm.clone("full", datastore="ssd.h2", start=True)
        vm.export(tmp_path / "v1.tar")
        dc.vms.import_(tmp_path / "v1.tar", name="imported", start=True)
        for name, host in {"linked": "h1", "full": "h2", "imported": "h3"}.items():
            assert (dc.vms[name].host, stores(dc, name)) == (host, [f"ssd.{host}"])
        for name in ("v1", "linked"):
            with pytest.raises(Refused, match="shares an image"):
                dc.vms[name].migrate(with_disks=True)


def test_a_vm_that_also_needs_an_array_waits_for_that_on_its_host() -> None:
    vms = [VMS | {"volumes": [DISK, {"size": "1GiB", "datastore": "ds"}]}]
    clusters = [{"name": "main", "storage_fault": "restart"}]
    with Datacenter.simulate(keys(san=True, vms=vms, clusters=clusters)) as dc:
        with dc.fault("partition", "h1", planes="storage"):
            dc.run("25s")
            assert dc.vms["v1"].state == "paused"
        dc.wait_until(lambda: dc.vms["v1"].state == "running", timeout="15s")
        assert not dc.failovers


def test_a_host_on_standby_is_woken_for_a_new_vm_and_for_a_migration() -> None:
    clusters = [{"name": "main", "drs": {"interval": "5s"}, "power_management": {"least_hosts": 1}}]
    vms = [VMS | {"count": 1, "memory": "4GiB"}]
    with Datacenter.simulate(keys(vms=vms, clusters=clusters, clients=[])) as dc:
        dc.wait_until(lambda: sum(host.standby for host in dc.hosts) == 2, timeout="20m", every=10)
        new = dc.vms.create("new", memory="27GiB", boot="1s", start=True)
        dc.hosts["h1"].enter_maintenance(with_disks=True)
        assert {new.host, dc.vms["v1"].host} == {"h2", "h3"}


def test_clients_of_the_rest_interface_get_the_disks_of_the_right_host(tmp_path: Path) -> None:
    async def trial(client: RestClient) -> None:
        vm = (await client.get("/vms"))["vms"][1]
        (store,) = (await client.get(f"/datastores?scope={vm['hostUrn']}"))["datastores"]
        made = await client.post(f"{vm['uri']}/action/createattachvol", {"quantityGB": 1})
        assert (await client.get(made["uri"]))["datastoreUrn"] == store["urn"]
        assert store["name"] == "ssd.h2"

    with_rest(described(tmp_path, clients=[]), trial)
