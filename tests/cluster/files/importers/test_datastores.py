"""Datastores of exports as pools, local datastores and arrays."""

from __future__ import annotations

import json
import random
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter
from cluster.files.datacenter.loader import load
from cluster.files.importers.importing import import_export
from cluster.files.importers.totals import warnings
from fusion.policy.planned_pools import pools_at_launch
from fusion.policy.swap_room import SwapRoom
from fusion.units import GIB, TIB
from tests.cluster.files.importers.exports import array_table, export, proxmox_export, sheet
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.commands.cli_output import Fusion

Rows = Sequence[Mapping[str, Any]]

RBD = {"plugintype": "rbd", "shared": 1}
HOST = {"Datacenter": "dc", "Cluster": "c", "# Cores": 16, "# Memory": 65536}
VM = {"Powerstate": "poweredOn", "CPUs": 1, "Memory": 1024, "Total disk capacity MiB": 1024}
STORE = {"Name": "tank", "Type": "vsan", "Capacity GiB": 1200, "In Use GiB": 600}
HA_IS_ON = [{"Name": name, "HA enabled": True} for name in "cd"]
DOMAIN, OFF = "vSAN Fault Domain Name", {"in Maintenance Mode": True}


class Estate:
    """Imported file, which is valid."""

    def __init__(self, source: Path, *tables: Path) -> None:
        made = import_export(source, tables)
        self.file = source.with_name("estate.yaml")
        self.file.write_text(made.text, "utf-8")
        self.spec = load(self.file)
        self.warnings = "\n".join(warnings(made.inventory))
        self.stores = {it.name: it for array in self.spec.arrays for it in array.datastores}
        self.vms = [vm.spec for vm in self.spec.vms]
        self.places = [vm.volumes[0].datastore for vm in self.vms]

    def gib(self, name: str = "tank") -> tuple[int, int]:
        return self.stores[name].capacity_bytes // GIB, self.stores[name].other_bytes // GIB


def rvtools(
    folder: Path, hosts: Rows, stores: Rows = ({},), vms: Rows = ({},), **more: Rows
) -> Path:
    """Write hosts ``h1``, ..., which all mount the datastores, and VMs on ``h1`` and ``tank``."""
    hosts = [{"Host": f"h{k + 1}", **HOST, **own} for k, own in enumerate(hosts)]
    vm = {**VM, "Cluster": "c", "Host": "h1", "Path": "[tank] a"}
    sheets = {
        "vHost": hosts,
        "vInfo": [{"VM": f"vm{k + 1}", **vm, **own} for k, own in enumerate(vms)],
        "vDatastore": [
            {**STORE, "Hosts": " ".join(h["Host"] for h in hosts), **it} for it in stores
        ],
    }
    return export(
        folder / "export", **{name: sheet(rows) for name, rows in (sheets | more).items()}
    )


@pytest.mark.parametrize(
    ("cells", "like", "copies", "gib"),
    [
        ({}, "vsan", 2, (600, 300)),
        ({"Hosts": "anonymous-1 anonymous-2 anonymous-3"}, "vsan", 2, (600, 300)),
        ({"Type": "NFS", "Address": "192.168.5.2 /tank"}, "fusionstorage", 2, (1200, 600)),
        ({"Type": "DSWARE", "Hosts": ""}, "fusionstorage", 3, (1200, 600)),
        ({"Type": "FusionStorage"}, "fusionstorage", 3, (1200, 600)),
    ],
)
def test_types_become_pools(
    tmp_path: Path, cells: dict, like: str, copies: int, gib: tuple
) -> None:
    source = rvtools(tmp_path, [{}] * 3, [cells], [{}, {"Path": ""}])
    found = Estate(source)
    pool = found.spec.pools["tank"]
    assert (pool.kind, pool.copies, pool.hosts) == (like, copies, ("h1", "h2", "h3"))
    assert (list(found.stores), found.gib(), found.warnings) == (["tank"], gib, "")
    external = Estate(source, array_table(tmp_path))
    assert (external.spec.pools, external.gib(), external.warnings) == ({}, (1200, 600), "")


@pytest.mark.parametrize(
    ("hosts", "cells", "members", "lacking"),
    [
        ([{}] * 3, {"Type": "NFS41", "Address": "192.168.5.25"}, 0, []),
        ([{}] * 3, {"Type": "StorMagic"}, 0, ["unknown type StorMagic"]),
        ([{}], {}, 0, ["vSAN on 1 host (too few for a pool)"]),
        ([{}] * 2, {}, 2, []),
        ([{DOMAIN: it} for it in "aabb"], {}, 4, ["stretched cluster", "witness host"]),
        (
            [{DOMAIN: it, "Rack": "r"} for it in "aabc"],
            {},
            4,
            ["fault domains other than the racks"],
        ),
        ([{}] * 3, {"# Hosts": 6}, 3, ["3 hosts outside the export"]),
        ([{}] * 3 + [OFF], {}, 4, []),
        ([{}] * 3 + [OFF] * 2, {}, 5, ["2 hosts that are off (at most one stays off)"]),
        ([{}] * 3 + [{"Cluster": "d"}] * 4, {}, 3, ["mounts by several clusters"]),
        ([{}] * 3, {"In Use GiB": ""}, 3, ["unknown space in use"]),
        ([{}] * 2, {"Type": "VMFS", "Hosts": "h2"}, 0, ["local disks with VMs of other hosts"]),
    ],
)
def test_what_the_model_lacks_is_named(
    tmp_path: Path, hosts: Rows, cells: dict, members: int, lacking: list[str]
) -> None:
    found = Estate(rvtools(tmp_path, hosts, [cells]))
    store = found.stores["tank"]
    assert (len(store.pool.hosts) if store.pool else 0, list(store.not_modelled)) == (
        members,
        lacking,
    )
    assert all(each in found.warnings for each in lacking)


@pytest.mark.parametrize(("on", "off"), [(7, 3), (2, 2), (3, 1)])
def test_hosts_that_are_off_keep_their_disks(tmp_path: Path, on: int, off: int) -> None:
    found = Estate(rvtools(tmp_path, [{}] * on + [OFF] * off))
    tank = pools_at_launch(found.spec)["tank"]
    assert tank.spec.disk_bytes == 1200 * GIB // (on + off)
    assert (tank.condition, tank.missing) == ("degraded", (f"h{on + off}",))
    assert ("powered on because its pool needs its disks" in found.file.read_text()) == (off > 1)


def test_the_command_reports_pools_and_policies(tmp_path: Path, fusion: Fusion) -> None:
    vms = [{"Storage Policy": "RAID-5"}, {"Storage Policy": "Default"}]
    words = "import", str(rvtools(tmp_path, [{}] * 4, vms=vms)), str(tmp_path / "e.yaml"), "--force"
    said = fusion(*words).out
    assert "pool tank: vSAN on 4 hosts" in said
    assert "assumed: vSAN keeps 2 full copies" in said
    assert "share one array" not in said
    lacking = json.loads(fusion(*words, "--json").out)["not_modelled"]
    assert lacking == {"tank": ["erasure coding", "storage policies per VM"]}


def test_three_fault_domains_are_racks(tmp_path: Path) -> None:
    found = Estate(rvtools(tmp_path, [{DOMAIN: it} for it in "aabbcc"]))
    assert (found.spec.pools["tank"].racks, found.warnings) == (tuple("aabbcc"), "")


@pytest.mark.parametrize(
    ("cells", "mounts", "hosts"),
    [
        ({"Model": "VMware Virtual Platform"}, "h1 h2", 2),
        ({"Host": "witness"}, "h1 h2", 2),
        ({}, "h1 h2 h3", 2),
        ({}, "h1 h2", 3),
    ],
)
def test_a_witness_is_no_spare_host(tmp_path: Path, cells: dict, mounts: str, hosts: int) -> None:
    found = Estate(rvtools(tmp_path, [{}, {}, {"Cluster": "", **cells}], [{"Hosts": mounts}]))
    assert (len(found.spec.hosts), found.spec.pools["tank"].has_witness) == (hosts, True)
    assert ("may be a vSAN witness" in found.warnings) == (hosts == 3)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({"Hosts": "h1 h2 h3"}, {"Hosts": "h4 h5 h6 h7"}),
        ({"Hosts": "3", "URL": "a"}, {"Hosts": "4", "URL": "b"}),
    ],
)
def test_datastores_of_one_name_stay_apart(tmp_path: Path, first: dict, second: dict) -> None:
    hosts = [{}] * 3 + [{"Cluster": "d"}] * 4
    stores = [first, second | {"Capacity GiB": 2400}, first]
    found = Estate(rvtools(tmp_path, hosts, stores, [{"Host": "h4"}, {}]))
    assert [found.gib(name)[0] for name in found.places] == [1200, 600]
    assert [len(pool.hosts) for pool in found.spec.pools.values()] == [3, 4]


def test_a_table_can_name_the_second_datastore_of_one_name(tmp_path: Path) -> None:
    hosts = [{}] * 3 + [{"Cluster": "d"}] * 3
    source = rvtools(tmp_path, hosts, [{"Hosts": "h1 h2 h3"}, {"Hosts": "h4 h5 h6"}])
    found = Estate(source, array_table(tmp_path, "tank.d"))
    assert (list(found.spec.pools), set(found.stores)) == (["tank"], {"tank", "tank.d"})


@pytest.mark.parametrize(("url", "places"), [("a", ["tank"] * 2), ("b", ["tank.h1", "tank.h2"])])
def test_rows_of_one_url_are_one_datastore(tmp_path: Path, url: str, places: list[str]) -> None:
    stores = [
        {"Type": "VMFS", "Hosts": "h1", "URL": "a"},
        {"Type": "VMFS", "Hosts": "h2", "URL": url},
    ]
    assert Estate(rvtools(tmp_path, [{}] * 2, stores, [{}, {"Host": "h2"}])).places == places


@pytest.mark.parametrize(
    ("cells", "used"),
    [
        ({"In Use GiB": 1020}, 1020),
        ({"Free GiB": 179}, 1021),
        ({"Free %": 3}, 1164),
        ({"In Use GiB": 1300}, 1200),
    ],
)
def test_used_space_is_imported_with_a_warning(tmp_path: Path, cells: dict, used: int) -> None:
    found = Estate(rvtools(tmp_path, [{}] * 2, [{"Type": "VMFS", "In Use GiB": "", **cells}]))
    assert (found.gib(), "nearly full: tank" in found.warnings) == ((1200, used), used > 1020)


def test_a_share_of_one_host_is_no_local_disk(tmp_path: Path) -> None:
    found = Estate(rvtools(tmp_path, [{}] * 2, [{"Type": "NFS", "Hosts": "h1"}]))
    assert (found.spec.pools, found.vms[0].pinned_to) == ({}, "h1")


def test_a_stopped_vm_follows_its_local_disk(tmp_path: Path) -> None:
    stores = [{"Type": "VMFS", "Hosts": "h2"}, {"Name": "unused", "Type": "VMFS", "Hosts": "gone"}]
    found = Estate(rvtools(tmp_path, [{}] * 2, stores, [{"Powerstate": "poweredOff"}]))
    assert (list(found.stores), found.vms[0].local_host) == (["tank.h2"], "h2")


def test_sheets_of_fusioncompute_have_types_but_no_hosts(tmp_path: Path) -> None:
    sizes = {"Capacity (GB)": 900, "Free (GB)": 600, "Used %": 33.3}
    kinds = {"vm1": "DSWARE", "vm2": "LOCALPOME"}
    stores = [{"Datastore Name": it, "Storage Type": it, **sizes} for it in kinds.values()]
    disks = [{"VM Name": vm, "Capacity (GB)": 1, "Datastore": it} for vm, it in kinds.items()]
    found = Estate(
        rvtools(tmp_path, [{}] * 3, vms=[{}, {"Host": "h2"}], vDatastore=stores, vDisk=disks)
    )
    assert found.places == list(found.spec.pools) == ["DSWARE", "LOCALPOME.h2"]
    assert set(map(found.gib, found.places)) == {(900, 300)}


@pytest.mark.parametrize(("nodes", "is_pool"), [(2, False), (3, True)])
def test_ceph_needs_three_nodes(tmp_path: Path, nodes: int, is_pool: bool) -> None:
    nas = {"storage": "nas", "plugintype": "nfs", "shared": 1, "maxdisk": 9 * TIB}
    found = Estate(proxmox_export(tmp_path, [{"maxdisk": GIB}], ["online"] * nodes, RBD, nas))
    assert (found.places, found.gib(), bool(found.spec.pools)) == (["tank"], (1024, 256), is_pool)
    assert ("too few" in found.warnings) != is_pool


@pytest.mark.parametrize(("free", "gib"), [(768, (1124, 356)), (760, (1024, 256))])
def test_free_space_of_the_same_disks_counts_once(tmp_path: Path, free: int, gib: tuple) -> None:
    other = RBD | {"storage": "more", "maxdisk": (free + 100) * GIB, "disk": 100 * GIB}
    assert Estate(proxmox_export(tmp_path, [{}], ["online"] * 3, RBD, other)).gib() == gib


def test_local_disks_of_an_offline_node_stay_there(tmp_path: Path) -> None:
    vms = [{}, {"node": "h3", "status": "unknown", "maxdisk": GIB}]
    found = Estate(proxmox_export(tmp_path, vms, ["online", "online", "offline"], {"shared": 0}))
    assert found.places == ["tank.h1", "tank.h3"]


def live_optics(folder: Path) -> Path:
    hosts = [["Host Name", "Cluster", "CPU Cores", "Memory (GiB)"]]
    vms = [
        ["VM Name", "Virtual CPU", "Provisioned Memory", "Virtual Disk Size", "Host", "Datastore"]
    ]
    devices = [
        ["Server Name", "Device Type", "Device Name", "Capacity (GiB)", "Used Capacity (GiB)"]
    ]
    sheets = {
        "ESX Hosts": [*hosts, *([f"h{k}", f"c{k // 3}", 8, 64] for k in range(6))],
        "VMs": [
            *vms,
            *([f"vm{k}", 1, 1024, 1024, f"h{k}", "vsan" if k else "ssd"] for k in range(4)),
        ],
        "Host Devices": [*devices, ["h0", "Local", "ssd", 500, 100], ["h0", "Local", "boot", 8, 1]],
    }
    return write_workbook(folder / "optics.xlsx", sheets)


def test_live_optics_has_a_vsan_for_each_cluster(tmp_path: Path) -> None:
    found = Estate(live_optics(tmp_path))
    assert (found.places, found.gib("ssd.h0")) == (
        ["ssd.h0", "vsan", "vsan", "vsan.c1"],
        (500, 100),
    )
    assert set(found.stores) == set(found.spec.pools) == set(found.places)


def test_a_workbook_with_patched_times_is_read(tmp_path: Path) -> None:
    source = live_optics(tmp_path)
    text, content = import_export(source).text, bytearray(source.read_bytes())
    with zipfile.ZipFile(source) as archive:
        for entry in archive.infolist():
            content[entry.header_offset + 10] ^= 1
    source.write_bytes(content)
    assert import_export(source).text == text


def odd_export(folder: Path, draw: random.Random) -> Path:
    """Write an export with clashing names, missing hosts and contradictory sizes."""
    pick = draw.choice
    words = ["a", "b", "a.b", "san-1", "local-disks", "vrm", "all", "x" * 70, "x" * 71, "盘", "007"]
    names = draw.sample(words, draw.randint(1, 7))
    hosts = [
        {"Host": name, "Cluster": pick([*"ccccd", ""]), DOMAIN: pick(["", *"pqr"])}
        | (OFF if k and draw.random() < 0.2 else {})
        for k, name in enumerate(names)
    ]
    stores = [
        {
            "Name": pick(words),
            "Type": pick(["vsan", "vsan", "DSWARE", "VMFS", "LOCAL", "NFS", "odd: #", ""]),
            "Hosts": " ".join(draw.sample([*names, "gone"], pick([0, 1, len(names)]))),
            "Capacity GiB": pick([0, 1, 100, 1001]),
            "In Use GiB": pick(["", 0, 99, 2000]),
        }
        for _ in range(4)
    ]
    rule = {"Cluster rule(s)": pick(["Affinity", "Anti-affinity"]), "Cluster rule name(s)": "r"}
    vms = [
        {"Host": pick([*names, "gone"]), "Memory": pick([1024, 40960]), **rule} for _ in range(5)
    ]
    disks = [
        {"VM": f"vm{draw.randint(1, 5)}", "Capacity GiB": 49, "Thin": pick([True, False])}
        | {"Path": f"[{pick(stores)['Name']}] a"}
        for _ in range(6)
    ]
    return rvtools(folder, hosts, stores, vms, vDisk=disks)


# Some of these estates have too little memory, or VMs on hosts that are off.
@pytest.mark.filterwarnings("ignore:.*did not start.*no suitable host in cluster:RuntimeWarning")
@pytest.mark.parametrize("count", [20, pytest.param(600, marks=pytest.mark.nightly)])
def test_odd_exports_are_valid_and_launch(tmp_path: Path, count: int) -> None:
    for number in range(count):
        found = Estate(odd_export(tmp_path, random.Random(number)))
        room = SwapRoom(found.spec)
        assert not any(map(room.take, found.vms)), number
        for name, pool in pools_at_launch(found.spec).items():
            assert found.stores[name].host or pool.condition.served, number
        if number % 20 == 0:
            with Datacenter.simulate(found.file) as dc:
                dc.run(5)


@pytest.mark.parametrize(
    ("shared_gib", "local_gib", "content", "on_local", "warning"),
    [
        (5, 900, "images", 10, "nas has only 5 GiB in use"),
        (400, 401, "images", 5, "disks of 5 VMs"),
        (400, 400, "images", 0, "no volumes were placed on tank.h1"),
        (1000, 1001, "images", 0, "no volume"),
        (99, 900, "images,backup", 9, "disks of 9 VMs"),
        (101, 900, "images,backup", 0, ""),
        (5, 99, "images", 0, ""),
    ],
)
def test_disks_of_proxmox_follow_the_space_in_use(
    tmp_path: Path, shared_gib: int, local_gib: int, content: str, *, on_local: int, warning: str
) -> None:
    nas = {"storage": "nas", "plugintype": "nfs", "shared": 1, "disk": shared_gib * GIB}
    local = {"shared": 0, "disk": local_gib * GIB, "content": content}
    found = Estate(proxmox_export(tmp_path, [{"maxdisk": 100 * GIB}] * 10, ["online"], nas, local))
    assert found.places.count("tank.h1") == on_local
    assert warning in found.warnings if warning else "check each volume" not in found.warnings


@pytest.mark.parametrize("used", [800, 802])
def test_racks_that_cannot_hold_the_data_are_not_modelled(tmp_path: Path, used: int) -> None:
    hosts = [{DOMAIN: each} for each in "aaaabc"]
    found = Estate(rvtools(tmp_path, hosts, [{"In Use GiB": used}], [{}]))
    assert (
        bool(found.spec.pools["tank"].racks) == ("unequal" not in found.warnings) == (used == 800)
    )
