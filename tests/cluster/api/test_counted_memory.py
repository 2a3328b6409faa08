"""Clusters that count the used memory of their VMs, from the import to failovers and studies."""

import json

import pytest

from cluster import Datacenter, Refused, TaskFailed
from cluster.files.importers.importing import import_export
from fusion.units import GIB
from tests.cluster.files.importers.exports import vsphere_export
from tests.support.commands.exports import export
from tests.support.commands.library_rows import printing

VM = {"vcpus": 1, "memory": "16GiB", "boot": "1s", "shutdown": "1s"}
HOSTS = {"count": 2, "cores": 8, "memory": "32GiB", "dom0": "none", "numa_nodes": 2}
TWO_CLUSTERS = {
    "datacenter": "two",
    "clusters": [{"name": "used", "memory_overcommit": {"counts": "used"}}, {"name": "whole"}],
    "hosts": [
        {"name": "u{}", "cluster": "used", **HOSTS},
        {"name": "w{}", "cluster": "whole", **HOSTS},
    ],
    "vms": [{"name": "vm{}", "count": 14, "cluster": "used", "memory_used": "25%", **VM}],
}


def imported(folder, used_gib):
    """Return the file of three hosts with 64 GiB, each with VMs of 16 GiB that use so much."""
    vms = [
        {"Host": host, "Memory": 16384, "Memory Used": gib * 1024}
        for host in ("h1", "h2", "h3")
        for gib in used_gib
    ]
    file = folder / "estate.yaml"
    file.write_text(import_export(vsphere_export(folder, vms, {})).text)
    return str(file)


def overfilled(dc):
    return [event for event in dc.events if event.kind == "host.overfilled"]


def test_a_host_can_be_emptied_if_the_consumed_memory_fits(tmp_path):
    with Datacenter.simulate(imported(tmp_path, [4, 4, 8])) as dc:
        assert not dc.hosts.roll_maintenance(dry_run=True).obstacles
        dc.hosts["h1"].enter_maintenance()
        dc.run("2s")  # until the hosts have reported
        assert [host.memory_used_bytes / GIB for host in dc.hosts] == [0, 24, 24]


def test_a_stopped_vm_starts_again_after_a_failover(tmp_path):
    with Datacenter.simulate(imported(tmp_path, [4, 4, 4, 8])) as dc:
        dc.fault("host_crash", "h1")
        dc.run("120s")
        dc.vms["vm1"].stop()
        dc.vms["vm1"].start()
        assert {vm.state for vm in dc.vms} == {"running"}
        assert not overfilled(dc)
        memory = dc.hosts["h2"].memory()
        assert not memory.mechanisms
        assert memory.used_bytes == memory.counted_bytes < 40 * GIB


def test_consumed_memory_that_does_not_fit_is_refused_and_overfills(tmp_path):
    with Datacenter.simulate(imported(tmp_path, [12] * 4)) as dc:
        assert dc.hosts.roll_maintenance(dry_run=True).obstacles
        dc.fault("host_crash", "h1")
        dc.run("120s")
        assert len(overfilled(dc)) == 2
        assert dc.hosts["h2"].memory_used_bytes == 72 * GIB
        assert dc.hosts["h2"].memory().mechanisms
        dc.vms["vm1"].stop()
        words = r"4 GiB free, 12 GiB needed.*based on used memory \(memory_overcommit\)"
        with pytest.raises(TaskFailed, match=words):
            dc.vms["vm1"].start()


@pytest.mark.parametrize(("gib", "percent"), [(8, "75 %"), (16, "150 %")])
def test_a_loss_has_the_consumed_share(tmp_path, fusion, gib, percent):
    assert percent in fusion("study", imported(tmp_path, [gib] * 4), "--lose", "host:h1").out


def test_headroom_is_for_the_mean_use_of_a_size(tmp_path, fusion):
    answer = fusion("study", imported(tmp_path, [4, 12]), "--question", "headroom", "--json")
    [size] = json.loads(answer.out)["headroom"]
    assert (size["memory_bytes"], size["more"]) == (16 * GIB, 18)


def test_new_vms_count_as_their_cluster_does():
    with Datacenter.simulate(TWO_CLUSTERS) as dc:
        dc.vms.create("stated", cluster="used", memory_used="25%", start=True, **VM)
        dc.vms.create("unstated", cluster="used", **VM)
        other = dc.vms.create("other", cluster="whole", memory_used="25%", **VM)
        other.clone("arrived", cluster="used")
        dc.vms["arrived"].clone("returned", cluster="whole")
        names = "stated", "unstated", "other", "arrived", "returned"
        assert [dc.vms[name].memory_counted_bytes / GIB for name in names] == [4, 16, 16, 4, 16]


def test_exports_and_saved_states_keep_the_setting(tmp_path):
    with Datacenter.simulate(TWO_CLUSTERS) as dc:
        sources = export(dc, tmp_path / "now.json"), dc.save_state(tmp_path / "state")
    for source in sources:
        with Datacenter.simulate(source) as later:
            later.vms.create("new", cluster="used", memory_used="25%", start=True, **VM)
            assert {(vm.state, vm.memory_counted_bytes) for vm in later.vms} == {
                ("running", 4 * GIB)
            }


def test_a_running_vm_grows_by_its_share_or_its_reservation(fusion, monkeypatch):
    with Datacenter.simulate(TWO_CLUSTERS) as dc:
        vm = dc.vms["vm1"]
        vm.set(memory="24GiB")
        assert vm.memory_counted_bytes == 6 * GIB
        vm.set(memory_reservation="8GiB")
        with pytest.raises(Refused):
            vm.set(memory_reservation="9GiB")
        printing(dc, fusion, monkeypatch)
        assert "counts as 8 GiB on its host" in fusion("vm", "show", "vm1").out
        assert "based on used memory" in fusion("cluster", "show", "used").out
        assert "(32 GiB in use)" in fusion("host", "memory", vm.host).out


@pytest.mark.parametrize(
    ("counts", "gib", "code"), [("used", 16, 0), ("used", 15, 1), ("configured", 16, 1)]
)
def test_the_destination_decides_on_a_move(tmp_path, fusion, counts, gib, code):
    there = {
        "datacenter": "new",
        "clusters": [{"name": "c", "memory_overcommit": {"counts": counts}}],
        "hosts": [{"name": "n{}", **HOSTS, "count": 4, "memory": f"{gib}GiB"}],
    }
    (file := tmp_path / "new.yaml").write_text(json.dumps(there))
    answer = fusion("study", imported(tmp_path, [4, 4]), "--into", str(file), "--must-fit")
    assert answer.code == code


@pytest.mark.parametrize("overcommit", [False, {"ratio": 1.1}])
@pytest.mark.parametrize("percent", [80, 100])
def test_refusals_name_a_limit_on_memory(overcommit, percent):
    cluster = {"name": "c", "memory_overcommit": overcommit, "limits": {"memory": f"{percent}%"}}
    large = VM | {"memory": "20GiB"}
    file = {
        "clusters": [cluster],
        "hosts": [{"name": "h{}", **HOSTS}],
        "vms": [{"name": "vm{}", "count": 2, "initial_host": ["h1", "h2"], **large}],
    }
    with Datacenter.simulate(file) as dc:
        for order in (
            dc.hosts["h1"].enter_maintenance,
            lambda: dc.vms["vm1"].migrate(to="h2"),
            dc.vms.create("more", **large).start,
        ):
            with pytest.raises((Refused, TaskFailed), match="memory_overcommit") as refusal:
                order()
            assert ("limits.memory" in str(refusal.value)) == (percent < 100)
