"""A design keeps the workloads of its base, and drops the settings of the old hardware."""

from __future__ import annotations

from typing import Any

import pytest

from cluster.files.datacenter import load
from fusion.settings.unknowns import UnknownKind
from fusion.units import GIB
from fusion.vms.guest.expected import expected_mhz
from tests.cluster.files.datacenter.designs.estates import (
    ALL,
    CEPH,
    DESIGN,
    ESTATE,
    NEW,
    OLD,
    VM,
    ZFS,
    Files,
    san,
    vms_of,
)

ONE: dict[str, Any] = {"hosts": [{"name": "esx{}", "count": 2, **OLD}]}
HOSTS = {"replaces": "hosts", "hosts": NEW}


def test_vms_services_and_clients_carry_over(files: Files) -> None:
    old, new = files.load(ESTATE), files.load(ESTATE, DESIGN)
    assert [host.name for host in new.hosts] == ["pve1", "pve2", "pve3"]
    assert list(vms_of(new)) == list(vms_of(old))
    assert new.services == old.services
    assert [each.name for each in new.clients] == [each.name for each in old.clients]
    assert [expected_mhz(vm.spec) for vm in new.vms] == [expected_mhz(vm.spec) for vm in old.vms]


def test_plain_names_are_groups_that_need_all_their_vms(files: Files) -> None:
    plain = ESTATE | {"services": [{"name": "shop", "needs": ["db", "web-*"], "wants": "web-1"}]}
    needs = [{"all": "db"}, {"all": "web-*"}]
    full = ESTATE | {"services": [{"name": "shop", "needs": needs, "wants": [{"all": "web-1"}]}]}
    assert files.load(plain).services == files.load(full).services
    assert files.load(plain, DESIGN).services == files.load(full).services


def test_ties_to_old_hosts_are_dropped_and_listed(files: Files) -> None:
    new = files.load(ESTATE, DESIGN)
    assert not any(vm.initial_host or vm.spec.pinned_to or vm.spec.numa.nodes for vm in new.vms)
    assert files.dropped(ESTATE, DESIGN) == {
        "hosts": ["esx1", "esx2", "esx-t1", "esx-t2"],
        "clusters.cpu_baseline": ["prod"],
        "clusters.rules": ["licence"],
        "storage.arrays": ["san"],
        "vms.initial_host": ["web-1", "web-2", "web-3"],
        "vms.pinned_to": ["db"],
        "vms.numa.nodes": ["db"],
    }


def test_rules_of_merged_clusters_keep_their_vms(files: Files) -> None:
    (cluster,) = files.load(ESTATE, DESIGN).clusters
    rules = {rule.name: rule.vms for rule in cluster.rules}
    assert rules == {"apart": ("web-1", "web-2"), "apart-2": ("ci-1", "ci-2")}


def test_a_rule_of_the_design_overrides_old_ones_of_its_name(files: Files) -> None:
    rule = {"name": "apart", "kind": "keep-apart", "vms": ["db", "web-3"]}
    (cluster,) = files.load(
        ESTATE, DESIGN | {"clusters": [{"name": "a", "rules": [rule]}]}
    ).clusters
    assert [each.vms for each in cluster.rules] == [("db", "web-3")]


@pytest.mark.parametrize(("racks", "across"), [(["a", "a"], "hosts"), (["a", "b"], "racks")])
def test_a_rule_spreads_over_racks_if_there_are_any(files: Files, racks, across) -> None:
    rule = {"name": "r", "kind": "keep-apart", "vms": "*", "across": "racks"}
    old = {
        "clusters": [{"name": "c", "rules": [rule]}],
        "hosts": [{"name": name, "rack": name, **OLD} for name in "xy"],
        "vms": [{"name": "vm{}", "count": 2, **VM}],
    }
    hosts = [{"name": f"n{row}", "rack": rack, **OLD} for row, rack in enumerate(racks)]
    assert files.load(old, HOSTS | {"hosts": hosts}).clusters[0].rules[0].across == across


@pytest.mark.parametrize(
    ("cluster", "vms", "without_ha"),
    [
        ({}, [], {"ci-1", "ci-2"}),
        ({"ha": True}, [], set()),
        ({}, [{"match": "ci-1", "ha": True}, {"match": "db", "ha": False}], {"ci-2", "db"}),
    ],
)
def test_each_vm_keeps_its_ha_unless_the_design_says_so(files, cluster, vms, without_ha) -> None:
    new = files.load(ESTATE, DESIGN | {"clusters": [{"name": "pve", **cluster}], "vms": vms})
    assert new.clusters[0].ha
    assert {name for name, vm in vms_of(new).items() if not vm.ha} == without_ha


@pytest.mark.parametrize(
    ("of_test", "own", "counted_gib", "loses"),
    [
        ({"counts": "used"}, {}, 4, None),
        ({"counts": "used"}, {"memory_overcommit": False}, 8, ["prod", "test"]),
        (False, {}, 8, ["prod"]),
        ({"counts": "used", "ratio": 2}, {}, 4, ["test"]),
    ],
)
def test_the_strictest_memory_rule_carries_over(files, of_test, own, counted_gib, loses) -> None:
    changed = {"clusters": [{"match": "test", "memory_overcommit": of_test}]}
    chain = ESTATE, changed, DESIGN | {"clusters": [{"name": "pve", **own}]}
    new = files.load(*chain)
    assert vms_of(new)["web-1"].counted_bytes == counted_gib * GIB
    assert (new.hosts[0].memory_ratio, new.hosts[0].restart_ratio) == (1, 0)
    assert files.dropped(*chain).get("clusters.memory_overcommit") == loses


def test_new_clusters_alone_keep_hosts_and_placement(files: Files) -> None:
    old, new = files.load(ESTATE), files.load(ESTATE, {"replaces": "clusters"})
    assert [(it.name, it.cluster) for it in new.hosts] == [(it.name, "default") for it in old.hosts]
    assert [vm.initial_host for vm in new.vms] == [vm.initial_host for vm in old.vms]
    assert new.arrays == old.arrays
    assert [rule.hosts for rule in new.clusters[0].rules if rule.hosts] == [("esx1", "esx2")]


@pytest.mark.parametrize("platform", ["vsphere", "proxmox"])
def test_settings_of_a_platform_go_with_it(files: Files, platform: str) -> None:
    old = ONE | {
        "platform": "vsphere",
        "heartbeat": {"interval": "2s"},
        "tick": "2s",
        "vrm": {"vms": "vcenter"},
        "storage": {"lease": "40s"},
        "clusters": [{"name": "c", "isolation_response": "stop", "drs": True}],
        "vms": [{"name": "vcenter", "restart_priority": "high", "on_guest_fault": "stop", **VM}],
    }
    plain = {"clusters": [{"name": "c"}], "vms": [{"name": "vcenter", "mhz": 2000, **VM}]}
    alike = (old if platform == "vsphere" else plain) | {"platform": platform, "hosts": NEW}
    new, expected = files.load(old, HOSTS | {"platform": platform}), files.load(alike)
    for name in ("clusters", "manager", "lease_s", "heartbeat_interval_s", "tick_s"):
        assert getattr(new, name) == getattr(expected, name)
    vm, same = new.vms[0].spec, expected.vms[0].spec
    assert (vm.restart_priority, vm.on_guest_fault) == (same.restart_priority, same.on_guest_fault)


def test_vms_of_old_hosts_leave_all_that_names_them(files: Files) -> None:
    rules = [{"name": "apart", "kind": "keep-apart", "vms": ["cvm-1", "cvm-2"]}]
    old = ONE | {
        "clusters": [{"name": "c", "rules": rules}],
        "vms": [
            {"name": "cvm-{}", "count": 2, "belongs_to_host": True, **VM},
            {"name": "app", "boot_needs": "cvm-*", "boot_needs_timeout": "1m", **VM},
        ],
        "services": [
            {"name": "storage", "needs": {"any": "cvm-*"}},
            {"name": "backup", "needs": {"service": "storage"}},
            {"name": "shop", "needs": [{"all": "app, cvm-1"}, {"any": "cvm-*"}]},
        ],
        "clients": [{"vms": "cvm-{}"}, {"name": "user", "vms": "all"}],
    }
    new = files.load(old, HOSTS)
    assert [(vm.name, vm.boot_needs) for vm in vms_of(new).values()] == [("app", ())]
    assert [(each.name, each.vms) for each in new.services] == [("shop", ("app",))]
    assert [each.name for each in new.clients] == ["user-app"]
    dropped = files.dropped(old, HOSTS)
    assert dropped["vms"] == ["cvm-1", "cvm-2"]
    assert (dropped["services"], dropped["clusters.rules"]) == (["storage", "backup"], ["apart"])
    controllers = {"vms": [{"name": "cvm-{}", "count": 3, "belongs_to_host": True, **VM}]}
    assert vms_of(files.load(old, HOSTS | controllers))["cvm-3"].pinned_to == "pve3"


def test_guesses_about_vms_stay_and_those_about_hardware_go(files: Files) -> None:
    unknown = {
        "rack": "rack-1",
        "array": "san",
        "capacity": "gold",
        "datastore": {"gold": ["db"]},
        "mhz": {"esx1": 2000},
        "initial_host": "db",
        "storage_fault": "prod",
        "containers": "ci-1",
        "memory_used": ["prod"],
    }
    marked = ESTATE | {"unknown": unknown}
    new = files.load(marked, DESIGN)
    assert [(each.kind, each.name) for each in new.unknowns] == [
        (UnknownKind.MEMORY_USED, "default"),
    ]
    assert [vm.spec.name for vm in new.vms if vm.spec.container] == ["ci-1"]
    assert not [note for note in new.notes if note.startswith("unknown")]
    on_san = files.load(marked, HOSTS | {"replaces": ["hosts", "clusters"]})
    kinds = {each.kind for each in on_san.unknowns}
    assert kinds >= {UnknownKind.ARRAY, UnknownKind.CAPACITY, UnknownKind.DATASTORE}


def test_members_of_a_changed_group_keep_their_own_values(files: Files) -> None:
    load_ = {"kind": "sine", "mean": 30, "amplitude": 10, "period": "1h", "phase": "spread"}
    old = ONE | {
        "flavours": {"s": {"vcpus": 1, "memory": "2GiB"}, "l": {"vcpus": 4, "memory": "8GiB"}},
        "vms": [
            {"name": "a{}", "count": 4, "flavours": ["s", "l"], "workload": load_},
            {"name": "b{}", "count": 2, "flavour": "s"},
        ],
    }
    mine = {"vms": [{"match": "a2", "boot": "1m"}, {"match": "b1", "memory": "3GiB"}]}
    assert vms_of(files.load(old, mine, HOSTS)) == vms_of(files.load(old, mine))
    larger = HOSTS | {"flavours": {"s": {"vcpus": 2}}, "vms": [{"match": "a{}", "boot": "2m"}]}
    vms = vms_of(files.load(old, mine, larger))
    assert (vms["b2"].vcpus, vms["b2"].vcpu_mhz, vms["a4"].boot_s) == (2, 2000, 120)


def test_recorded_loads_are_found_beside_the_base(files: Files) -> None:
    (files.folder / "loads").mkdir()
    for percent in (10, 20, 30):
        (files.folder / "loads" / f"{percent}").write_text(f"{percent}\n")
    old = ONE | {"vms": [{"name": "v{}", "workload": {"kind": "traces", "folder": "loads"}, **VM}]}
    for chain in ([old], [old, {"vms": [{"match": "v2", "boot": "1m"}]}]):
        elsewhere = Files(files.folder / "designs")
        elsewhere.folder.mkdir(exist_ok=True)
        new = elsewhere.load({"base": files.write(*chain), **HOSTS})
        assert [vm.spec.workload.percents for vm in new.vms] == [b"\x0a", b"\x14", b"\x1e"]


def test_a_design_is_a_base_like_any_other(files: Files) -> None:
    second = {"replaces": "storage", "storage": ZFS}
    more = {"hosts": [{"match": "pve{}", "count": 4}], "vms": [{"match": "db", "boot": "3m"}]}
    new = files.load(ESTATE, DESIGN, second, more)
    assert (len(new.hosts), vms_of(new)["db"].boot_s, vms_of(new)["ci-1"].ha) == (4, 180, False)
    assert {"hosts", "storage.pools"} <= files.dropped(ESTATE, DESIGN, second, more).keys()


@pytest.mark.parametrize(("storage", "kinds"), [(CEPH, []), (san(lun=0), ["array_crash"])])
def test_faults_of_parts_that_are_gone_are_dropped(files: Files, storage, kinds) -> None:
    fault = {"after": "1h", "lasts": "1m"}
    old = ESTATE | {"failure_rates": {"host_crash": fault, "array_crash": fault}}
    lost = files.dropped(old, DESIGN | {"storage": storage}).get("failure_rates", [])
    assert [*lost, *kinds] == ["array_crash"]


@pytest.mark.parametrize(("nics", "switches"), [("ab", ["x", "y"]), ("a", ["x"])])
def test_switches_stay_as_long_as_their_uplinks(files: Files, nics: str, switches) -> None:
    networks = {
        "switches": [{"name": "x", "uplinks": "a"}, {"name": "y", "uplinks": "b"}],
        "port_groups": [{"name": "dmz", "switch": "y", "vlan": 7}],
    }
    old = {
        "hosts": [{"name": "esx", "nics": [{"name": "a"}, {"name": "b"}], **OLD}],
        "networks": networks,
        "vms": [{"name": "vm", "nics": [{"port_group": "dmz"}], **VM}],
    }
    hosts = [NEW[0] | {"nics": [{"name": name} for name in nics]}]
    new = files.load(old, HOSTS | {"hosts": hosts})
    assert (list(new.network.switches), new.vms[0].spec.vnics[0].port_group) == (switches, "dmz")


@pytest.mark.parametrize("scenario", ["everything", "hyperconverged", "two-sites", "tour"])
@pytest.mark.parametrize("storage", ["pools", "local"])
def test_packaged_scenarios_move_to_other_hardware(files: Files, scenario: str, storage) -> None:
    large = {"pools": [CEPH["pools"][0] | {"disks": "90TiB"}], **ZFS}
    design = {"base": scenario, "replaces": ALL, "hosts": NEW, "storage": {storage: large[storage]}}
    assert [each.name for each in files.load(design).services] == [
        each.name for each in load(scenario).services
    ]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ({"ratio": 4}, {"counts": "used"}, (False, False)),
        ({"ratio": 4, "counts": "used"}, {"ratio": 2}, (False, True)),
        ({"ratio": 4, "counts": "used"}, {"counts": "used"}, (True, False)),
    ],
)
def test_merged_clusters_get_the_strictest_of_each_setting(files: Files, first, second, expected):
    prod, test = ESTATE["clusters"]
    clusters = [prod | {"memory_overcommit": first}, test | {"memory_overcommit": second}]
    design = files.load(ESTATE | {"clusters": clusters}, DESIGN)
    is_overcommitted = design.hosts[0].memory_ratio > 1
    assert (design.clusters[0].counts_used_memory, is_overcommitted) == expected


def test_a_cluster_that_is_split_off_gets_the_memory_rule(files: Files) -> None:
    [hosts] = NEW
    split = {
        "clusters": [{"name": "main", "takes": ["prod", "test"]}, {"name": "sql"}],
        "hosts": [hosts | {"cluster": "main"}, hosts | {"name": "sql{}", "cluster": "sql"}],
        "vms": [{"match": "db", "cluster": "sql"}],
    }
    assert all(each.counts_used_memory for each in files.load(ESTATE, DESIGN | split).clusters)


@pytest.mark.parametrize("has_ha", [True, False])
def test_a_file_above_the_design_turns_ha_on(files: Files, has_ha) -> None:
    above = {"clusters": [{"match": "default", "ha": has_ha}]}
    assert vms_of(files.load(ESTATE, DESIGN, above))["ci-1"].ha is has_ha


def test_a_service_outlives_one_that_went_with_the_old_hosts(files: Files) -> None:
    controller = {"name": "cvm", "cluster": "prod", "belongs_to_host": True, **VM}
    estate = ESTATE | {
        "vms": [*ESTATE["vms"], controller | {"initial_host": "esx1"}],
        "services": [
            {"name": "storage", "needs": [{"all": "cvm"}]},
            {"name": "shop", "needs": [{"all": "db"}, {"service": "storage"}]},
        ],
    }
    assert [each.name for each in files.load(estate, DESIGN).services] == ["shop"]
    assert files.dropped(estate, DESIGN)["services"] == ["storage"]
