"""A weak spot is marked if only an assumed rack or array shows it."""

import json

import pytest

from tests.cluster.tools.survey.few_failures import only_failures
from tests.cluster.tools.survey.short_surveys import deaths
from tests.cluster.tools.survey.test_quick import VM, survey, written

HOST = {"cores": 8, "memory": "32GiB"}


def marks(entries):
    return {each["failure"]: each["assumed"] for each in entries}


def test_the_default_rack_and_array_are_marked_everywhere(fusion, tmp_path):
    hosts = [HOST | {"name": f"h{n}"} for n in (1, 2, 3)]
    out, junit = tmp_path / "out", tmp_path / "junit.xml"
    file = written(tmp_path, hosts=hosts)
    terminal = survey(fusion, file, "--report", str(out), "--junit", str(junit)).out
    document = json.loads((out / "survey.json").read_text("utf-8"))
    expected = {"array san-1 dies": ["array"], "rack rack-1 loses power": ["rack"]}
    assert marks(document["weak_spots"]) == expected | {"host h3 dies": []}
    assert marks(document["singles"]) == expected | {"host h3 dies": [], "host h1 dies": []}
    assert "  1  array san-1 dies (assumed array)" in terminal.splitlines()
    assert "Worst failure for VMs: array san-1 dies (assumed array)." in junit.read_text("utf-8")
    page = (out / "survey.html").read_text("utf-8")
    assert page.count("loses power<small>assumed rack</small>") == 2  # table and weak spot


@pytest.mark.parametrize(
    ("first_rack", "vms_in_b", "example"),
    [
        ({"rack": "rack-1"}, 2, "rack-1"),
        ({}, 2, "b"),
        ({}, 3, "rack-1"),  # its trial stands for the equal rack b
    ],
)
def test_what_a_known_part_shows_too_is_not_marked(tmp_path, first_rack, vms_in_b, example):
    hosts = [HOST | {"name": name} | first_rack for name in ("h1", "h2")]
    hosts += [HOST | {"name": name, "rack": "b"} for name in ("h3", "h4")]
    places = ["h1", "h1", "h2", "h3", "h4", "h3"][: 3 + vms_in_b]
    vms = [VM | {"name": f"vm-{n}", "initial_host": host} for n, host in enumerate(places)]
    # Each rack has half of the votes, so the cluster loses its quorum with either.
    design = {"hosts": hosts, "vms": vms, "platform": "proxmox"}
    [spot] = deaths(tmp_path, design, roles=("rack",), pairs=False).weak_spots
    assert (spot.failure, spot.assumed) == (f"rack {example} loses power", ())


@only_failures("array|datastore|storage")
def test_a_full_datastore_does_not_stand_for_its_assumed_array(fusion, tmp_path):
    file = written(tmp_path, hosts=[HOST | {"name": "h1"}], vms=[VM | {"name": "db"}])
    spots = marks(fusion("chaos", "survey", file, "--jobs", "1", "--json").document["weak_spots"])
    assert spots["array san-1 dies"] == ["array"]
