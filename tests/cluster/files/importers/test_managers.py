"""The VMs of vCenter and the VRM in an export."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from cluster.cli.imports.findings import findings_of
from cluster.files.datacenter import load
from cluster.files.datacenter.room import vms_without_room
from cluster.files.importers.importing import import_export
from tests.cluster.files.importers.test_datastores import Rows, rvtools
from tests.cluster.files.importers.test_live_optics import HOST, VM
from tests.cluster.files.importers.workbooks import write_workbook

OFF = {"Powerstate": "poweredOff"}
PAIR = [{"VM": "VRM02", "Host": "h2"}, {"VM": "VRM01"}]


def vsphere(folder: Path, server: str, vms: Rows, **more: Rows) -> Path:
    return rvtools(folder, [{"VI SDK Server": server}] * 3, [{"Type": "NFS"}], vms, **more)


def fusioncompute(folder: Path, vms: Rows, stores: Rows = ({"Type": "SAN"},), **more: Rows) -> Path:
    hosts = [{"URN": "urn", "Cluster": cluster} for cluster in "cccd"]
    return rvtools(folder, hosts, stores, vms, **more)


def managers(source: Path, **options: Any) -> tuple[list[str], list[str]]:
    """Return ``vrm.vms`` and the possible managers, after checking what the import says of them."""
    found = import_export(source, **options)
    (file := source.with_name("estate.yaml")).write_text(found.text, "utf-8")
    datacenter = load(file)
    assert not vms_without_room(datacenter)
    written = list(datacenter.manager.vms)
    candidates = dict.fromkeys(vm for manager in found.inventory.managers for vm in manager.vms)
    possible = [vm for vm in candidates if vm in found.inventory.vms and not written]
    marked = {each.name for each in datacenter.unknowns if each.kind == "manager"}
    assert marked == {vm.name for vm in possible if vm.start}
    assumed = found.inventory.decisive_assumptions
    assert any("doesn't run on any of these hosts" in it for it in assumed) != bool(
        written or possible
    )
    lines = [it.partition("add: ")[2] for it in assumed if "add: vrm" in it]
    assert len(lines) == bool(possible)
    if any(vm.start for vm in possible):
        (own := source.with_name("own.yaml")).write_text(f"base: estate.yaml\n{lines[0]}\n")
        assert {*load(own).manager.vms} <= {vm.name for vm in possible}
    return written, [vm.name for vm in possible]


@pytest.mark.parametrize(
    ("server", "vms", "written", "possible"),
    [
        ("mgmt.lab", [{"VM": "MGMT"}, {"VM": "vcsa-test"}], ["MGMT"], []),
        ("https://mgmt.lab:443/sdk", [{"VM": "mgmt"}], ["mgmt"], []),
        ("mgmt", [{"VM": "My Server", "DNS Name": "mgmt.lab"}], ["My-Server"], []),
        ("10.0.0.5", [{"Primary IP Address": f"10.0.0.{it}"} for it in (50, 5)], ["vm2"], []),
        ("mgmt.lab", [{"VM": "mgmt", **OFF}, {"DNS Name": "mgmt.lab"}], ["vm2"], []),
        ("mgmt.lab", [{"VM": "mgmt", **OFF}, {}], [], ["mgmt"]),
        ("mgmt.lab", [{"VM": "vcsa"}], [], ["vcsa"]),
        ("mgmt.lab", [{"DNS Name": "mgmt.lab"}] * 2, [], ["vm1", "vm2"]),
        ("mgmt.lab", [{"VM": "mgmt", "DNS Name": "mgmt.elsewhere"}], [], []),
        ("localhost", [{"DNS Name": "localhost.localdomain"}], [], []),
        ("mgmt.lab", PAIR, [], []),
    ],
)
def test_vcenter_is_the_running_vm_that_the_server_names(
    tmp_path: Path, server: str, vms: Rows, written: list[str], possible: list[str]
) -> None:
    assert managers(vsphere(tmp_path, server, vms)) == (written, possible)


def test_the_address_may_be_that_of_any_nic(tmp_path: Path) -> None:
    nics = [{"VM": "vm2", "IPv4 Address": '"10.0.1.5, 10.0.0.5"'}]
    assert managers(vsphere(tmp_path, "10.0.0.5", [{}, {}], vNetwork=nics)) == (["vm2"], [])


def test_live_optics_names_its_vcenter(tmp_path: Path) -> None:
    host = ["esx1", "dc", "prod", 2, 8, "Xeon", 2.5, 1 << 28, "10.0.0.5"]
    vm = ["vm-1", "mgmt", "poweredOn", "FALSE", 4, 8192, 10240, "a", "prod", "esx1", "10.0.0.5"]
    sheets = {"ESX Hosts": [[*HOST, "vCenter"], host], "VMs": [[*VM, "Guest IP1"], vm]}
    assert managers(write_workbook(tmp_path / "optics.xlsx", sheets)) == (["mgmt"], [])


@pytest.mark.parametrize(
    ("host_of_b", "clusters", "expected"),
    [
        ("h2", [], ([], ["a", "b"])),
        ("h2", ["d"], (["b"], [])),
        ("h1", ["c"], (["a"], [])),
        ("h1", ["d"], ([], [])),
    ],
)
def test_only_one_vcenter_is_written(
    tmp_path: Path, host_of_b: str, clusters: list[str], expected: object
) -> None:
    hosts = [{"VI SDK Server": "a.lab"}, {"VI SDK Server": "b.lab", "Cluster": "d"}]
    vms = [{"VM": "a"}, {"VM": "b", "Host": host_of_b}, {"Host": "h2"}]
    assert managers(rvtools(tmp_path, hosts, [{"Type": "NFS"}], vms), clusters=clusters) == expected


@pytest.mark.parametrize(
    ("platform", "expected"), [("proxmox", (["mgmt"], [])), ("fusioncompute", ([], ["mgmt"]))]
)
def test_ha_never_comes_to_depend_on_vcenter(
    tmp_path: Path, platform: str, expected: object
) -> None:
    assert managers(vsphere(tmp_path, "mgmt", [{"VM": "mgmt"}]), platform=platform) == expected


@pytest.mark.parametrize(
    ("vms", "written", "possible"),
    [
        ([*PAIR, {"VM": "vrm-proxy"}], ["VRM01", "VRM02"], []),
        ([{"VM": "VRM 1"}, {"VM": "VRM 2", **OFF}], ["VRM-1"], []),
        ([{"VM": "VRM01", **OFF}, {}], [], ["VRM01"]),
        ([*PAIR, {"VM": "dr-VRM01"}], [], ["dr-VRM01", "VRM01", "VRM02"]),
        ([{"VM": "vrm-proxy"}], [], ["vrm-proxy"]),
        ([{"VM": "srvrm01"}, {"VM": "vcsa"}], [], []),
    ],
)
def test_the_vrm_is_one_running_pair(
    tmp_path: Path, vms: Rows, written: list[str], possible: list[str]
) -> None:
    assert managers(fusioncompute(tmp_path, vms)) == (written, possible)


def test_half_a_pair_is_not_written(tmp_path: Path) -> None:
    source = fusioncompute(tmp_path, [{"VM": "VRM01"}, {"VM": "VRM02", "Host": "h4"}])
    assert managers(source, clusters=["c"]) == ([], ["VRM01"])
    assert managers(source, platform="vsphere") == (["VRM01", "VRM02"], [])


def test_the_pair_combines_with_host_autonomy(tmp_path: Path) -> None:
    clusters = [{"Name": name, "HA enabled": True, "Host Autonomy": True} for name in "cd"]
    assert managers(fusioncompute(tmp_path, PAIR, vCluster=clusters))[0] == ["VRM01", "VRM02"]
    assert not load(tmp_path / "estate.yaml").manager.needed_for_ha


@pytest.mark.parametrize(("kind", "belongs"), [("LOCALPOME", True), ("SAN", False)])
def test_a_pair_on_local_disks_is_no_weak_spot(tmp_path: Path, kind: str, belongs: bool) -> None:
    stores = [{"Name": vm["VM"], "Type": kind, "Hosts": ""} for vm in PAIR]
    vms = [{**vm, "Path": f"[{vm['VM']}] a"} for vm in PAIR]
    found = import_export(fusioncompute(tmp_path, vms, stores))
    assert [vm.belongs_to_host for vm in found.inventory.vms] == [belongs] * 2
    assert findings_of(found.text, tmp_path).weak_spots == ()
