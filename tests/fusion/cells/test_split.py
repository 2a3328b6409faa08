"""Which clusters belong together, which cells a fault reaches, and what a cell keeps."""

import json
from dataclasses import fields, replace

import pytest

from cluster.files.datacenter import load
from fusion.cells.extraction import only_clusters
from fusion.cells.fields import CLASSES
from fusion.cells.split import FaultReach, cells_of, joined_by
from fusion.chaos.faults.kinds import PartyRole
from fusion.policy.launch_space import allocated_at_launch
from fusion.spec import ClusterSpec, Datacenter, VmSpec
from tests.support.experiments.small_estate import ESTATE, VMS, array, hosts, vm

SEPARATE, FIRST_TWO, TOGETHER = "a b c", "ab c", "abc"


def estate(folder, **keys):
    file = folder / "estate.yaml"
    file.write_text(json.dumps(ESTATE | keys))
    return load(str(file))


def words(cells):
    return " ".join("".join(cell) for cell in cells)


def with_vm(cluster="a", **keys):
    return {"vms": [*VMS, vm("extra", cluster, **keys)]}


def on(datastore, size="10GiB", **keys):
    return {"volumes": [{"size": size, "datastore": datastore} | keys]}


def storage(**keys):
    return {"storage": ESTATE["storage"] | keys}


def with_iops(iops):
    """The clients of ``db`` and of the service write 14 entries a second."""
    arrays = [array("san-1", "a", "b", iops=iops), array("san-2", "c")]
    return storage(arrays=arrays) | {"clients": [{"vms": "db", "every": "100ms"}]}


def with_thick_volume(size):
    """Cluster ``c`` has a volume on the datastore of ``a``, where VMs take no space yet."""
    return with_vm("c", **on("ds-a", size, thin=False)) | {"services": []}


def overcommitted(memory):
    clusters = [{"name": "a", "memory_overcommit": True}, {"name": "b"}, {"name": "c"}]
    return {"clusters": clusters} | with_vm(memory=memory)


def security_rule(peer):
    subnet = {"name": "lan", "vlan": 10, "network": "10.0.10.0/24"}
    return {
        "networks": {"subnets": [subnet]},
        "security_groups": [{"name": "g", "rules": [{"protocol": "tcp", "peer": peer}]}],
    }


def pool(pattern):
    return storage(pools=[{"name": "tank", "like": "ceph", "hosts": pattern, "disks": "1TiB"}])


def needing(*needs):
    return {"services": [*ESTATE["services"], {"name": "other", "needs": list(needs)}]}


@pytest.mark.parametrize("spec_class", [Datacenter, ClusterSpec, VmSpec])
def test_every_field_is_classified_once(spec_class):
    classified = " ".join(CLASSES[spec_class]).split()
    assert sorted(classified) == sorted(field.name for field in fields(spec_class))


def test_an_unclassified_field_keeps_clusters_together_once_it_is_used(tmp_path, monkeypatch):
    known = CLASSES[VmSpec]
    forgotten = known._replace(independent=known.independent.replace("labels", ""))
    monkeypatch.setitem(CLASSES, VmSpec, forgotten)
    assert words(cells_of(estate(tmp_path))) == SEPARATE
    datacenter = estate(tmp_path)
    first, *others = datacenter.vms
    labelled = replace(first, spec=replace(first.spec, labels=(("team", "x"),)))
    assert words(cells_of(replace(datacenter, vms=(labelled, *others)))) == TOGETHER


CASES = {
    "an idle shared array": ({}, SEPARATE),
    "a service in one cluster": (needing({"any": "db"}), SEPARATE),
    "a service in two": (needing({"any": "db"}, {"any": "web-1"}), FIRST_TWO),
    "a needed service": (needing({"service": "shop"}, {"any": "mail"}), "ac b"),
    "a boot need at home": (with_vm(boot_needs="web-*"), SEPARATE),
    "a boot need elsewhere": (with_vm(boot_needs="d*"), FIRST_TWO),
    "traffic at home": ({"traffic": [{"name": "t", "from": "web-1", "to": "web-2"}]}, SEPARATE),
    "traffic elsewhere": ({"traffic": [{"name": "t", "from": "web-1", "to": "db"}]}, FIRST_TWO),
    "a guest cluster": (
        {"guest_clusters": [{"name": "g", "vms": ["web-1", "db"], "volume": {"size": "1GiB"}}]},
        FIRST_TWO,
    ),
    "a pool at home": (pool("a*") | with_vm(**on("tank")), SEPARATE),
    "a pool of another cluster": (pool("b*") | with_vm(**on("tank")), FIRST_TWO),
    "a pool across clusters": (pool("[bc]*"), "a bc"),
    "busy local disks": (
        storage(local=[{"name": "ssd", "hosts": "*", "capacity": "1TiB"}])
        | with_vm(disk="desktop", **on("ssd")),
        SEPARATE,
    ),
    "a disk load on an own array": (with_vm("c", disk="desktop"), SEPARATE),
    "a disk load on a shared array": (with_vm(disk="desktop"), FIRST_TWO),
    "light use by clients": (with_iops(56), SEPARATE),
    "more use by clients": (with_iops(55), FIRST_TWO),
    "a busy volume of a guest cluster": (
        storage(arrays=[array("san-1", "a", "b"), array("san-2", "c", iops=100)])
        | {"clients": [{"guest_cluster": "g", "every": "10ms"}]}
        | {
            "guest_clusters": [
                {"name": "g", "vms": "web-*", "volume": {"size": "1GiB", "datastore": "ds-c"}}
            ]
        },
        "ac b",
    ),
    "a hibernation plan": (with_vm(hibernation={"idle": "10m"}), FIRST_TWO),
    "overcommit that fits": (overcommitted("20GiB"), SEPARATE),
    "overcommit that may swap": (overcommitted("28GiB"), FIRST_TWO),
    "a shared datastore with room": (with_thick_volume("1023GiB"), SEPARATE),
    "a shared datastore without": (with_thick_volume("1TiB"), "ac b"),
    "a vCenter VM": ({"vrm": {"vms": ["db"]}}, SEPARATE),
    "VRM VMs in two clusters": ({"vrm": {"vms": ["db", "web-1"]}}, FIRST_TWO),
    "a stopped spare VRM": ({"vrm": {"vms": ["web-1", "extra"]}} | with_vm(start=False), SEPARATE),
    "a switch": ({"networks": {}}, SEPARATE),
    "a rule for a subnet": (security_rule("10.0.10.0/24"), SEPARATE),
    "a rule for half of it": (security_rule("10.0.10.0/25"), TOGETHER),
    "a mirror": (
        {"networks": {"mirrors": [{"name": "m", "sources": ["db"], "to": {"vlan": 99}}]}},
        TOGETHER,
    ),
    "processes within clusters": ({"hosts_per_process": 3}, SEPARATE),
    "processes across clusters": ({"hosts_per_process": 2}, FIRST_TWO),
    "a second site": ({"second_site": {"name": "lyon"}}, TOGETHER),
    "a cluster without VMs": (
        {"clusters": [{"name": it} for it in "abcd"], "hosts": [*map(hosts, "abcd")]},
        "a b c d",
    ),
}


@pytest.mark.parametrize("name", CASES)
def test_only_a_coupling_joins_clusters(tmp_path, name):
    keys, expected = CASES[name]
    assert words(cells_of(estate(tmp_path, **keys))) == expected


@pytest.mark.parametrize(("selection", "expected"), [("random", SEPARATE), ("my.py:Pick", "ab c")])
def test_clusters_share_the_state_of_a_custom_drs_policy(tmp_path, selection, expected):
    datacenter = estate(tmp_path)
    *first_two, last = datacenter.clusters
    own = (replace(it, balancing=replace(it.balancing, selection=selection)) for it in first_two)
    assert words(cells_of(replace(datacenter, clusters=(*own, last)))) == expected


def test_all_that_joins_clusters_is_named(tmp_path):
    keys = needing({"any": "db"}, {"any": "mail"}) | with_vm(disk="desktop")
    assert joined_by(estate(tmp_path, **keys)) == "services and busy arrays"


def test_a_state_whose_vcenter_is_off_has_no_management_anywhere(tmp_path):
    datacenter = estate(tmp_path, vrm={"vms": ["db"]})
    vms = tuple(replace(vm, start=vm.spec.name != "db") for vm in datacenter.vms)
    assert words(cells_of(replace(datacenter, vms=vms))) == TOGETHER


@pytest.mark.parametrize(("days", "expected"), [(1, SEPARATE), (2, "ac b")])
def test_clients_fill_a_datastore_in_a_long_run(tmp_path, days, expected):
    # The client writes 0.33 GiB a day.
    keys = with_thick_volume("1048064MiB") | {"clients": [{"vms": "web-1", "every": "1s"}]}
    assert words(cells_of(estate(tmp_path, **keys), days * 86_400.0)) == expected


@pytest.mark.parametrize(
    ("role", "name", "expected"),
    [
        (PartyRole.HOST, "b2", "b"),
        (PartyRole.VM, "mail", "c"),
        (PartyRole.DATASTORE, "ds-a", "a"),
        (PartyRole.ARRAY, "san-1", "a b"),
        (PartyRole.ARRAY, "spare", ""),
        (PartyRole.VRM, "vrm", SEPARATE),
    ],
)
def test_a_fault_reaches_the_cells_that_depend_on_its_target(tmp_path, role, name, expected):
    datacenter = estate(tmp_path)
    assert words(FaultReach(datacenter, cells_of(datacenter)).cells_with(role, [name])) == expected


@pytest.mark.parametrize(("others", "expected"), [([], SEPARATE), ([array("san-2", "x")], "a b")])
def test_the_only_array_for_heartbeats_matters_to_all_cells(tmp_path, others, expected):
    local = [{"name": "ds-c", "hosts": "c*", "capacity": "1TiB"}]
    arrays = [array("san-1", "a", "b"), *others]
    datacenter = estate(tmp_path, **storage(arrays=arrays, local=local))
    reach = FaultReach(datacenter, cells_of(datacenter))
    assert words(reach.cells_with(PartyRole.ARRAY, ["san-1"])) == expected


def test_a_cell_keeps_its_own_parts_and_one_other_array(tmp_path):
    cell = only_clusters(estate(tmp_path, vrm={"vms": ["db"]}), ["c"])
    assert [host.name for host in cell.hosts] == ["c1", "c2", "c3"]
    assert cell.process_numbers == (6, 7, 8)
    assert [vm.spec.name for vm in cell.vms] == ["mail"]
    assert [array.name for array in cell.arrays] == ["san-1", "san-2"]
    assert (cell.services, cell.clients, cell.manager.vms) == ((), (), ())


def test_volumes_of_other_cells_still_take_their_space(tmp_path):
    whole = estate(tmp_path, **with_thick_volume("500GiB"))
    allocated_bytes = allocated_at_launch(only_clusters(whole, ["a"]))["ds-a"]
    assert allocated_bytes == allocated_at_launch(whole)["ds-a"] == 500 * 2**30
