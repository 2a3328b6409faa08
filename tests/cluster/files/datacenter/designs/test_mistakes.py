"""Designs that are refused, with the place and the remedy."""

from __future__ import annotations

import pytest

from tests.cluster.files.datacenter.designs.estates import (
    CEPH,
    DESIGN,
    ESTATE,
    NEW,
    Files,
    san,
    vms_of,
)

TWO = [NEW[0] | {"cluster": "prod"}, NEW[0] | {"name": "lab{}", "cluster": "lab"}]


def clusters(*takes: object) -> dict:
    return DESIGN | {
        "hosts": TWO,
        "clusters": [{"name": "prod"}, {"name": "lab", "takes": [*takes]}],
    }


def test_equal_names_match_and_takes_names_the_rest(files: Files) -> None:
    vms = vms_of(files.load(ESTATE, clusters("test")))
    assert (vms["db"].cluster, vms["ci-1"].cluster) == ("prod", "lab")


@pytest.mark.parametrize(
    ("design", "words"),
    [
        (clusters(), "old cluster test should go; add takes: [test] to prod"),
        (
            clusters("tset"),
            "clusters[1].takes: cluster 'tset' not found among those that this file replaces; did",
        ),
        (clusters("test", "test"), "clusters[1].takes: test is already taken by lab"),
        (clusters(5), "clusters[1].takes[0]: "),
        (clusters("test") | {"hosts": TWO[:1]}, "set cluster: lab on some hosts"),
        (DESIGN | {"storage": san(a=0, b=0)}, "add takes: [gold, silver] to a"),
        (DESIGN | {"replaces": ["hosts", "storage"]}, "set replaces: [hosts, storage, clusters]"),
        (DESIGN | {"replaces": ["host"]}, "replaces[0]: "),
        (DESIGN | {"replaces": []}, "replaces: "),
        ({"replaces": "hosts"}, "hosts: missing"),
        (DESIGN | {"hosts": 3, "clusters": 4, "storage": 5, "platform": 6}, "platform: "),
        ({"clusters": [{"match": "prod", "takes": "test"}]}, "a file with replaces: [clusters]"),
        (
            {"storage": {"pools": [CEPH["pools"][0] | {"hosts": "all", "takes": "gold"}]}},
            "storage.pools[0].takes: only a new entry in a file with replaces: [storage]",
        ),
    ],
)
def test_a_mistake_names_the_design_and_its_remedy(files: Files, design, words: str) -> None:
    refusal = files.refusal(ESTATE, design)
    assert words in refusal
    assert "file1.yaml" in refusal or words == "hosts: missing"


def test_replaces_needs_a_base(files: Files) -> None:
    assert "replaces: this key needs a base" in files.refusal(DESIGN)
    assert "file0.yaml" in files.refusal(DESIGN, {"seed": 2})


def test_a_vm_that_fits_no_new_host_is_named_where_it_was_written(files: Files) -> None:
    mine = {"vms": [{"match": "db", "memory": "100GiB"}]}
    refusal = files.refusal(ESTATE, mine, DESIGN | {"hosts": [NEW[0] | {"memory": "64GiB"}]})
    assert "file1.yaml, line 6: vms[0].memory: " in refusal
    assert "file2.yaml, applied to " in refusal


def test_a_mistake_of_the_base_is_named_there(files: Files) -> None:
    refusal = files.refusal(ESTATE | {"seed": "x"}, DESIGN)
    assert "file0.yaml, line " in refusal
