"""All answers of studies agree on whether a host may fail."""

from __future__ import annotations

import json

import pytest

from tests.support.placement.designs import SWAPPING, design, replicated, written

KIND = "cores: 16, mhz: 2600, memory: 128GiB"
APART = {"name": "apart", "kind": "keep-apart", "vms": "v*"}


def pooled(used):
    pool = {"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1000GiB", "used": used}
    return {
        "hosts": [{"name": "h{}", "count": 4, "cores": 16, "memory": "128GiB"}],
        "storage": {"pools": [pool]},
        "vms": [{"name": "v", "vcpus": 1, "memory": "8GiB", "volumes": [{"size": "1TiB"}]}],
    }


def two_hosts(memory="1GiB", percent=10):
    load = {"kind": "constant", "percent": percent}
    vm = {"vcpus": 2, "mhz": 1000, "memory": memory, "workload": load}
    host = {"cores": 2, "mhz": 1000, "memory": "8GiB", "dom0": "none"}
    return {
        "hosts": [{"name": "h{}", "count": 2, **host}],
        "vms": [{"name": "v{}", "count": 2, **vm}],
    }


def without_vms(keys):
    """Return the hardware of a file, with empty datastores."""
    hardware = {key: value for key, value in keys.items() if key not in ("vms", "clients")}
    if "clusters" in keys:  # their rules name VMs, and move with these
        hardware["clusters"] = [{**cluster, "rules": []} for cluster in keys["clusters"]]
    if "storage" in keys:
        [(kind, [entry])] = keys["storage"].items()
        hardware["storage"] = {kind: [{**entry, "used": 0}]}
    return hardware


def by_overview(fusion, file):
    [cluster] = fusion("study", file, "--for", "1h", "--json").document["overview"]["clusters"]
    return cluster


def passes_losses(fusion, file):
    return fusion("study", file, "--lose", "host:any", "--must-fit").code == 0


@pytest.mark.parametrize(
    ("keys", "lack"),
    [
        (replicated("1501GiB"), None),
        (replicated("1000GiB"), "copy"),
        (replicated(vm={"ha": False}), "ha_for_copy"),
        (replicated("1520GiB", clusters=SWAPPING), None),
        (replicated("1510GiB", clusters=SWAPPING), "copy"),  # for want of a second swap file
        (pooled("899GiB"), None),
        (pooled("901GiB"), "pool"),
        (two_hosts() | {"clusters": [{"name": "c", "rules": [APART]}]}, "rule"),
        (two_hosts("4GiB"), None),
        (two_hosts("5GiB"), "host"),
        (two_hosts("5GiB") | {"platform": "vsphere"}, None),  # 4 GiB are in use
        (two_hosts("6GiB") | {"platform": "vsphere"}, "memory"),
        (two_hosts(percent=50), None),
        (two_hosts(percent=60), "cpu"),
        (two_hosts() | {"platform": "proxmox"}, "quorum"),
    ],
)
def test_all_answers_agree(fusion, tmp_path, keys, lack):
    file, new = written(tmp_path, keys), written(tmp_path, without_vms(keys), "new.yaml")
    cluster = by_overview(fusion, file)
    [moved] = fusion("study", file, "--into", new, "--json").document["clusters"]
    [fewest] = fusion("study", file, "--question", "fewest-hosts", "--json").document[
        "fewest_hosts"
    ]
    assert [(it["obstacle"] or {}).get("lack") for it in (cluster, moved)] == [lack, lack]
    assert cluster["survives"] == moved["survives"] == (lack is None)
    assert passes_losses(fusion, file) == (lack is None)
    assert (fewest["if_any_host_may_fail"] is not None) == (lack is None)


@pytest.mark.parametrize(
    "seed", [1, 39, *(pytest.param(it, marks=pytest.mark.nightly) for it in range(40, 240))]
)
def test_a_move_agrees_with_the_study_of_its_result(fusion, tmp_path, seed):
    keys = design(seed)
    file, new = written(tmp_path, keys), written(tmp_path, without_vms(keys), "new.yaml")
    done = fusion("study", file, "--into", new, "--json", "--report", str(tmp_path / "out"))
    [moved], after = done.document["clusters"], str(tmp_path / "out" / "after.yaml")
    assert moved["survives"] == by_overview(fusion, after)["survives"]
    assert moved["survives"] == passes_losses(fusion, after)


@pytest.mark.parametrize(
    ("keys", "hosts", "why"),
    [
        (replicated("1501GiB"), (1, 2), None),
        (replicated("1500GiB"), (1, None), "needs 1.5 TiB on each host"),
        (replicated("1000GiB"), (2, None), "need 2 hosts"),
        (replicated(vm={"ha": False}), (1, None), "only HA uses copies"),
    ],
)
def test_hosts_to_buy_need_room_for_copies(fusion, tmp_path, keys, hosts, why):
    done = fusion("study", written(tmp_path, keys), "--buy", KIND, "--json")
    [found] = done.document["fewest_hosts"]
    assert (found["enough"], found["if_any_host_may_fail"]) == hosts
    assert why in found["disks"][0] if why else "disks" not in found


@pytest.mark.parametrize(("capacity", "more"), [("1999GiB", 0), ("2001GiB", 1), ("3TiB", 3)])
def test_a_further_vm_needs_room_on_every_host(fusion, tmp_path, capacity, more):
    file = written(tmp_path, replicated(capacity))
    [room] = fusion("study", file, "--question", "headroom", "--json").document["headroom"]
    assert (room["more"], room["if_any_host_may_fail"]) == (more, more)


def test_the_overview_shows_the_space_of_copies(fusion, tmp_path):
    out = fusion("study", written(tmp_path, replicated("2000GiB")), "--for", "1h").out
    rows = [line.split() for line in out.splitlines() if line.startswith(("DATASTORE", "zfs.h1"))]
    assert rows[0][-2:] == ["COPIES", "USED"]
    assert rows[1][-4:] == ["50", "%", "75", "%"]


@pytest.mark.parametrize("has_witness", [False, True])
def test_a_room_that_must_not_fail_is_named(fusion, tmp_path, has_witness):
    size = {"count": 2, "cores": 16, "memory": "128GiB"}
    keys = two_hosts() | {
        "platform": "proxmox",
        "clusters": [{"name": "c", "quorum": {"arbiter": has_witness}}],
        "hosts": [{"name": f"{room}{{}}", "rack": room, **size} for room in "ab"],
    }
    file, new = written(tmp_path, keys), written(tmp_path, without_vms(keys), "new.yaml")
    for options in (("--for", "1h"), ("--into", new)):
        text = " ".join(fusion("study", file, *options).out.split())
        is_named = "racks a, b are critical: without a, the cluster loses quorum" in text
        assert is_named != has_witness, text


@pytest.mark.parametrize(("domain", "is_fatal"), [("host", True), ("rack", False)])
def test_a_rack_fails_with_the_hosts_of_all_clusters(fusion, tmp_path, domain, is_fatal):
    host = {"cores": 16, "memory": "256GiB"}
    pool = {"name": "ceph", "like": "ceph", "hosts": "*", "disks": "10TB", "domain": domain}
    keys = {
        "clusters": [{"name": it} for it in "ab"],
        "hosts": [
            {"name": f"{it}{rack}", "cluster": it, "rack": f"r{rack}", **host}
            for it in "ab"
            for rack in (1, 2, 3)
        ],
        "storage": {"pools": [pool]},
        "vms": [{"name": f"{it}-vm", "cluster": it, "vcpus": 1, "memory": "8GiB"} for it in "ab"],
    }
    file = tmp_path / "racks.yaml"
    file.write_text(json.dumps(keys), encoding="utf-8")
    assert ("critical" in fusion("study", str(file), "--for", "1h").out) is is_fatal
    assert fusion("study", str(file), "--lose", "rack:any", "--must-fit").code == int(is_fatal)
