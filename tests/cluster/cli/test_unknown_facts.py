"""Each kind of unknown fact is repeated by an answer that depends on it, and by no other."""

import json

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.tools.survey.yearly.assumptions import unknown_facts
from fusion.settings.unknowns import UnknownKind
from fusion.unknowns.implied import implied_unknowns

CEPH = {"name": "tank", "like": "ceph", "copies": 3, "hosts": "h*", "disks": "1TiB"}
VSAN = {"name": "tank", "like": "vsan", "hosts": "h*", "disks": "1TiB"}
ARRAY = {"arrays": [{"name": "san", "datastores": [{"name": "tank", "capacity": "1TiB"}]}]}
LOCAL = {"name": "zfs", "hosts": "h*", "capacity": "1TiB"}
REPLICATED = {"local": [LOCAL | {"hosts": ["h1", "h2"], "replication": "1m"}]}
MEASURED = {"dom0": {"vcpus": 0, "memory": "20GiB", "measured": True}}
RULE = {"name": "r", "kind": "vms-to-hosts", "vms": "a", "hosts": ["h1", "h2"]}


def estate(unknown=None, *, hosts=3, host=(), vm=(), cluster=(), storage=ARRAY, **more):
    """Return VM a on h1 and VM b on h2, on hosts of 64 GiB."""
    size = {"vcpus": 1, "memory": "1GiB", **dict(vm)}
    return {
        "clusters": [{"name": "c", **dict(cluster)}],
        "hosts": [{"name": "h{}", "count": hosts, "cores": 8, "memory": "64GiB", **dict(host)}],
        "storage": storage,
        "vms": [{"name": name, "initial_host": f"h{k}", **size} for k, name in enumerate("ab", 1)],
        **({"unknown": unknown} if unknown else {}),
        **more,
    }


def fault(kind, targets, about="*", **keys):
    faults = [{"kind": kind, "at": "2s", "targets": targets, **keys}]
    return {"faults": faults, "expectations": [f"downtime_s of {about} <= 50s"]}


def order(**keys):
    return {"orders": [{"at": "2s", **keys}], "expectations": ["downtime_s <= 50s"]}


CRASH, OTHER_CRASH = fault("host_crash", "h1"), fault("host_crash", "h2")
GUEST_CRASH, ARRAY_HANG = fault("guest_crash", "b"), fault("array_hang", "san", lasts="5s")
RACK_LOSS = fault("host_crash", {"rack": "rack-1"})
REBOOT = fault("host_crash", "h1", lasts="10s")
CABLE = fault("partition", "h1", planes="storage", lasts="5s")
MANAGEMENT_CUT = fault("partition", "h1", planes="management", lasts="5s")
MAINTENANCE = order(enter_maintenance="h1")
ON_ZFS = {"volumes": [{"size": "1GiB", "datastore": "zfs"}]}
ON_TANK = {"volumes": [{"size": "1GiB", "datastore": "tank"}]}
LARGE = {"memory": "30GiB"}
WITH_OTHER_CLUSTER = {
    "clusters": [{"name": "c"}, {"name": "d"}],
    "hosts": [
        {"name": name, "cluster": cluster, "cores": 8, "memory": "64GiB"}
        for name, cluster in (("h1", "c"), ("h2", "c"), ("h3", "d"))
    ],
}
NOT_MODELLED = {
    "arrays": [
        {"name": "san", "datastores": [{"name": "tank", "capacity": "1TiB", "not_modelled": ["x"]}]}
    ]
}


def either(datacenter, words, depending, independent):
    return words, (datacenter, depending), (datacenter, independent)


#: Words of the sentence, an answer that depends on the fact, and one that doesn't.
EXPERIMENTS = {
    "rack": either(estate({"rack": "rack-1"}), "rack unknown", RACK_LOSS, CRASH),
    "array": either(estate({"array": "san"}), "array unknown", ARRAY_HANG, CRASH),
    "type": either(estate({"type": "tank"}), "type unknown", CRASH, GUEST_CRASH),
    "vsan": either(
        estate({"vsan": "tank"}, storage={"pools": [VSAN]}), "to be a vSAN", CRASH, GUEST_CRASH
    ),
    "replication": either(
        estate({"replication": "zfs.h1"}, vm=ON_ZFS, storage={"local": [LOCAL]}),
        *("replication unknown", CRASH, OTHER_CRASH),
    ),
    "not_modelled": either(estate(storage=NOT_MODELLED), "not modelled for", CRASH, GUEST_CRASH),
    "other_clusters": either(estate({"other_clusters": "d"}), "may also fail", ARRAY_HANG, CRASH),
    "cluster_vms": either(
        estate({"cluster_vms": "d"}, vm={"cluster": "c"}) | WITH_OTHER_CLUSTER,
        *("without VMs", fault("host_crash", ["h1", "h3"]), CRASH),
    ),
    "shared_datastores": either(
        estate({"shared_datastores": {"tank": "0B"}}), "shared with", ARRAY_HANG, CRASH
    ),
    "shared_vcenter": either(estate({"shared_vcenter": "a"}), "vCenter also", CRASH, GUEST_CRASH),
    "shared_services": either(
        estate({"shared_services": "a"}, services=[{"name": "s", "needs": [{"any": "a"}]}]),
        *("may contain peers", CRASH, fault("guest_crash", "b", about="b")),
    ),
    "datastore": either(
        estate({"datastore": {"tank": "a"}}, vm=ON_TANK, storage=ARRAY | {"local": [LOCAL]}),
        *("disks assumed on tank: a", CRASH, OTHER_CRASH),
    ),
    "copies": either(
        estate({"copies": {"tank": 3}}, storage={"pools": [CEPH]}),
        *("copies unknown, assumed to be 3", CRASH, GUEST_CRASH),
    ),
    "preferred_host": either(
        estate({"preferred_host": "h1"}, hosts=2, storage={"pools": [VSAN]}),
        *("preferred vSAN host", CABLE, CRASH),
    ),
    "ha": either(estate({"ha": "c"}), "assumed to be enabled", CRASH, ARRAY_HANG),
    "no_ha": either(
        estate({"no_ha": "c"}, cluster={"ha": False}), "assumed to be disabled", CRASH, ARRAY_HANG
    ),
    "storage_fault": either(
        estate({"storage_fault": "c"}), "unknown storage_fault", CABLE, MANAGEMENT_CUT
    ),
    "manager": either(estate({"manager": "a"}), "management VM unknown", CRASH, OTHER_CRASH),
    "qdevice": either(
        estate({"qdevice": "c"}, hosts=4, platform="proxmox"),
        *("QDevice unknown", fault("host_crash", ["h1", "h2"]), CRASH),
    ),
    "autostart": either(
        estate({"autostart": "a"}, vm={"ha": False}), "unknown onboot setting", REBOOT, CRASH
    ),
    "initial_host": either(
        estate({"initial_host": "a"}),
        *("actual host unknown", OTHER_CRASH, fault("host_crash", "h2", about="b")),
    ),
    "memory_used": either(estate({"memory_used": "c"}), "VM memory usage", MAINTENANCE, CRASH),
    "host_memory": (
        "no listed VM accounts for",
        (estate({"host_memory": {"h2": "5GiB"}}, hosts=2, host={"dom0": "none"}, vm=LARGE), CRASH),
        (estate({"host_memory": {"h2": "4GiB"}}, hosts=2, host={"dom0": "none"}, vm=LARGE), CRASH),
    ),
    "measured_dom0": (
        "may include cache",
        (estate(hosts=2, host=MEASURED, vm=LARGE), CRASH),
        (estate(hosts=2, host=MEASURED, vm={"ha": False}), CRASH),
    ),
    "storage_memory": (
        "4 to 8 GiB of memory per OSD",
        (estate(storage={"pools": [CEPH]}, vm=LARGE), CRASH),
        (estate(storage={"pools": [CEPH]}), CRASH),
    ),
    "replica_rule": (
        "on hosts with a copy",
        (estate(storage=REPLICATED, vm=ON_ZFS), CRASH),
        (estate(storage=REPLICATED, vm=ON_ZFS, cluster={"rules": [RULE]}), CRASH),
    ),
}


def written(folder, datacenter):
    (file := folder / "estate.yaml").write_text(yaml.safe_dump(datacenter))
    return str(file)


def test_every_kind_has_a_case():
    assert {*EXPERIMENTS, "mhz", "capacity"} == set(UnknownKind)


@pytest.mark.parametrize("depends", [True, False])
@pytest.mark.parametrize("kind", EXPERIMENTS)
def test_experiments(tmp_path, fusion, kind, depends):
    words, depending, independent = EXPERIMENTS[kind]
    datacenter, steps = depending if depends else independent
    keys = {"question": "Is it back?", "datacenter": written(tmp_path, datacenter), **steps}
    (file := tmp_path / "experiment.yaml").write_text(yaml.safe_dump(keys | {"duration": "1m"}))
    said = fusion("chaos", "run", str(file))
    assert said.code in (0, 1), said.err + said.out
    assert (words in " ".join(said.out.split())) == depends


BUY = ["--buy", "cores: 8, mhz: 3000, memory: 64GiB"]
LOSE = ["--lose", "host:h1"]
POOL = {"pools": [CEPH]}


@pytest.mark.parametrize(
    ("datacenter", "options", "words", "depends"),
    [
        (estate({"capacity": "tank"}), [], "size unknown", True),
        (estate({"capacity": "tank"}), ["--lose", "datastore:tank"], "size unknown", False),
        (estate({"mhz": {"h1": 2600}}), BUY, "CPU speed unknown", True),
        (estate({"mhz": {"h1": 2600}}), LOSE, "CPU speed unknown", False),
        (estate(hosts=2, host=MEASURED, vm=LARGE), LOSE, "include cache", True),
        (estate(hosts=2, host=MEASURED), LOSE, "include cache", False),
        (estate(host=MEASURED), ["--question", "fewest-hosts"], "include cache", True),
        (estate(host=MEASURED), BUY, "include cache", False),
        (estate(storage=POOL), [], "per OSD", True),
        (estate(storage=POOL), LOSE, "per OSD", True),
        (estate(storage=POOL, host={"dom0": "none"}), LOSE, "per OSD", True),
        (estate(storage=POOL, host={"dom0": {"memory": "9GiB"}}), LOSE, "per OSD", False),
        (estate(storage=POOL), BUY, "per OSD", True),
        (estate(storage=POOL, host=MEASURED), BUY, "new hosts reserve 20 GiB", True),
        (estate(storage=POOL), ["--question", "oversized"], "per OSD", False),
        (estate(storage=REPLICATED, vm=ON_ZFS), [], "ZFS cache", True),
        (estate(storage={"local": [LOCAL]}, vm=ON_ZFS), [], "ZFS cache", False),
        (estate(storage=REPLICATED, vm=ON_ZFS), LOSE, "keep a on hosts with a copy", True),
        (estate(storage=REPLICATED, vm=ON_ZFS), ["--lose", "host:h3"], "with a copy", False),
    ],
)
def test_studies(tmp_path, fusion, *, datacenter, options, words, depends):
    said = fusion("study", written(tmp_path, datacenter), *options, "--json")
    assert (words in " ".join(json.loads(said.out)["assumptions"])) == depends


@pytest.mark.parametrize(
    ("kind", "in_quick", "in_full"),
    [
        ("datastore", True, True),
        ("replica_rule", True, True),
        ("storage_memory", True, True),
        ("measured_dom0", False, False),
        ("preferred_host", False, True),
    ],
)
def test_surveys(tmp_path, kind, in_quick, in_full):
    words, (datacenter, _), _ = EXPERIMENTS[kind]
    site = load(written(tmp_path, datacenter))
    said = [" ".join(unknown_facts(site, is_quick=it)).casefold() for it in (True, False)]
    assert [words.casefold() in each for each in said] == [in_quick, in_full]


@pytest.mark.parametrize(("memory", "is_named"), [("11GiB", True), ("12GiB", False)])
def test_only_a_large_vm_of_a_host_is_its_storage_controller(tmp_path, memory, is_named):
    datacenter = estate(storage=ARRAY | {"pools": [CEPH | {"name": "ceph"}]})
    own = {"name": "own", "vcpus": 1, "memory": memory, "belongs_to_host": True, "pinned_to": "h1"}
    datacenter["vms"].append(own)
    implied = implied_unknowns(load(written(tmp_path, datacenter)))
    assert ("h1" in {each.name for each in implied}) == is_named


@pytest.mark.parametrize(("vm", "is_named"), [(LARGE, True), ({}, False)])
def test_a_survey_names_a_measured_dom0_if_room_was_short(tmp_path, fusion, vm, is_named):
    file = written(tmp_path, estate(hosts=2, host=MEASURED, vm=vm))
    said = fusion("chaos", "survey", file, "--quick", "--jobs", "1", "--json")
    assert ("include cache" in said.out) == is_named


@pytest.mark.parametrize(("uncounted", "is_doubted"), [("4GiB", False), ("5GiB", True)])
def test_studies_promise_no_room_against_the_measured_use(tmp_path, fusion, uncounted, is_doubted):
    marks = {"host_memory": {"h1": uncounted}}
    file = written(tmp_path, estate(marks, hosts=2, host={"dom0": "none"}, vm=LARGE))
    assert fusion("study", file, "--lose", "host:any", "--must-fit").code == is_doubted
    for options in ([], ["--question", "headroom"]):
        said = " ".join(fusion("study", file, *options).out.split())
        assert ("may not tolerate a host failure" in said) == is_doubted


@pytest.mark.parametrize(("dom0", "needed"), [("", 3), (", dom0: none", 2)])
def test_bought_hosts_keep_the_measured_memory(tmp_path, fusion, dom0, needed):
    file = written(tmp_path, estate(host=MEASURED, vm=LARGE))
    said = fusion("study", file, BUY[0], BUY[1] + dom0, "--tolerated-hosts", "1")
    assert f"{needed} new hosts" in said.out


@pytest.mark.parametrize(("kept", "is_named"), [("19GiB", True), ("20GiB", False)])
def test_a_move_names_the_memory_that_the_present_hosts_use(tmp_path, fusion, kept, is_named):
    design = {"hosts": estate(host={"dom0": {"memory": kept}})["hosts"]}
    (into := tmp_path / "design.yaml").write_text(yaml.safe_dump(design))
    said = fusion("study", written(tmp_path, estate(host=MEASURED)), "--into", str(into))
    assert ("use up to 20 GiB for themselves" in " ".join(said.out.split())) == is_named
