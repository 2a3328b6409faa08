"""Guesses of an import that go to ``unknown``, and the facts that end them."""

import pytest

from cluster.cli.imports.findings import findings_of
from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from cluster.files.importers.unknowns import unknown_names
from fusion.units import GIB
from tests.cluster.files.importers.exports import proxmox_export
from tests.cluster.files.importers.test_datastores import DOMAIN, RBD, Estate, rvtools
from tests.cluster.files.importers.test_proxmox_replication import imported, job

NAS = {"storage": "nas", "plugintype": "nfs", "shared": 1}
LOCAL = {"plugintype": "lvmthin"}
DISK = {"maxdisk": GIB}
NFS = [{"Type": "NFS"}]


def proxmox(vm, *storage, nodes=3):
    return lambda folder: proxmox_export(folder, [DISK | vm], ["online"] * nodes, *storage)


def vsphere(hosts, stores=({},), vms=({},), **sheets):
    return lambda folder: rvtools(folder, hosts, stores, vms, **sheets)


def cluster(ha):
    return vsphere([{}] * 3, vCluster=[{"Name": "c", "HA enabled": ha}])


def vms(keys):
    return f"vms: [{{match: vm1, {keys}}}]"


def clusters(keys):
    return f"clusters: [{{match: '*', {keys}}}]"


#: An export that lacks a fact, its names, an export that has the fact, and a line that states it.
GUESSES = {
    "datastore": (
        *(proxmox({}, NAS, LOCAL), ["vm1"], proxmox({}, NAS, LOCAL | {"disk": 0})),
        vms("volumes: [{size: 1GiB, datastore: tank.h1}]"),
    ),
    "capacity": (
        *(vsphere([{}], [{"Type": "NFS", "Capacity GiB": ""}]), ["tank"], vsphere([{}], NFS)),
        "unknown: {capacity: []}",
    ),
    "copies": (
        *(proxmox({}, RBD), ["tank"], vsphere([{}] * 2)),
        "storage: {pools: [{match: tank, copies: 2}]}",
    ),
    "preferred_host": (
        *(vsphere([{}] * 2), ["h1"], vsphere([{DOMAIN: "Preferred"}, {DOMAIN: "b"}])),
        "storage: {pools: [{match: tank, hosts: [h2, h1]}]}",
    ),
    "ha": (vsphere([{}] * 3), ["c"], cluster(True), clusters("ha: true")),
    "no_ha": (cluster(""), ["c"], cluster(False), clusters("ha: true")),
    "storage_fault": (
        *(vsphere([{}] * 2, NFS), ["c"], proxmox({}, NAS)),
        clusters("storage_fault: wait"),
    ),
    "manager": (
        *(vsphere([{}], NFS, [{"VM": "vcsa"}]), ["vcsa"], vsphere([{}], NFS)),
        "vrm: {vms: [vcsa]}",
    ),
    "qdevice": (
        *(proxmox({}, NAS, nodes=2), ["default"], proxmox({}, NAS)),
        clusters("quorum: {arbiter: false}"),
    ),
    "autostart": (
        *(proxmox({}, NAS), ["vm1"], proxmox({"hastate": "started"}, NAS)),
        vms("autostart: false"),
    ),
    "initial_host": (
        *(proxmox({"node": "gone"}, NAS), ["vm1"], proxmox({}, NAS)),
        "unknown: {initial_host: []}",
    ),
    "mhz": (
        *(proxmox({}, NAS, nodes=1), ["h1"], vsphere([{"Speed": 2500}], NFS)),
        "hosts: [{match: h1, mhz: 3000}]",
    ),
    "memory_used": (
        *(proxmox({"mem": 0}, NAS), ["default"], proxmox({}, NAS)),
        "unknown: {memory_used: []}",
    ),
    "host_memory": (
        *(vsphere([{"Memory usage %": 50}], NFS), ["h1"], vsphere([{"Memory usage %": 3}], NFS)),
        "hosts: [{match: h1, dom0: {memory: 8GiB}}]",
    ),
}


@pytest.mark.parametrize("kind", GUESSES)
def test_a_guess_is_marked_until_the_fact_is_stated(tmp_path, kind):
    lacking, names, complete, statement = GUESSES[kind]
    (tmp_path / "complete").mkdir()
    assert kind not in unknown_names(import_export(complete(tmp_path / "complete")).inventory)
    found = Estate(lacking(tmp_path))
    assert [each.name for each in found.spec.unknowns if each.kind == kind] == names
    for line in (statement, f"unknown: {{{kind}: []}}"):
        (own := tmp_path / "own.yaml").write_text(f"base: estate.yaml\n{line}\n")
        assert kind not in {each.kind for each in load(own).unknowns}


def test_clusters_that_are_left_out_have_no_guesses(tmp_path):
    source = rvtools(tmp_path, [{}, {}, {"Cluster": "d"}, {"Cluster": "d"}], NFS)
    assert unknown_names(import_export(source, clusters=["c"]).inventory)["ha"] == ["c"]


@pytest.mark.parametrize(
    ("domains", "preferred", "is_guessed"),
    [
        (["Secondary", "Preferred"], "h2", False),
        (["Preferred", "Secondary"], "h1", False),
        (["Non-Preferred", "PREFERRED site"], "h2", False),
        (["Secondary", "room 2"], "h2", False),
        (["room 1", "room 2"], "h1", True),
        (["", ""], "h1", True),
    ],
)
def test_the_preferred_host_comes_first(tmp_path, domains, preferred, is_guessed):
    site = Estate(rvtools(tmp_path, [{DOMAIN: name} for name in domains])).spec
    assert site.pools["tank"].hosts[0] == preferred
    assert any(each.kind == "preferred_host" for each in site.unknowns) == is_guessed


@pytest.mark.parametrize(("targets", "is_found"), [(["pve2"], True), (["pve2", "pve3"], False)])
def test_a_node_without_a_copy_is_a_finding(tmp_path, targets, is_found):
    made = imported(tmp_path, [job(100, target) for target in targets])
    found = " ".join(findings_of(made.text, tmp_path).weak_spots)
    assert ("restart 1 VM (erp) on a node without a copy (pve3)" in found) == is_found


def test_containers_are_marked_and_missing_host_rules_are_printed(tmp_path):
    assert "container: true" in import_export(proxmox({"type": "lxc"}, NAS)(tmp_path)).text
    of_vsphere = import_export(rvtools(tmp_path, [{}] * 3)).inventory
    assert sum("VM-to-host rules" in it for it in of_vsphere.decisive_assumptions) == 1
