"""Used memory of imported VMs, and the assumptions on migrations."""

import pytest

from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from fusion.units import GIB
from tests.cluster.files.importers.exports import proxmox_export, sheet, vsphere_export
from tests.cluster.files.importers.test_live_optics import VM, workbook

HOST = {"Host": "h1", "Cluster": "c", "Speed": 2600, "# Cores": 16, "# Memory": 65536}


def percents(source):
    """Return the used share of each VM, and whether the import says that it assumed some."""
    imported = import_export(source)
    (file := source.with_name("estate.yaml")).write_text(imported.text)
    found = [round(100 * (1 - vm.spec.memory.zero_share), 2) for vm in load(str(file)).vms]
    return found, any("memory_used" in each for each in imported.inventory.assumptions)


@pytest.mark.parametrize(
    ("values", "percent", "assumed"),
    [
        ({"mem": 3 * GIB}, 75, False),
        ({"mem": str(GIB // 8)}, 3.1, False),
        ({"mem": 1}, 0.1, False),
        ({"mem": 5 * GIB}, 100, False),
        ({"mem": GIB, "memhost": 2 * GIB}, 50, False),
        ({"mem": GIB, "memhost": 0}, 25, False),
        ({"mem": 32 * GIB, "maxmem": 128 * GIB}, 50, False),  # reduced to its host
        ({"mem": 0, "status": "stopped"}, 100, True),
        ({"mem": -1}, 100, True),
        ({"node": "gone", "mem": None}, 100, True),
    ],
)
def test_proxmox(tmp_path, values, percent, assumed):
    assert percents(proxmox_export(tmp_path, [values], ["online"])) == ([percent], assumed)


@pytest.mark.parametrize(
    ("title", "cell", "percent"),
    [
        ("Consumed", '"12,288"', 50),
        ("Consumed MB", "12.288", 50),
        ("vMemoryConsumed", 12288, 50),
        ("Consumed (GiB)", '"4,8"', 20),
        ("Consumed", "#REF!", 100),
        ("Consumed", "50%", 100),
        ("Consumed %", 50, 100),
        ("Active", 1024, 100),
    ],
)
def test_cells_of_vmemory(tmp_path, title, cell, percent):
    source = vsphere_export(tmp_path, [{}], {}, vMemory=sheet([{"VM": "vm1", title: cell}]))
    assert percents(source) == ([percent], percent == 100)


@pytest.mark.parametrize(
    ("usage", "vms", "expected"),
    [
        (25, [{}, {"Memory": 8192}, {"Powerstate": "poweredOff"}], [50, 50, 100]),
        (37.5, [{"Memory Used": 18432}, {}], [75, 25]),
        (37.5, [{"Memory Used": 24576}, {}], [100, 50]),
        (90, [{}], [100]),
        (3, [{}], [8]),
        (0.75, [{}], [100]),
        ("", [{}, {"Memory": 40960}], [100, 100]),
        ("", [{}, {"Memory": 40961}], [90, 90]),
    ],
)
def test_the_host_decides_for_vms_without_a_figure(tmp_path, usage, vms, expected):
    hosts = sheet([HOST | {"Memory usage %": usage}])
    assert percents(vsphere_export(tmp_path, vms, {}, vHost=hosts)) == (expected, True)


def test_live_optics(tmp_path):
    titles = [*VM, "Used Memory (active) (MiB)", "Consumed Memory (MiB)"]
    row = ["vm-1", "app1", "poweredOn", "FALSE", 4, 8192, 10240, "a", "prod", "esx1", 512, 6144]
    assert percents(tmp_path / workbook(tmp_path, VMs=[titles, row])) == ([75], False)


@pytest.mark.parametrize(
    ("platform", "settings", "boot"),
    [
        ("proxmox", "stream: 4Gbit/s, compression: none, overhead: 9s", "1m (assumed)"),
        ("none", "stream: unlimited, compression: zstd, overhead: 0s", "10s (assumed)"),
    ],
)
def test_command_and_file_name_the_assumptions(tmp_path, fusion, platform, settings, boot):
    source, file = proxmox_export(tmp_path, [{}], ["online"]), tmp_path / "e.yaml"
    printed = fusion("import", str(source), str(file), "--platform", platform, "--json").out
    for words in (settings, "10 Gbit/s", "write rates", boot):
        assert words in printed
        assert words in file.read_text()
    assert not [key for key in load(str(file)).written_keys if "migration" in key]


def loaded(source, platform=None):
    file = source.with_name("estate.yaml")
    file.write_text(import_export(source, platform=platform).text)
    return load(str(file))


@pytest.mark.parametrize(
    ("used_mib", "usage", "platform", "counted_gib", "ratio"),
    [
        (6144, "", None, 6, 1),
        (6144, "", "proxmox", 6, 1),
        (6144, "", "fusioncompute", 24, 1.5),
        (18432, "", None, 18, 1.13),
        (1, "", None, 1 / 32, 1),
        ("", 75, None, 12, 1),
        ("", "", None, 24, 1.5),
    ],
)
def test_measured_memory_counts(tmp_path, *, used_mib, usage, platform, counted_gib, ratio):
    hosts = sheet([HOST | {"Memory usage %": usage}])
    source = vsphere_export(tmp_path, [{"Memory Used": used_mib}] * 4, {}, vHost=hosts)
    site = loaded(source, platform)
    assert {vm.spec.counted_bytes / GIB for vm in site.vms} == {counted_gib}
    assert site.hosts[0].memory_ratio == ratio
    assert site.clusters[0].memory_overcommit == (ratio > 1)  # only then are there swap files


@pytest.mark.parametrize(("reserved_gib", "counted_gib"), [(1, 6), (8, 8)])
def test_a_reservation_counts_as_exported(tmp_path, reserved_gib, counted_gib):
    memory = sheet([{"VM": "vm1", "Consumed": 6144, "Reservation": reserved_gib * 1024}])
    [vm] = loaded(vsphere_export(tmp_path, [{}], {}, vMemory=memory)).vms
    assert vm.spec.counted_bytes == counted_gib * GIB


def test_a_cluster_without_figures_counts_configured_memory(tmp_path):
    hosts = sheet([HOST | {"Host": f"h{k}", "Cluster": name} for k, name in enumerate("cde", 1)])
    vms = [{"Memory Used": 6144}, {"Host": "h2", "Cluster": "d"}]
    site = loaded(vsphere_export(tmp_path, vms, {}, vHost=hosts))
    assert [each.counts_used_memory for each in site.clusters] == [True, False, True]
