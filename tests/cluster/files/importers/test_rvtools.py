"""Import of RVTools exports."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.room import vms_without_room
from cluster.files.importers.importing import import_export
from cluster.files.importers.totals import totals
from cluster.studies.estates import load_estate
from fusion.errors import InvalidInput
from fusion.hosts.compute.power_classes import assumed_watts
from fusion.spec import Constant, Datacenter
from fusion.studies.oversized import oversized
from tests.cluster.files.importers.exports import HOSTS, SERVER, VMS, export

GIB = 1 << 30


def imported(source: Path, folder: Path) -> Datacenter:
    """Return the datacenter of the file that the import writes."""
    file = folder / "estate.yaml"
    file.write_text(import_export(source).text, encoding="utf-8")
    return load(str(file))


def test_the_file_has_the_hosts_and_vms_of_the_export(tmp_path: Path) -> None:
    found = imported(export(tmp_path / "csv"), tmp_path)
    assert found.name == "North"
    assert [(host.name, host.cluster, host.rack, host.cores) for host in found.hosts] == [
        ("esx-01", "Production", "R1", 16),
        ("esx-02", "Production", "R2", 16),
        ("esx-03", "Test-Dev", "R1", 8),
    ]
    assert [(vm.spec.name, vm.initial_host, vm.start) for vm in found.vms] == [
        ("web-01", "esx-01", True),
        ("db", "esx-02", True),
        ("007", "esx-03", False),
    ]
    assert [vm.spec.volumes[0].size_bytes // GIB for vm in found.vms] == [40, 500, 10]
    assert [volume.datastore for vm in found.vms for volume in vm.spec.volumes] == [
        "gold",
        "gold",
        "tin",
    ]


def test_totals_are_those_of_the_export(tmp_path: Path) -> None:
    inventory = import_export(export(tmp_path / "csv")).inventory
    found = totals(inventory)
    assert (found["vms"], found["running"]) == (3, 2)
    assert found["vcpus"] == 11
    assert found["memory_bytes"] == 37 * GIB
    assert found["disk_bytes"] == 550 * GIB
    assert [(each.reason, each.rows) for each in inventory.skipped.values()] == [("templates", [5])]


def test_without_loads_of_vms_those_of_their_hosts_are_divided(tmp_path: Path) -> None:
    vms = {vm.spec.name: vm.spec for vm in imported(export(tmp_path / "csv"), tmp_path).vms}
    # 25 % of 16 cores are 4, of which the two vCPUs can use 2; 10 % are 1.6 of 8.
    assert vms["web-01"].workload == Constant(100)
    assert vms["db"].workload == Constant(20)


def lost(vms: str, *names: str) -> str:
    """Return ``vms`` on hosts with other names."""
    for name in names:
        vms = vms.replace(name, f"old-{name}")
    return vms


def test_vms_of_hosts_that_are_not_exported_have_the_load_of_the_others(tmp_path: Path) -> None:
    source = export(tmp_path / "csv", vInfo=lost(VMS, "esx-02"))
    vms = {vm.spec.name: vm for vm in imported(source, tmp_path).vms}
    assert vms["db"].initial_host == ""
    assert vms["db"].spec.workload == Constant(20)  # that of the host that seems to have no VM
    text = import_export(source).text
    assert (
        "1 of 3 VMs have no initial host, because their hosts aren't in the export (old-esx-02)"
        in text
    )
    # Without such a host, its own is as busy as that of the cluster: 4 cores, for 8 vCPUs.
    hosts = "".join(line for line in HOSTS.splitlines(True) if "esx-02" not in line)
    source = export(tmp_path / "csv", vInfo=VMS, vHost=hosts)
    assert imported(source, tmp_path).vms[-1].spec.workload == Constant(50)
    idle = HOSTS.replace(",16,10,", ",16,1,")  # its VM runs elsewhere
    source = export(tmp_path / "csv", vInfo=lost(VMS, "esx-02"), vHost=idle)
    assert imported(source, tmp_path).vms[-1].spec.workload == Constant(26)
    # Without any load of hosts, it has the usual one, which the file states.
    source = export(tmp_path / "csv", vInfo=VMS, vHost=hosts.replace(",16,25,", ",16,,"))
    assert imported(source, tmp_path).vms[-1].spec.workload == Constant(10)
    assert "default 10 % load (2 VMs)" in import_export(source).text


def test_nothing_follows_from_assumed_loads_and_those_of_one_instant(tmp_path: Path) -> None:
    file = tmp_path / "estate.yaml"
    file.write_text(import_export(export(tmp_path / "csv")).text, encoding="utf-8")
    estate = load_estate(str(file))
    found = oversized(estate, 3600.0)
    assert (found.vms.size, found.assumed) == (0, 2)
    loads = "VM,Max,Overall\nweb-01,5200,260\ndb,20800,2080\n"
    file.write_text(import_export(export(tmp_path / "csv", vCPU=loads)).text, encoding="utf-8")
    estate = load_estate(str(file))
    found = oversized(estate, 3600.0)
    assert (found.vms.size, found.assumed) == (0, 2)
    assert estate.load.demand_mhz(0.0).tolist() == [260.0, 2080.0]


def test_rows_of_a_vm_are_found_by_its_name_where_its_host_has_another_one(tmp_path: Path) -> None:
    vms = VMS.replace(",VM ID,", ",Number,")
    loads = "VM,Host,Max,Overall\nweb-01,esx-01,5200,260\ndb,10.0.0.2,20800,2080\n"
    found = imported(export(tmp_path / "csv", vInfo=vms, vCPU=loads), tmp_path)
    assert [vm.spec.workload for vm in found.vms[:2]] == [Constant(5), Constant(10)]


def test_names_that_differ_in_letter_case_are_two_vms(tmp_path: Path) -> None:
    """vCenter has such names in different folders."""
    vms = VMS.replace(",VM ID,", ",Number,").replace("db,powered", "WEB-01,powered")
    vms = vms.replace("esx-02", "esx-01")
    loads = "VM,Host,Max,Overall\nweb-01,esx-01,5200,260\nWEB-01,esx-01,20800,2080\n"
    found = imported(export(tmp_path / "csv", vInfo=vms, vCPU=loads), tmp_path)
    assert [vm.spec.workload for vm in found.vms[:2]] == [Constant(5), Constant(10)]
    # One that was renamed between merged exports keeps its identity.
    again = VMS + VMS.splitlines()[-4].replace("web-01", "Web-01") + "\n"
    assert len(imported(export(tmp_path / "csv", vInfo=again), tmp_path).vms) == 3


def test_a_vm_with_more_vcpus_than_cores_gets_as_many_as_its_largest_host(tmp_path: Path) -> None:
    wide = VMS.replace("db,poweredOn,False,8,32768", "db,poweredOn,False,20,32768")
    source = export(tmp_path / "csv", vInfo=wide)
    result = import_export(source)
    assert imported(source, tmp_path).vms[1].spec.vcpus == 16
    assert "# 20 vCPUs in the export" in result.text
    assert (result.exported["vcpus"], totals(result.inventory)["vcpus"]) == (23, 19)


def test_memory_is_overcommitted_where_it_was(tmp_path: Path) -> None:
    many = VMS + "".join(
        f"more-{number},poweredOn,False,1,65536,1024,dmz,,Production,esx-02,vm-{number},{SERVER}\n"
        for number in (8, 9)
    )
    found = imported(export(tmp_path / "csv", vInfo=many), tmp_path)
    ratios = {each.name: each.memory_ratio for each in found.clusters if each.memory_overcommit}
    assert ratios == {"Production": 1.3}  # 160 GiB on 131,000 MiB
    assert not vms_without_room(found)


@pytest.mark.parametrize(
    ("sheets", "sentence"),
    [
        (
            {"vInfo": VMS.replace(",8,32768", ",eight,32768")},
            "vInfo.csv, row 3, column CPUs (D3): 'eight'",
        ),
        (
            {"vInfo": VMS.replace("Memory", "Arbeitsspeicher")},
            "vInfo.csv, row 1: missing column Memory",
        ),
        ({"vHost": HOSTS.splitlines()[0] + "\n"}, "vHost.csv: no hosts found below the header"),
        (
            {"vHost": HOSTS + HOSTS.splitlines()[1]},
            "row 5, column Host (A5): 'esx-01' is also in row 2",
        ),
        ({"vInfo": "Server name,Cores\nweb,2\n"}, "missing columns VM, CPUs, Memory"),
    ],
)
def test_mistakes_name_the_cell(tmp_path: Path, sheets: dict[str, str], sentence: str) -> None:
    with pytest.raises(InvalidInput) as refused:
        import_export(export(tmp_path / "csv", **sheets))
    assert sentence in str(refused.value)


def test_the_sheets_of_fc_inventory_tool_are_read(tmp_path: Path) -> None:
    sheets = {
        "vHost": "Host Name,Cluster,CPU Model,CPU Cores,CPU MHz,Memory Total (MB)\n"
        "CNA78,Management,Xeon Gold 6248R @ 3.00GHz,48,,524288\nCNA79,Management,Xeon,48,,524288\n",
        "vInfo": "VM Name,UUID,Power State,CPUs,Memory (MB),Total Disk (GB),Host,Cluster\n"
        "web,1,ON,4,8192,100,CNA78,Management\ndb,2,OFF,8,32768,500,CNA79,Management\n",
        "vDisk": "VM Name,Capacity (GB),Thin Provision,Datastore\nweb,100,true,IPSAN\n",
        "vDatastore": "Datastore Name,Capacity (GB)\nIPSAN,7167\n",
        "vNetwork": "VM Name,VM UUID,Port Group\nweb,1,production\n",
    }
    found = imported(export(tmp_path / "csv", **sheets), tmp_path)
    assert [host.core_mhz for host in found.hosts] == [3000, 2500]
    web, db = (vm.spec for vm in found.vms)
    assert [vm.start for vm in found.vms] == [True, False]
    assert (web.volumes[0].size_bytes // GIB, web.volumes[0].datastore) == (100, "IPSAN")
    assert [nic.network for nic in web.vnics] == ["production"]
    assert db.volumes[0].size_bytes // GIB == 500
    assert found.arrays[0].datastores[0].capacity_bytes == 7167 * GIB


def test_the_power_of_hosts_follows_from_their_processors(tmp_path: Path) -> None:
    models = "Intel(R) Xeon(R) Gold 6142 CPU @ 2.60GHz", "AMD EPYC 7543 32-Core Processor", "Atom"
    first, *lines = HOSTS.splitlines()
    rows = [f"{first},CPU Model", *(f"{row},{cpu}" for row, cpu in zip(lines, models, strict=True))]
    source = export(tmp_path / "csv", vHost="\n".join(rows))
    found = imported(source, tmp_path)
    assert [host.power_watts for host in found.hosts] == [
        assumed_watts("skylake", 16, 131000 << 20),
        assumed_watts("milan", 16, 131000 << 20),
        (),
    ]
    assert [host.assumes_power for host in found.hosts] == [True, True, False]
    assert any(
        "power curve is estimated from the CPU type for 2 of 3 hosts" in each
        for each in import_export(source).inventory.assumptions
    )


def test_sums_below_datastores_are_none(tmp_path: Path) -> None:
    stores = "Name,Capacity MiB,VI SDK Server\nsan,1024,vc\nTotal,1024,\ntotal,2048,vc\n"
    found = import_export(export(tmp_path / "csv", vDatastore=stores)).inventory
    sizes = {each.name: each.capacity_bytes >> 20 for each in found.datastores}
    assert (sizes["san"], sizes["total"], "Total" in sizes) == (1024, 2048, False)


@pytest.mark.parametrize(("first", "name"), [("north", "North"), ("South", "csv")])
def test_letter_case_makes_no_second_datacenter(tmp_path: Path, first: str, name: str) -> None:
    source = export(tmp_path / "csv", vHost=HOSTS.replace("North", first, 1))
    assert import_export(source).inventory.name == name


@pytest.mark.parametrize(
    ("first", "warns"), [("North.", True), ("\uff2eorth", True), ("north", False), ("South", False)]
)
def test_near_equal_datacenters_get_a_warning(tmp_path: Path, first: str, warns: bool) -> None:
    source = export(tmp_path / "csv", vHost=HOSTS.replace("North", first, 1))
    warnings = import_export(source).inventory.warnings
    assert any("different datacenters" in each for each in warnings) == warns
