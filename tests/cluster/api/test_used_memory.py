"""Used memory and memory profiles through the life of a VM."""

import pytest

from cluster import Datacenter, InvalidInput
from cluster.files.datacenter.loader import NO_FILE, load
from fusion.units import GIB
from tests.support.commands.exports import export
from tests.support.commands.library_rows import printing

VM = {"vcpus": 1, "memory": "4GiB", "boot": "2s", "shutdown": "1s"}
FILE = {
    "datacenter": "used",
    "clusters": [{"name": "main", "migration": {"stream": "5Gbit/s", "overhead": "2s"}}],
    "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "64GiB"}],
    "memory_profiles": {
        "log": {"zero": "25%", "writes": [{"set": "50%", "rate": "1MiB/s", "order": "sequential"}]}
    },
    "vms": [{"name": "db", **VM, "memory_profile": "log", "memory_used": "1GiB"}],
}


@pytest.fixture
def dc():
    with Datacenter.simulate(FILE) as datacenter:
        yield datacenter


@pytest.mark.parametrize(
    ("profile", "used", "gib"),
    [
        (None, None, 2),
        ("none", None, 2),
        (None, "3GiB", 3),
        ("log", None, 3),
        ("log", "100%", 4),
        ("database", None, 3.6),
        ("database", GIB, 1),
        ("memory-hog", 0, 0),
    ],
)
def test_a_created_vm_sends_what_it_uses(dc, profile, used, gib):
    vm = dc.vms.create("new", **VM, memory_profile=profile, memory_used=used, start=True)
    assert (vm.memory_profile, vm.memory_used_bytes) == (profile or "none", round(gib * GIB))
    plan = vm.migrate(compression="none", dry_run=True)
    assert plan.forecast.wire_bytes / GIB == pytest.approx(gib, abs=0.05)
    vm.migrate()
    vm.hibernate()
    vm.wake()
    assert vm.state == "running"


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"memory_used": "3GiB"}, "3 GiB is more than the VM's 2 GiB of memory"),
        ({"memory_profile": "logs"}, "not a memory profile; did you mean '?log"),
        ({"memory_used": "50%", "memory": 0}, "memory"),
    ],
)
def test_impossible_options_create_nothing(dc, options, words):
    with pytest.raises(InvalidInput, match=words):
        dc.vms.create("new", **options)
    assert [vm.name for vm in dc.vms] == ["db"]


def test_the_command_shows_it(dc, fusion, monkeypatch):
    printing(dc, fusion, monkeypatch)
    assert "4 GiB, log, 1 GiB in use" in fusion("vm", "show", "db").out


def test_the_share_stays_at_any_size(dc):
    vm = dc.vms["db"]
    vm.set(memory="8GiB")
    assert vm.memory_used_bytes == 2 * GIB
    vm.set(memory="2GiB", at_restart=True)
    vm.reboot()
    dc.run(5)
    vm.migrate()
    assert vm.memory_used_bytes == GIB // 2
    vm.stop()
    vm.set(memory="1GiB")
    assert vm.memory_used_bytes == GIB // 4


def test_copies_of_a_vm_keep_it(dc, tmp_path):
    vm = dc.vms["db"]
    vm.clone("clone")
    vm.export(tmp_path / "db.vm", memory=True)
    dc.vms.import_(tmp_path / "db.vm", "imported")
    vm.stop()
    dc.templates.create("image", vm).deploy("deployed")
    assert {dc.vms[name].memory_used_bytes for name in ("clone", "imported", "deployed")} == {GIB}


def test_exports_and_saved_states_keep_memory_profiles_and_migration(dc, tmp_path):
    written = load(NO_FILE, replaced=FILE)
    for source in (export(dc, tmp_path / "now.json"), dc.save_state(tmp_path / "state")):
        with Datacenter.simulate(source) as later:
            later.vms.create("new", **VM, memory_profile="log", memory_used="25%")
            found = load(str(export(later, tmp_path / "later.json")))
        assert [vm.spec.memory for vm in found.vms] == [written.vms[0].spec.memory] * 2
        assert found.clusters[0].migration == written.clusters[0].migration


@pytest.mark.parametrize("used", ["99%", "100%"])
def test_guests_fill_their_memory_after_a_boot_so_that_balloons_can_follow(used):
    clusters = [{"name": "main", "memory_overcommit": {"ratio": 2}}]
    vms = [{"name": "vm{}", "count": 6, **VM, "memory_used": used}]
    hosts = [{"name": "h1", "cores": 8, "memory": "16GiB", "dom0": "none"}]
    with Datacenter.simulate(FILE | {"clusters": clusters, "hosts": hosts, "vms": vms}) as dc:
        dc.run("4m")
        found = dc.hosts["h1"].memory().mechanisms
    assert [each.name for each in found if each.active] == ["sharing", "ballooning"]
