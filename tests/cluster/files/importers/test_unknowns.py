"""Facts that an import could not know reach the answers that depend on them, and no others."""

from __future__ import annotations

import json
import textwrap
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.files.datacenter.loader import check_file, load
from cluster.files.datacenter_json import from_json, to_json
from cluster.files.importers.importing import import_export
from cluster.files.importers.unknowns import unknown_names
from cluster.studies.answers import answers
from cluster.tools.survey.analysis.services import Basis, services_of
from cluster.tools.survey.yearly.assumptions import assumptions_of, unknown_facts
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.scope import sentences_on_unknowns
from fusion.errors import Refused
from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.units import GIB
from fusion.unknowns.sentences import unknown_sentences
from tests.cluster.files.importers.exports import array_table, proxmox_export
from tests.cluster.files.importers.test_datastores import HA_IS_ON, Estate, rvtools
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.commands.cli_output import Fusion
from tests.support.placement.large_export import large_sheets, write_sheets

WITH_HA = {"hastate": "started", "maxdisk": GIB}
SPEED, USED = {"Speed": 2600}, {"Memory Used": 512}
ZFS = {"plugintype": "zfspool"}
(ON_REPLICATION,) = unknown_sentences([Unknown(UnknownKind.REPLICATION, "tank.h1")])


@pytest.fixture
def untyped(tmp_path: Path) -> Estate:
    """Cluster c of h1 and h2 with a datastore without a type, and cluster d of h3 with NFS."""
    stores = [{"Type": ""}, {"Name": "nas", "Type": "NFS"}]
    hosts = [SPEED, SPEED, SPEED | {"Cluster": "d"}]
    vms = [USED, USED | {"Host": "h3", "Path": "[nas] a"}]
    return Estate(rvtools(tmp_path, hosts, stores, vms, vCluster=HA_IS_ON))


@pytest.fixture
def zfs(tmp_path: Path) -> Estate:
    return Estate(proxmox_export(tmp_path, [WITH_HA], ["online"] * 3, ZFS))


@pytest.mark.parametrize(
    ("lost", "questions", "kinds"),
    [
        (["host:h2"], [], {"type"}),
        (["host:h3"], [], set()),
        (["rack:any"], [], {"type", "rack", "array"}),
        (["rack:r*+datastore:nas"], [], {"type", "rack", "array"}),
        (["array:any"], [], {"type", "array"}),
        (["datastore:tank"], [], set()),
        ([], ["fewest-hosts"], {"type"}),
        ([], ["oversized"], set()),
    ],
)
def test_studies_name_what_they_depend_on(
    untyped: Estate, lost: list, questions: list, kinds: set
) -> None:
    basis = answers(check_file(str(untyped.file)), lost, questions, None).basis
    assert {each.kind for each in basis.unknowns} == kinds
    assert set(unknown_sentences(basis.unknowns)) <= set(basis.document()["assumptions"])


@pytest.mark.parametrize(
    ("kind", "targets", "kinds"),
    [
        ("host_crash", "h1", {"type"}),
        ("partition", "h1", {"type", "storage_fault"}),
        ("slow_host", "h1", set()),
        ("guest_crash", "vm1", set()),
        ("host_crash", "h1 h2 h3", {"type", "rack"}),
        ("array_hang", "san-1", {"type", "array"}),
    ],
)
def test_faults_name_what_they_depend_on(
    untyped: Estate, kind: str, targets: str, kinds: set
) -> None:
    fault = Fault(FaultKind(kind), 0, 1, tuple(targets.split()))
    expected = unknown_sentences(each for each in untyped.spec.unknowns if each.kind in kinds)
    assert sentences_on_unknowns([fault], untyped.spec) == expected


@pytest.mark.parametrize(
    ("old", "new", "kinds"),
    [
        ("sockets:", "rack: rack-1, sockets:", {"type", "array"}),
        ("name: h1,", "name: h1, rack: r1,", {"type", "array", "rack"}),
        ("name: san-1", "name: netapp", {"rack"}),
        ("  type: [tank]\n", "", {"array", "rack"}),
        ("  array: [san-1]\n", "", {"type", "rack"}),
    ],
)
def test_written_facts_are_known(untyped: Estate, old: str, new: str, kinds: set) -> None:
    untyped.file.write_text(untyped.file.read_text().replace(old, new))
    assert {each.kind for each in load(untyped.file).unknowns} == {*kinds, "storage_fault"}


@pytest.mark.parametrize(("renamed", "is_noted"), [("tank", True), ("san-1", False)])
def test_a_name_that_matches_nothing_is_noted(
    untyped: Estate, fusion: Fusion, renamed: str, is_noted: bool
) -> None:
    untyped.file.write_text(untyped.file.read_text().replace(f": {renamed}", ": other"))
    for command in (["validate"], ["study", "--lose=host:h1"]):
        said = fusion(*command, str(untyped.file))
        assert said.code == 0
        assert ("not found" in said.out + said.err) == is_noted


def test_tables_supply_facts(tmp_path: Path) -> None:
    hosts = [SPEED | {"Rack": "r", "Model": "VxRail"}] * 3
    source = rvtools(tmp_path, hosts, [{"Type": ""}], [USED], vCluster=HA_IS_ON)
    found = Estate(source, array_table(tmp_path))
    assert (found.spec.unknowns, found.spec.pools) == ((Unknown("storage_fault", "c"),), {})


def test_a_survey_of_a_saved_state_names_each_fact_once(untyped: Estate) -> None:
    saved = from_json(to_json(untyped.spec))
    facts = unknown_facts(saved, is_quick=False)
    said = " ".join(assumptions_of(services_of(saved), Basis.VMS, (), facts))
    assert [said.count(it) for it in ("one rack", "one array", "type unknown")] == [1, 1, 1]


@pytest.mark.parametrize(
    ("vm", "nodes", "storage", "marked"),
    [
        (WITH_HA, 2, ZFS, ["tank.h1"]),
        (WITH_HA, 1, ZFS, None),
        ({"maxdisk": GIB}, 2, ZFS, None),
        (WITH_HA, 2, {"plugintype": "lvmthin"}, None),
    ],
)
def test_signs_of_replication(
    tmp_path: Path, vm: dict, nodes: int, storage: dict, marked: list | None
) -> None:
    made = import_export(proxmox_export(tmp_path, [vm], ["online"] * nodes, storage))
    assert unknown_names(made.inventory).get("replication") == marked


@pytest.mark.parametrize("host", ["h1", "h2"])
def test_experiments_name_replication(zfs: Estate, fusion: Fusion, host: str) -> None:
    file, junit = zfs.file.with_name("crash.yaml"), zfs.file.with_name("junit.xml")
    file.write_text(
        f"experiment: crash\nquestion: Does it run?\ndatacenter: {zfs.file}\nduration: 30s\n"
        f"faults: [{{kind: host_crash, at: 1s, targets: {host}}}]\nexpectations: [rto_s < 10s]\n"
    )
    said = fusion("chaos", "run", str(file), "--junit", str(junit))
    assert said.out, said.err
    for text in (said.out, junit.read_text()):
        assert (ON_REPLICATION in " ".join(text.split())) == (host == "h1")


def test_rolls_and_forecasts_name_replication(zfs: Estate) -> None:
    with Datacenter.simulate(zfs.file) as dc:
        assert ON_REPLICATION in dc.hosts.roll_maintenance("h1", dry_run=True).notes
        assert ON_REPLICATION not in dc.hosts.roll_maintenance("h2", dry_run=True).notes
        with pytest.raises(Refused, match=ON_REPLICATION):
            dc.hosts.roll_maintenance("h1")
        with pytest.raises(Refused, match=ON_REPLICATION):
            dc.hosts["h1"].enter_maintenance()
        assert ON_REPLICATION in dc.forecast("host_crash", "h1", duration="10s").notes


@pytest.mark.parametrize("kind", list(UnknownKind))
def test_each_kind_takes_one_line(kind: UnknownKind) -> None:
    (sentence,) = unknown_sentences(Unknown(kind, f"name-{k}", "witness") for k in range(500))
    assert len(sentence) <= 80


@pytest.mark.parametrize("pools", [0, 11])
def test_the_footnotes_of_an_estate_are_short(tmp_path: Path, pools: int) -> None:
    sheets = large_sheets()
    for row in [it for it in sheets["vDatastore"] if it["# Hosts"] > 1][:pools]:
        row["Type"] = "vsan"
    found = Estate(write_sheets(tmp_path / "export", sheets))
    basis = answers(check_file(str(found.file)), ["host:any"], [], None).basis
    lines = [line for each in basis.sentences() for line in textwrap.wrap(each, 80)]
    assert len(found.spec.shared_pools) == pools
    on_host_memory = [line for line in lines if "dom0" in line]
    assert len(on_host_memory) <= 2, lines
    assert len(lines) - len(on_host_memory) <= 10, lines


def sites(folder: Path, model: str, name: str, *used_gib: int, disk: str = "") -> Estate:
    """Import a workbook of Live Optics with a site of three hosts for each of ``used_gib``."""
    titles = {
        "ESX Hosts": "Host Name,Datacenter,Cluster,Model,CPU Cores,Memory (GiB)",
        "VMs": "VM Name,Virtual CPU,Provisioned Memory,Virtual Disk Size,Host,Datastore",
        "Host Devices": "Host,Device Type,Device Name,Capacity (GiB),Used Capacity (GiB),Model",
        "Host Disks": "Host,Disk Name,Disk Model",
    }
    sheets: dict[str, list] = {sheet: [text.split(",")] for sheet, text in titles.items()}
    for site, used in zip("ab", used_gib, strict=False):
        for host in (f"{site}{k}" for k in range(3)):
            sheets["ESX Hosts"].append([host, site, site, model, 8, 64])
            sheets["VMs"].append([f"vm-{host}", 1, 1024, 1024, host, name])
            sheets["Host Devices"].append([host, "Cluster", name, 1200, used, "PM1733"])
            sheets["Host Disks"] += [[host, disk, "PM1733"]] if disk else []
    return Estate(write_workbook(folder / "optics.xlsx", sheets))


@pytest.mark.parametrize(
    ("model", "disk", "kind"),
    [
        ("VxRail E560F", "", UnknownKind.VSAN),
        ("R740xd vSAN Ready Node", "", UnknownKind.VSAN),
        ("R650", "Local NVMe Disk", UnknownKind.VSAN),
        ("R650", "Fibre Channel Disk", UnknownKind.TYPE),
    ],
)
def test_hardware_shows_a_vsan(tmp_path: Path, model: str, disk: str, kind: UnknownKind) -> None:
    spec = sites(tmp_path, model, "prod", 600, disk=disk).spec
    assert Unknown(kind, "prod") in spec.unknowns
    assert bool(spec.pools) == (kind is UnknownKind.VSAN)


@pytest.mark.parametrize(
    ("stores", "pools"),
    [
        ([{"Type": ""}, {"Name": "iso", "Type": ""}], ["tank"]),
        ([{"Type": ""}, {"Name": "x", "Type": "", "URL": "ds:///vmfs/volumes/vsan:52/"}], ["x"]),
        ([{"Type": "VMFS"}], []),
    ],
)
def test_a_cluster_gets_one_vsan_at_most(tmp_path: Path, stores: list, pools: list) -> None:
    assert list(Estate(rvtools(tmp_path, [{"Model": "VxRail"}] * 3, stores)).spec.pools) == pools


@pytest.mark.parametrize(
    ("model", "name", "second_gib", "used_gib"),
    [
        ("R650", "vsanDatastore", 900, [150, 450]),
        ("R650", "vsanDatastore", 300, [150, 150]),
        ("VxRail", "prod", 300, [150, 150]),
        ("R650", "nas", 312, [300]),
        ("R650", "nas", 313, [300, 313]),
    ],
)
def test_equal_sites_keep_their_datastores(
    tmp_path: Path, model: str, name: str, second_gib: int, used_gib: list
) -> None:
    found = sites(tmp_path, model, name, 300, second_gib)
    assert [found.gib(each)[1] for each in dict.fromkeys(found.places)] == used_gib
    assert not found.warnings


def test_unknown_entries_of_proxmox_are_reported(tmp_path: Path) -> None:
    source = proxmox_export(tmp_path, [{}], ["online"])
    more = [{"type": "qmeu", "id": "qemu/7"}, {"id": "lxc/8"}, {"type": "sdn"}, {"type": "pool"}]
    source.write_text(json.dumps(json.loads(source.read_text()) + more))
    omitted = import_export(source).inventory.omitted
    assert omitted == ["entries of an unknown type ('qmeu', ''): 2 (qemu/7, lxc/8)"]
