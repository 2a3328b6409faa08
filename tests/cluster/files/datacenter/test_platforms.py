"""Defaults of platforms in datacenter files, and the rules for their keys."""

import json

import pytest

from cluster.files.datacenter.loader import NO_FILE, load
from cluster.files.datacenter.resolved import resolved_text
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter_json import from_json, to_json
from cluster.rpc.clusters import cluster_from_message, cluster_to_message
from fusion.settings.platforms import PLATFORMS
from tests.support.availability.platform_estates import estate


def loaded(*arguments, **keys):
    return load(NO_FILE, replaced=estate(*arguments, **keys))


@pytest.mark.parametrize("platform", PLATFORMS)
def test_the_defaults_survive_records_and_messages(platform):
    datacenter = loaded(platform)
    (cluster,) = datacenter.clusters
    assert from_json(to_json(datacenter)) == datacenter
    assert cluster_from_message(cluster_to_message(cluster), cluster.admission) == cluster
    assert datacenter.vms[0].spec.on_guest_fault == datacenter.on_guest_fault == "leave"


@pytest.mark.parametrize("platform", ["none", "vsphere"])
def test_a_restart_ratio_alone_overcommits_nothing_else(platform):
    host = loaded(platform, cluster={"memory_overcommit": {"restart_ratio": 2}}).hosts[0]
    assert (host.memory_ratio, host.restart_ratio) == (1, 2)


def test_written_keys_win_also_if_they_switch_something_off():
    keys = {"cluster": {"quorum": False, "memory_overcommit": False}, "host": {"boot": "0s"}}
    for platform in PLATFORMS:
        datacenter = loaded(platform, vms={"vm-1": {"on_guest_fault": "restart"}}, **keys)
        (cluster,) = datacenter.clusters
        assert (cluster.quorum, cluster.restart_ratio, datacenter.hosts[0].boot_s) == (None, 0, 0)
        assert [vm.spec.on_guest_fault for vm in datacenter.vms] == ["restart", "leave", "leave"]


@pytest.mark.parametrize(
    ("keys", "times"),
    [
        ({}, (30, 3, 10)),
        ({"heartbeat": {"interval": "2s"}}, (30, 6, 5)),
        ({"heartbeat": {"interval": "10s"}}, (90, 30, 3)),
        ({"heartbeat": {"interval": "10s", "misses": 7}}, (90, 30, 7)),
        ({"storage": {"lease": "6s"}}, (6, 2, 10)),
        ({"storage": {"lease": "90s"}}, (90, 3, 10)),
        ({"storage": {"renewal": "1s"}}, (30, 1, 10)),
        ({"storage": {"renewal": "20s"}}, (60, 20, 10)),
    ],
)
def test_timers_of_the_platform_fit_the_written_ones(keys, times):
    datacenter = loaded("vsphere", **keys)
    assert (datacenter.lease_s, datacenter.renewal_s, datacenter.heartbeat_misses) == times


@pytest.mark.parametrize(
    ("keys", "mistake"),
    [
        ({"storage": {"lease": "60s"}}, "make the lease longer than quorum.watchdog"),
        ({"off": 3}, "needs 4 of its 6 hosts for quorum, but launches with only 3"),
        ({"vrm": {"vms": ["vm-1"], "standby": True}}, "remove standby"),
        ({"vrm": {"vms": ["vm-7"]}}, "VM 'vm-7' not found"),
        ({"vrm": {"vms": "vm-1"}, "vms": {"vm-1": {"start": False}}}, "none of these VMs starts"),
        ({"vrm": {"takeover": "1m"}}, "no effect without vrm.vms"),
        ({"cluster": {"memory_overcommit": {"ratio": 2, "restart_ratio": 1.9}}}, "below ratio 2"),
    ],
)
def test_keys_that_cannot_work_are_refused(keys, mistake):
    with pytest.raises(DatacenterFileError, match=mistake):
        loaded("proxmox", **keys)


@pytest.mark.parametrize(
    ("hosts", "keys", "warns"),
    [
        (1, {"storage": {"lease": "61s"}}, False),
        (2, {}, True),
        (2, {"cluster": {"quorum": {"arbiter": True}}}, False),
        (3, {}, False),
        (3, {"off": 2}, True),
        (5, {"cluster": {"power_management": {"least_hosts": 3}}}, False),
        (1, {"off": 1, "cluster": {"quorum": {"arbiter": True}}}, True),
    ],
)
def test_a_quorum_that_ends_with_one_host_is_named(hosts, keys, warns):
    assert any("quorum" in note for note in loaded("proxmox", hosts, **keys).notes) == warns


@pytest.mark.parametrize(
    ("written", "replaced", "platform"),
    [
        ({}, {}, "proxmox"),
        ({"platform": "vsphere"}, {}, "vsphere"),
        ({"platform": "vsphere"}, {"platform": "none"}, "none"),
    ],
)
def test_a_second_site_has_the_platform_unless_it_names_one(tmp_path, written, replaced, platform):
    first = estate("proxmox", second_site={"file": "second.yaml"})
    (tmp_path / "first.yaml").write_text(json.dumps(first), "utf-8")
    (tmp_path / "second.yaml").write_text(json.dumps({"hosts": first["hosts"], **written}), "utf-8")
    site = load(str(tmp_path / "first.yaml"), replaced=replaced).second_site
    assert site.datacenter.platform == platform


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"hosts": 2, "vrm": {"standby": True}, "heartbeat": {"interval": "10s"}},
        {"host": {"boot": "2m"}, "vms": {"vm-1": {"on_guest_fault": "leave"}}},
        {"storage": {"lease": "125s"}, "heartbeat": {"misses": 3}, "vrm": {"needed_for_ha": True}},
        {"storage": {"renewal": "25s"}, "cluster": {"quorum": {"arbiter": True}}},
        {"cluster": {"quorum": False, "memory_overcommit": False, "isolation_delay": None}},
        {"cluster": {"memory_overcommit": {"counts": "used"}}},
        {"cluster": {"memory_overcommit": True, "limits": {"memory": 50}, "restarts_per_host": 8}},
        {"cluster": {"memory_overcommit": {"restart_ratio": 3}, "storage_fault_delay": "0s"}},
        {"cluster": {"migration": {"compression": "zstd", "overhead": "0s"}}},
        {"cluster": {"migration": {"compression": "none", "overhead": "9s"}}},
        {"cluster": {"migration": {"stream": "3Gbit/s"}}},
        {"cluster": {"admission": {"policy": "slots"}}},
        {"cluster": {"admission": {"policy": "slots"}, "admission_counts": "memory"}},
        {"cluster": {"admission_counts": "reservations"}},
    ],
)
def test_an_export_changes_its_platform_like_its_file(tmp_path, keys):
    files = {platform: loaded(platform, **keys) for platform in ("none", *PLATFORMS)}
    for exported in files.values():
        (export := tmp_path / "now.json").write_text(resolved_text(exported))
        for platform, expected in files.items():
            assert load(str(export), replaced={"platform": platform}) == expected


@pytest.mark.parametrize("platform", ["none", *PLATFORMS])
def test_only_vsphere_admits_by_reservations_unless_the_file_decides(platform):
    def counts(**keys):
        return loaded(platform, cluster=keys).clusters[0].admission.counts

    assert counts() == ("reservations" if platform == "vsphere" else "memory")
    assert counts(admission_counts="memory") == "memory"
    assert counts(admission_counts="reservations") == "reservations"


@pytest.mark.parametrize("replaced", [{}, {"platform": "vsphere"}])
def test_an_export_without_the_rule_of_admission_counts_memory(tmp_path, replaced):
    tree = json.loads(resolved_text(loaded("vsphere", cluster={"admission": {"policy": "slots"}})))
    del tree["resolved"]["clusters"][0]["admission"]["counts_reservations"]
    (export := tmp_path / "old.json").write_text(json.dumps(tree))
    assert load(str(export), replaced=replaced).clusters[0].admission.counts == "memory"


@pytest.mark.parametrize(
    ("keys", "words"),
    [({"off": 3}, "launches with only 3"), ({"storage": {"lease": "60s"}}, "watchdog")],
)
def test_an_export_gets_no_quorum_that_could_not_work(tmp_path, keys, words):
    (export := tmp_path / "now.json").write_text(resolved_text(loaded("none", **keys)))
    with pytest.raises(DatacenterFileError, match=words):
        load(str(export), replaced={"platform": "proxmox"})


@pytest.mark.parametrize(
    ("cluster", "named"),
    [
        ({}, []),
        ({"isolation_delay": "5s", "storage_fault": "restart"}, ["isolation_delay"]),
        ({"storage_fault_delay": "5s", "isolation_response": "stop"}, ["storage_fault_delay"]),
        ({"isolation_delay": "5s", "isolation_response": "stop"}, []),
        ({"storage_fault_delay": "5s", "storage_fault": "restart"}, []),
    ],
)
def test_a_written_delay_without_its_response_is_named(cluster, named):
    notes = loaded("vsphere", cluster=cluster).notes
    assert [note.partition(":")[0] for note in notes] == [f"clusters[0].{key}" for key in named]


def test_onboot_is_autostart():
    with pytest.raises(DatacenterFileError, match="did you mean autostart"):
        loaded("proxmox", vms={"vm-1": {"onboot": True}})


def test_a_quorum_that_was_written_for_another_platform_is_named(tmp_path):
    file = tmp_path / "lab.yaml"
    file.write_text(json.dumps(estate("proxmox", 2, cluster={"quorum": {"arbiter": True}})))
    with pytest.raises(
        DatacenterFileError, match=r"quorum: platform vsphere doesn't use a quorum.*remove this"
    ):
        load(str(file), replaced={"platform": "vsphere"})


@pytest.mark.parametrize(
    ("platform", "written", "expected"),
    [
        ("fusioncompute", {}, ("zstd", 5)),
        ("vsphere", {}, ("none", 5)),
        ("proxmox", {"per_host": 2}, ("none", 9)),
        ("proxmox", {"compression": "zstd"}, ("zstd", 9)),
        ("proxmox", {"overhead": "0s"}, ("none", 0)),
    ],
)
def test_migrations_have_the_defaults_of_the_platform(platform, written, expected):
    migration = loaded(platform, cluster={"migration": written}).clusters[0].migration
    assert (migration.compression, migration.overhead_s) == expected
