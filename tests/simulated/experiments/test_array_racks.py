"""Arrays lose power with their rack, and a pair takes its time to take over."""

import json

import pytest

from cluster.files.datacenter import load
from fusion.errors import InvalidInput
from tests.support.availability.cold_starts import (
    HOSTS,
    account_of,
    causes_in,
    estate,
    simulate,
    surveyed_harm,
    vm,
)

TWO_RACKS = [HOSTS | {"name": f"{rack}{{}}", "count": 2, "rack": rack} for rack in "ab"]
A_IS_DARK = {"kind": "host_crash", "at": 5, "lasts": 30, "targets": {"rack": "a"}}


def with_array(hosts=TWO_RACKS, host="b1", platform="vsphere", **keys):
    array = {"name": "nas", "datastores": [{"name": "ds", "capacity": "1TiB"}]} | keys
    app = vm("app", 2, host, disk_timeout="never")
    return estate(platform, app, hosts=hosts, storage={"arrays": [array]})


def written(folder, file):
    (folder / "dc.yaml").write_text(json.dumps(file))
    return str(folder / "dc.yaml")


@pytest.mark.parametrize(
    ("keys", "least_s", "most_s"),
    [
        ({}, 0, 0),
        ({"rack": "b"}, 0, 0),
        ({"rack": "a"}, 300, 335),
        ({"rack": "a", "standby": True}, 300, 350),
        ({"rack": ["a", "b"], "standby": True}, 14, 17),
        ({"rack": ["a", "b"], "standby": True, "takeover": "45s"}, 44, 48),
        ({"rack": ["a", "b"], "standby": True, "takeover": "0s"}, 2, 5),
    ],
)
def test_a_rack_takes_the_arrays_in_it(tmp_path, keys, least_s, most_s):
    fault = A_IS_DARK | ({"lasts": 60} if "takeover" in keys else {})
    evidence = simulate(tmp_path, with_array(**keys), [fault], 400)
    assert least_s <= evidence.verdict.findings[0].value <= most_s
    is_assumed = any("storage.arrays.rack" in each.text for each in evidence.caveats)
    assert is_assumed == (not keys)


def test_the_only_rack_takes_all_arrays(tmp_path):
    run = simulate(tmp_path, with_array(TWO_RACKS[:1], "a1", boot=90), [A_IS_DARK], 180).run
    assert "array-boot" in causes_in(account_of(run))


@pytest.mark.parametrize("targets", ["a*", {"rack": "a", "count": 2}])
def test_the_crash_of_its_hosts_leaves_an_array_up(tmp_path, targets):
    run = simulate(tmp_path, with_array(rack="a"), [A_IS_DARK | {"targets": targets}], 40).run
    assert [fault.kind for fault in run.faults] == ["host_crash"]


def test_a_written_crash_of_the_array_takes_the_place_of_the_implied_one(tmp_path):
    own = {"kind": "array_crash", "at": 5, "lasts": 30, "targets": "nas"}
    evidence = simulate(tmp_path, with_array(rack="a"), [A_IS_DARK, own], 60)
    assert [fault.kind for fault in evidence.run.faults] == ["host_crash", "array_crash"]
    assert evidence.verdict.judgement == "pass"


def test_another_fault_of_the_array_does_not(tmp_path):
    other = {"kind": "array_node_crash", "at": 5, "lasts": 30, "targets": {"rack": "b"}}
    run = simulate(tmp_path, with_array(rack=["a", "b"], standby=True), [A_IS_DARK, other], 60).run
    assert sorted(fault.targets for fault in run.faults) == [("a1", "a2"), ("nas-a",), ("nas-b",)]
    hang = {"kind": "array_hang", "at": 4, "lasts": 3, "targets": "nas"}
    evidence = simulate(tmp_path, with_array(rack="a"), [A_IS_DARK, hang], 60)
    assert evidence.verdict.judgement != "pass"


@pytest.mark.parametrize(
    ("hosts", "keys", "targets"),
    [
        (TWO_RACKS, {}, ("a1", "a2", "nas")),
        (TWO_RACKS, {"count": 2}, ("a1", "a2")),
        (TWO_RACKS[:1], {}, ("a1", "a2")),
    ],
)
def test_the_ends_of_a_cut_around_a_rack(tmp_path, hosts, keys, targets):
    cut = A_IS_DARK | {"kind": "partition", "lasts": 2, "targets": {"rack": "a"} | keys}
    (fault,) = simulate(tmp_path, with_array(hosts, "a1", rack="a"), [cut], 10).run.faults
    assert fault.targets == targets


def test_a_survey_finds_the_array_behind_a_rack(tmp_path):
    file = written(tmp_path, with_array(platform="none", rack="a"))
    assert surveyed_harm(file, "rack a loses power").stuck


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({"rack": "c"}, "no host is in rack 'c'"),
        ({"rack": ["a", "b"]}, "rack: needs a second node"),
        ({"takeover": "5s"}, "takeover: needs a second node"),
    ],
)
def test_impossible_keys_are_refused(tmp_path, keys, words):
    with pytest.raises(InvalidInput, match=words):
        load(written(tmp_path, with_array(**keys)))
