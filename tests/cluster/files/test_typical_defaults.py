"""Typical values fill in what a file leaves out, and never hide what it states."""

import math
from dataclasses import replace

import pytest

from cluster.files.datacenter.loader import NO_FILE, check_file, load
from cluster.files.datacenter.platform_change import on_platform
from cluster.files.datacenter.states.description import describe
from cluster.files.datacenter_json import from_json, to_json
from cluster.studies.purchase import parse_kind, with_usual_boot
from fusion.settings.platforms import NO_PLATFORM, PLATFORMS

pytestmark = pytest.mark.real_defaults

HOST = {"name": "h{}", "count": 3, "cores": 16, "memory": "256GiB"}
VM = {"name": "db-{}", "count": 2, "vcpus": 2, "memory": "10GiB"}
ALL = (*PLATFORMS, NO_PLATFORM)


def loaded(host=(), vm=(), **keys):
    tree = {"hosts": [HOST | dict(host)], "vms": [VM | dict(vm)], **keys}
    return load(NO_FILE, replaced=tree)


def test_a_file_without_a_platform_is_one_on_fusioncompute():
    assert loaded() == loaded(platform="fusioncompute")
    assert loaded().lease_s == 60


@pytest.mark.parametrize("platform", ALL)
def test_a_default_creates_no_array(platform):
    pool = {"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1TiB"}
    site = loaded(platform=platform, storage={"pools": [pool]})
    assert [(array.name, array.boot_s) for array in site.arrays] == [("tank", 0)]


@pytest.mark.parametrize(("more", "boot_s"), [("", 300), (", boot: 0s", 0)])
def test_a_bought_host_boots_like_one_in_the_file(more, boot_s):
    checked = check_file(NO_FILE, replaced={"hosts": [HOST]})
    kind = parse_kind(f"cores: 8, mhz: 2000, memory: 64GiB{more}")
    assert with_usual_boot(checked, kind).boot == boot_s


def nic(name="eth0", **keys):
    return {"name": name, "planes": ["migration"], **keys}


SLOW, FAST = nic(link="1Gbit/s"), nic("eth1", link="25Gbit/s")


@pytest.mark.parametrize(
    ("host", "keys", "expected_bps"),
    [
        ({}, {}, 10e9),
        ({"nics": [FAST]}, {}, 25e9),
        ({"nics": [{"name": "eth0", "link": "1Gbit/s"}, FAST]}, {}, 25e9),
        ({"nics": [SLOW, FAST]}, {}, 1e9),
        ({"nics": [SLOW, FAST]}, {"networks": {}}, 25e9),  # the switch limits it to the NIC in use
        ({"nics": [FAST], "migration_network": "2Gbit/s"}, {}, 2e9),
        ({"nics": [SLOW], "migration_network": "unlimited"}, {}, 1e9),
        ({"nics": [nic()], "migration_network": "40Gbit/s"}, {"networks": {}}, 40e9),
        ({"nics": [nic()], "migration_network": "unlimited"}, {}, math.inf),
        ({"migration_network": "unlimited"}, {}, math.inf),
    ],
)
def test_the_nic_of_the_migration_plane_sets_the_bandwidth(host, keys, expected_bps):
    assert loaded(host, **keys).hosts[0].migration_bps == expected_bps


@pytest.mark.parametrize(
    ("vm", "share"),
    [
        ({}, 0.8),
        ({"memory_used": "25%"}, 0.25),
        ({"memory_profile": "windows-desktop"}, 0.7),
        ({"memory_profile": "idle-linux"}, 0.085),
    ],
)
def test_vsphere_counts_the_stated_use_of_memory_before_the_typical_one(vm, share):
    spec = loaded(vm=vm, platform="vsphere").vms[0].spec
    assert spec.counted_bytes == pytest.approx(share * spec.memory_bytes)


def test_a_stated_ratio_is_one_of_configured_memory():
    clusters = [{"name": "c", "memory_overcommit": {"ratio": 1.5}}]
    assert not loaded(platform="vsphere", clusters=clusters).clusters[0].counts_used_memory


def test_a_stated_rate_has_no_stream_limit_above_it():
    rate = {"floor": "1Gbit/s", "step": "1Gbit/s", "ceiling": "40Gbit/s"}
    [cluster] = loaded(clusters=[{"name": "c", "migration": {"rate": rate}}]).clusters
    assert cluster.migration.stream_bps == 0


@pytest.mark.parametrize("vm", [{"disk_timeout": "never"}, {"program": {"run": ["sleep", "9"]}}])
def test_a_guest_on_vsphere_can_do_without_a_disk_timeout(vm):
    assert loaded(vm=vm, platform="vsphere").vms[0].spec.disk_timeout_s == 0


@pytest.mark.parametrize(
    ("group", "guest_cluster", "expected_s"),
    [
        ({"primary": "db-*"}, None, 30),
        ({"any": "db-*"}, None, 5),
        ({"at_least": 1, "of": "db-*"}, None, 5),
        ({"majority": "db-*"}, None, 2),
        ({"all": "db-*"}, None, 0),
        ({"any": "db-*", "takeover": "0s"}, None, 0),
        ({"primary": "db-*"}, {}, 31),
        ({"primary": "db-*"}, {"takeover": "3s"}, 4),
        ({"primary": "db-*", "takeover": "10s"}, {}, 10),
    ],
)
def test_the_takeover_of_a_group(group, guest_cluster, expected_s):
    clusters = [] if guest_cluster is None else [{"name": "gc", "vms": "db-*"} | guest_cluster]
    site = loaded(services=[{"name": "s", "needs": [group]}], guest_clusters=clusters)
    assert site.services[0].needs[0].takeover_s == expected_s


ARRAY = {"datastores": [{"name": "ds", "capacity": "1TiB"}]}

#: Files that leave out all keys, state the demo values, and state the typical ones.
ESTATES = {
    "left out": {
        "services": [{"name": "s", "needs": [{"primary": "db-*"}], "wants": [{"any": "db-*"}]}],
        "guest_clusters": [{"name": "gc", "vms": "db-*"}],
        "clusters": [{"name": "c", "drs": True}],
    },
    "profile": {"vm": {"memory_profile": "database"}},
    "demo": {
        "host": {"boot": 0, "nics": [FAST]},
        "vm": {"boot": 10, "shutdown": 5, "disk_timeout": "never", "memory_profile": "idle-linux"},
        "storage": {"arrays": [ARRAY | {"boot": 0}]},
        "services": [{"name": "s", "needs": [{"any": "db-*", "takeover": 0}]}],
        "guest_clusters": [{"name": "gc", "vms": "db-*", "takeover": 5}],
        "clusters": [{"name": "c", "migration": {"stream": "unlimited"}, "drs": {"interval": 600}}],
    },
    "typical": {
        "vm": {"boot": 60, "shutdown": 30, "disk_timeout": 180, "memory_used": "80%"},
        "storage": {"arrays": [ARRAY | {"boot": "5m"}]},
        "services": [{"name": "s", "needs": [{"any": "db-*", "takeover": 5}]}],
        "clusters": [{"name": "c", "migration": {"stream": "15Gbit/s"}}],
    },
}


@pytest.mark.parametrize("name", ESTATES)
@pytest.mark.parametrize("old", ALL)
def test_a_state_changes_its_platform_as_its_file_would(name, old):
    for new in ALL:
        changed = on_platform(loaded(platform=old, **ESTATES[name]), new)
        assert changed == loaded(platform=new, **ESTATES[name])


def unmarked(vm):
    return replace(vm, memory=replace(vm.memory, has_memory_used=False))


def values_of(site):
    groups = [group.takeover_s for service in site.services for group in service.groups]
    vms = [vm.spec for vm in site.vms]
    return site.hosts, vms, site.arrays, site.clusters, site.guest_clusters, groups, site.lease_s


@pytest.mark.parametrize("name", ESTATES)
@pytest.mark.parametrize("platform", ALL)
def test_the_file_that_describes_a_state_has_its_values(name, platform):
    site = loaded(platform=platform, **ESTATES[name])
    assert values_of(describe(site).expand()) == values_of(site)


@pytest.mark.parametrize("platform", ["vsphere", "fusioncompute"])
def test_a_state_of_an_earlier_version_keeps_its_quick_values(platform):
    quick = replace(loaded(platform=NO_PLATFORM, **ESTATES["left out"]), platform=platform)
    stored = to_json(quick)
    del stored["guest_defaults"], stored["arrays"][0]["boots_after_crash"]
    assert from_json(stored) == quick
    described = describe(from_json(stored)).expand()
    vms = [replace(vm, spec=unmarked(vm.spec)) for vm in described.vms]
    assert values_of(replace(described, vms=vms)) == values_of(quick)
