"""Memory that imported hosts use beyond their VMs, and room for every VM that ran."""

import json

import pytest

from cluster import Datacenter
from cluster.cli.imports.findings import findings_of
from cluster.files.datacenter import load
from cluster.files.datacenter.room import foreseen_launch
from cluster.files.importers.importing import import_export
from fusion.units import GIB
from tests.cluster.files.importers.exports import proxmox_export, sheet, vsphere_export
from tests.cluster.files.importers.test_datastores import OFF, rvtools

HOST = {"Cluster": "c", "Speed": 2600, "# Cores": 16, "# Memory": 65536}
WITH_HA = {"hastate": "started"}


class Import:
    def __init__(self, source, **options):
        made = import_export(source, **options)
        self.file = source.with_name("estate.yaml")
        self.file.write_text(made.text, "utf-8")
        self.site = load(self.file)
        self.inventory = made.inventory
        self.found = " ".join(findings_of(made.text, source.parent).sentences)
        self.dom0_gib = [host.dom0.memory_bytes / GIB for host in self.site.hosts]
        self.uncounted_gib = {
            it.name: it.memory_bytes / GIB for it in self.site.unknowns if it.kind == "host_memory"
        }
        launch = foreseen_launch(self.site)
        assert not launch.why_none
        self.host_of = {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()}


def nodes(folder, used_gib, vms):
    """Write nodes of 64 GiB that report ``used_gib``."""
    source = proxmox_export(folder, [WITH_HA | vm for vm in vms], ["online"] * len(used_gib))
    rows = json.loads(source.read_text())
    for row, used in zip(rows, used_gib, strict=False):
        row["mem"] = round(used * GIB)
    source.write_text(json.dumps(rows))
    return source


def guests(used_gib, size_gib=40):
    return [{"node": f"h{k}", "maxmem": size_gib * GIB, "mem": used_gib * GIB} for k in (1, 2, 3)]


def hosts(*cells):
    return sheet([HOST | {"Host": f"h{k}"} | own for k, own in enumerate(cells, 1)])


@pytest.mark.parametrize(
    ("host_gib", "dom0_gib"), [(56, 20), (36.25, 0.25), (36.125, 0), (30, 0), (64, 28)]
)
def test_the_difference_becomes_dom0(tmp_path, host_gib, dom0_gib):
    made = Import(nodes(tmp_path, [host_gib] * 3, guests(36)))
    assert made.dom0_gib == [dom0_gib] * 3
    assert {host.vm_cpu_mhz for host in made.site.hosts} == {16 * 2500}
    assert made.host_of == {"vm1": "h1", "vm2": "h2", "vm3": "h3"}
    assert not made.site.clusters[0].memory_overcommit
    assert not made.inventory.differences


@pytest.mark.parametrize(("host_gib", "has_room"), [(44, True), (45, False)])
def test_room_is_promised_only_beside_dom0(tmp_path, host_gib, has_room):
    made = Import(nodes(tmp_path, [host_gib] * 3, guests(20)))
    assert ("has the capacity to survive a host failure" in made.found) == has_room


def test_dom0_changes_only_the_room(tmp_path):
    large_and_idle, stopped = {"maxmem": 60 * GIB}, {"maxmem": 60 * GIB, "status": "stopped"}
    made = Import(nodes(tmp_path, [31], [large_and_idle, stopped | {"mem": 0, "vmid": 2}]))
    assert made.dom0_gib == [30]
    with Datacenter.simulate(made.file) as dc:
        dc.vms["vm1"].snapshot("before", memory=True)
        assert dc.vms["vm1"].state == "running"


@pytest.mark.parametrize(("state", "dom0_gib"), [("running", 24), ("stopped", 24)])
def test_dom0_leaves_room_where_configured_memory_counts(tmp_path, state, dom0_gib):
    vms = [{"maxmem": 40 * GIB, "status": state}, {"node": "h2"}]
    made = Import(nodes(tmp_path, [50, 1], vms), platform="fusioncompute")
    assert made.dom0_gib[0] == dom0_gib
    assert not made.site.clusters[0].memory_overcommit


@pytest.mark.parametrize(
    ("host", "other_vm", "dom0_gib", "uncounted"),
    [
        ({}, {}, 28, {}),
        ({"# VMs": 2, "# VMs total": 5}, {}, 28, {}),
        ({"# VMs": 3, "# VMs total": 3}, {}, 0, {"h1": 28}),
        ({"# VMs": 3}, {}, 0, {"h1": 28}),
        ({}, {"Memory Used": ""}, 0, {"h1": 26}),
        ({}, {"Host": "gone"}, 0, {"h1": 30}),
        ({}, {"CPUs": ""}, 0, {"h1": 30}),
        ({}, {"CPUs": "", "Powerstate": "poweredOff"}, 30, {}),
        ({"Memory usage %": "", "Memory Used (MB)": 32768}, {}, 28, {}),
        ({}, {"Memory Used": "", "Powerstate": "poweredOff"}, 30, {}),
    ],
)
def test_dom0_needs_every_running_guest(tmp_path, host, other_vm, dom0_gib, uncounted):
    vm = {"Memory": 4096, "Memory Used": 2048}
    sheets = {"vHost": hosts({"Memory usage %": 50} | host)}
    made = Import(vsphere_export(tmp_path, [vm, vm | other_vm], {}, **sheets))
    assert (made.dom0_gib, made.uncounted_gib) == ([dom0_gib], uncounted)
    assert any("isn't counted" in it for it in made.inventory.differences) == bool(uncounted)


@pytest.mark.parametrize(("percent", "is_contradicted"), [(50, False), (51, True)])
def test_unlisted_guests_count_against_the_promise(tmp_path, percent, is_contradicted):
    host = {"Memory usage %": percent, "# VMs": 9}
    made = Import(vsphere_export(tmp_path, [{"Memory": 1024}], {}, vHost=hosts(host, host)))
    assert ("may not tolerate a host failure" in made.found) == is_contradicted
    assert ("has the capacity" in made.found and "isn't counted" in made.found) != is_contradicted


@pytest.mark.parametrize("count", [1, 2, 3, 5, 8])
@pytest.mark.parametrize("place", ["gone", "h3"])
def test_vms_without_a_usable_host_run(tmp_path, count, place):
    displaced, resident = {"Memory": 40960, "Host": place}, {"Memory": 49152}
    three = hosts({}, {}, {"in Maintenance Mode": True})
    made = Import(vsphere_export(tmp_path, [displaced] * count + [resident], {}, vHost=three))
    assert len(made.host_of) == count + 1
    assert made.host_of[f"vm{count + 1}"] == "h1"
    assert sum(each.kind == "initial_host" for each in made.site.unknowns) == count


@pytest.mark.parametrize(("state", "host_is_on"), [("poweredOn", True), ("poweredOff", False)])
def test_a_running_vm_with_local_disks_keeps_its_host_on(tmp_path, state, host_is_on):
    local = [{"Type": "VMFS", "Hosts": "h1", "# Hosts": 1}]
    source = rvtools(tmp_path, [OFF, {}], local, [{"Powerstate": state}])
    assert Import(source).site.hosts[0].start == host_is_on


@pytest.mark.parametrize("guest", [{"status": "paused"}, {"type": "qmeu"}, {"maxcpu": 0}])
def test_the_memory_of_a_guest_that_does_not_run_here_is_no_dom0(tmp_path, guest):
    made = Import(nodes(tmp_path, [31], [{"vmid": 1}, {"vmid": 2} | guest]))
    assert (made.dom0_gib, made.uncounted_gib) == ([0], {"h1": 30})


@pytest.mark.parametrize(("size_gib", "is_assigned"), [(24, False), (40, True)])
def test_the_launch_chooses_the_host_unless_room_is_tight(tmp_path, size_gib, is_assigned):
    made = Import(vsphere_export(tmp_path, [{"Memory": size_gib << 10, "Host": "gone"}] * 3, {}))
    assert all(vm.initial_host for vm in made.site.vms) == is_assigned


def test_a_vm_beyond_any_overcommitment_is_stopped_with_a_line(tmp_path):
    made = Import(vsphere_export(tmp_path, [{"Memory": 65000}] * 40, {}, hosts=1))
    stopped = sum(not vm.start for vm in made.site.vms)
    assert 0 < stopped < 40
    line = f"running VMs are stopped if no host can take them: {stopped} VMs"
    assert any(it.startswith(line) for it in made.inventory.decisive_assumptions)
