"""A survey finds weak spots that were put into a datacenter, and its files repeat them."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.files import Origin, write
from cluster.tools.survey.findings.confirmation import confirmed_weak_spots
from cluster.tools.survey.result import surveyed
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from tests.support.commands.cli_output import Fusion, run_command
from tests.support.commands.single_role import result_alone

#: Both databases are in rack r2, and the other hosts have no room for them.
FILE = """
datacenter: shop
hosts:
  - {name: "a{}", count: 2, rack: r1, cores: 8, mhz: 2600, memory: 32GiB}
  - {name: "b{}", count: 2, rack: r2, cores: 8, mhz: 2600, memory: 32GiB}
storage: {arrays: [{name: san-1, datastores: [{name: gold, capacity: 2TiB}]}]}
vms:
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s, initial_host: [a1, b1]}
  - {name: "db-{}", count: 2, vcpus: 1, mhz: 2000, memory: 20GiB, boot: 5s, initial_host: [b1, b2]}
  - {name: "batch-{}", count: 2, vcpus: 1, mhz: 2000, memory: 12GiB, initial_host: [a1, a2]}
services:
  - {name: web, needs: [{any: "web-*"}], objective: 99%}
  - {name: data, needs: [{all: "db-*"}], objective: 99.9999%}
"""


def test_a_rack_with_both_databases_is_a_weak_spot(tmp_path: Path) -> None:
    result_alone(find_and_repeat_the_weak_spot, tmp_path)


def find_and_repeat_the_weak_spot(tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(FILE, encoding="utf-8")
    with trials(datacenter_file.load(str(file)), str(file), 1) as run:
        survey = Survey(run)
        survey.classes = [group for group in survey.classes if group[0].deadly]
        survey.try_singles()
        result = surveyed(survey, confirmed_weak_spots(survey))
        document = result.result.to_json()
    found = {spot["failure"]: spot for spot in document["weak_spots"]}
    [data] = found["rack r2 loses power"]["services"]
    assert data["name"] == "data"
    assert data["until_repair"]
    assert data["why"].startswith("all VMs in db-* are in rack r2; no host has room for db-")
    assert {service["name"]: service["verdict"] for service in document["services"]} == {
        "web": "met",
        "data": "missed",
    }
    firsts = [spot[0] for spot in result.spots]
    write(tmp_path / "out", Origin(str(file), run.datacenter), document, firsts)
    number = found["rack r2 loses power"]["finding"]
    repeated = run_command(
        "chaos", "run", str(tmp_path / "out" / f"finding-{number}.yaml"), "--exact", "--json"
    )
    assert repeated.code == 1, repeated.err
    lost_s = {each["name"]: each["lost_s"] for each in repeated.document["run"]["services"]}
    steps = firsts[number - 1].harm.steps
    assert lost_s["data"] == pytest.approx(sum(step.lost_s for step in steps))


def test_the_time_ends_before_anything_was_tried(fusion: Fusion, tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(FILE, encoding="utf-8")
    done = fusion("chaos", "survey", str(file), "--within", "1ms", "--json", "--jobs", "1")
    assert done.code == 3, done.err
    assert [service["verdict"] for service in done.document["services"]] == ["unknown"] * 2


@pytest.mark.parametrize(
    ("services", "words"),
    [
        ("[{name: a, needs: [{any: nobody}]}]", "doesn't match any VM"),
        ("[{name: a, needs: [{service: b}]}, {name: b, needs: [{service: a}]}]", "is a circular"),
        ("[{name: a, needs: [{any: web-1}], objective: 120%}]", "objective"),
        ("[{name: a, needs: [{any: web-1, all: web-2}]}]", "can't be used together"),
        (
            "[{name: a, needs: [{at_least: 3, of: web-*}]}]",
            "3 VMs must respond, but the group has only 2",
        ),
        (
            "[{name: a, needs: [{any: web-1, over: sql}]}]",
            "traffic entry 'sql' not found in this file",
        ),
        ("[{name: a, needs: [{any: [web-1, nobody]}]}]", "'nobody' doesn't match any VM"),
        (
            "[{name: a, needs: [{any: 'web-*', over: calls}]}]\n"
            "traffic: [{name: calls, from: web-1, to: [web-2], port: 80}]",
            "calls doesn't send requests to web-1",
        ),
    ],
)
def test_services_that_make_no_sense_are_refused(
    fusion: Fusion, tmp_path: Path, services: str, words: str
) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(f"{FILE[: FILE.index('services:')]}services: {services}", encoding="utf-8")
    done = fusion("chaos", "survey", str(file))
    assert done.code == 2
    assert words in done.err


def test_a_file_without_a_running_vm_is_refused(fusion: Fusion, tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(FILE[: FILE.index("vms:")], encoding="utf-8")
    done = fusion("chaos", "survey", str(file))
    assert done.code == 2
    assert "no services and no running VMs" in done.err
