"""Imports of some clusters of an export."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.files.datacenter.loader import check_file, load
from cluster.files.importers.importing import import_export
from cluster.files.importers.unknowns import unknown_names
from cluster.studies.answers import Answers, answers
from fusion.errors import InvalidInput
from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.units import GIB
from tests.cluster.files.importers.exports import export
from tests.cluster.files.importers.test_datastores import HA_IS_ON, rvtools
from tests.support.commands.cli_output import Fusion
from tests.support.placement.large_export import LARGEST, large_export

TWO_CLUSTERS = [{}, {}, {"Cluster": "d"}, {"Cluster": "d"}]


def imported(source: Path, *clusters: str) -> Path:
    file = source.with_name(f"{'-'.join(clusters) or 'whole'}.yaml")
    file.write_text(import_export(source, clusters=clusters).text, "utf-8")
    return file


def study(file: Path, lost: str = "host:any") -> Answers:
    return answers(check_file(str(file)), [lost], [], None)


def test_a_part_has_the_answers_of_the_whole(tmp_path: Path) -> None:
    source = large_export(tmp_path / "export")
    whole = {it.what: it.clusters for it in study(imported(source)).losses["host:any"]}
    losses = study(imported(source, LARGEST, "telephony", "licensing")).losses["host:any"]
    assert len(losses) == 5
    assert [it.clusters for it in losses] == [whole[it.what] for it in losses]


@pytest.mark.parametrize(("used", "is_full"), [(1000, True), ("", False)])
def test_new_vms_bring_no_data_of_the_rest(tmp_path: Path, used: object, is_full: bool) -> None:
    vms = [{}, {"Host": "h3", "Total disk capacity MiB": 15 * 1024}]
    source = rvtools(tmp_path, TWO_CLUSTERS, [{"Type": "NFS", "In Use GiB": used}], vms)
    whole, part = (
        answers(check_file(str(file)), [], ["headroom"], None).headroom[0].now
        for file in (imported(source), imported(source, "c"))
    )
    assert part == whole
    assert (part == 3) == is_full


@pytest.mark.parametrize(
    ("names", "hosts"),
    [
        (["Test & Dev"], ["h1"]),
        (["test-dev"], ["h1"]),
        (["c"], ["h2"]),
        (["c.west", "Test-Dev", "c.west"], ["h1", "h3"]),
    ],
)
def test_names_of_the_export_and_of_the_file(tmp_path: Path, names: list, hosts: list) -> None:
    source = rvtools(
        tmp_path, [{"Cluster": "Test & Dev"}, {}, {"Datacenter": "west"}], [{"Type": "NFS"}]
    )
    assert [host.name for host in load(imported(source, *names)).hosts] == hosts


def test_an_unknown_name_lists_the_clusters(tmp_path: Path) -> None:
    with pytest.raises(
        InvalidInput, match=r"cluster 'x' not found in .*; available: Production, Test-Dev"
    ):
        import_export(export(tmp_path), clusters=["x"])


def test_all_clusters_are_the_whole(tmp_path: Path) -> None:
    source = rvtools(tmp_path, TWO_CLUSTERS)
    assert import_export(source, clusters=["d", "c"]).text == import_export(source).text


@pytest.mark.parametrize(("used", "other_gib"), [(600, 600), ("", 100)])
def test_the_rest_keeps_its_space(tmp_path: Path, used: object, other_gib: int) -> None:
    disks = [{"VM": "vm2", "Host": "h3", "Capacity GiB": 100, "Thin": False}]
    stores = [{"Type": "NFS", "In Use GiB": used}]
    vms = [{}, {"Host": "h3"}]
    file = imported(
        rvtools(tmp_path, TWO_CLUSTERS, stores, vms, vDisk=disks, vCluster=HA_IS_ON), "c"
    )
    assert load(file).arrays[0].datastores[0].other_bytes == other_gib * GIB
    shared = Unknown(UnknownKind.SHARED_DATASTORES, "tank", foreign_bytes=100 * GIB)
    assert study(file, "datastore:tank").basis.unknowns == (shared,)
    assert study(file).basis.unknowns == ()


def test_a_shared_pool_keeps_its_hosts(tmp_path: Path) -> None:
    source = rvtools(tmp_path, TWO_CLUSTERS, [{"Type": "DSWARE"}], [{}, {"Host": "h3"}])
    file = imported(source, "c")
    part, whole = (load(each).pools["tank"] for each in (file, imported(source)))
    assert replace(part, write_rate=whole.write_rate) == whole  # the part has fewer writers
    assert [vm.spec.name for vm in load(file).vms] == ["vm1"]
    assert Unknown(UnknownKind.CLUSTER_VMS, "d") in study(file).basis.unknowns


@pytest.mark.parametrize(
    ("cluster", "vcenter", "peer"), [("c", ["vcsa"], "web1"), ("d", None, "web2")]
)
def test_shared_vms_are_named(
    tmp_path: Path, cluster: str, vcenter: list | None, peer: str
) -> None:
    vms = [{"VM": "vcsa"}, {"VM": "web1"}, {"VM": "web2", "Host": "h3"}]
    source = rvtools(tmp_path, TWO_CLUSTERS, [{"Type": "NFS"}], vms)
    inventory = import_export(source, clusters=[cluster]).inventory
    marked = unknown_names(inventory)
    assert (marked.get("shared_vcenter"), marked["shared_services"]) == (vcenter, [peer])
    assert any("vcsa" in sentence for sentence in inventory.shared)


def test_loads_and_tables_may_name_the_rest(tmp_path: Path, fusion: Fusion) -> None:
    vms = [{}, {"Host": "h3"}, {"Host": "h3", "VM": "no load"}]
    source = rvtools(tmp_path, TWO_CLUSTERS, [{"Type": "NFS"}], vms)
    racks, loads, file = (tmp_path / name for name in ("racks.csv", "loads.csv", "c.yaml"))
    racks.write_text("host,rack\nh1,r1\nh2,r2\nh3,r3\n")
    loads.write_text("time,vm1,vm2\n0,10,20\n300,30,40\n600,30,40\n")
    options = "--table", str(racks), "--loads", str(loads), "--load-unit", "percent", "--json"
    found = json.loads(fusion("import", str(source), str(file), "--cluster", "c", *options).out)
    assert (found["vms"], found["exported"]["vcpus"], found["renamed"]) == (1, 1, {})
    assert [found["loads"][key] for key in ("vms", "without", "left_out")] == [1, [], {}]
    assert [each.name for each in (tmp_path / "c-loads").iterdir()] == ["vm1.txt"]
    assert "rack" not in found["unknown"]
    assert "no load" not in file.read_text()
    assert "--cluster" in fusion("import", str(loads), "-", "--cluster", "c").err
