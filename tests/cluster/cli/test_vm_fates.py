"""Summary, report and JUnit of an experiment say what became of the VMs, in the same words."""

import json
from html import unescape
from xml.etree import ElementTree

from tests.support.experiments.lab_experiments import DB, fault, write_experiment

CRASH = fault("host_crash", 2)
WITH_WIKIS = {"vms": [DB, DB | {"name": "wiki-{}", "count": 3, "ha": False}]}
STILL_DOWN = "3 VMs are still down: wiki-1, wiki-2, wiki-3 (no HA)"


def test_summary_report_and_junit_of_a_pass_have_the_vms_that_stay_down(fusion, tmp_path):
    file = write_experiment(tmp_path, WITH_WIKIS, [CRASH], 30, expectations=["rto_s <= 1m"])
    junit = tmp_path / "junit.xml"
    result = fusion("chaos", "run", file, "--report", str(tmp_path), "--junit", str(junit))
    summary = " ".join(result.out.split())
    assert result.code == 0
    assert "(expected ≤ 1m); this value excludes 3 VMs that are still down." in summary
    page = unescape((tmp_path / "report.html").read_text("utf-8")).partition("</header>")[0]
    for text in (summary, page, junit.read_text("utf-8")):
        assert f"{STILL_DOWN}; 1 VM recovered within 1" in text
    fates = json.loads((tmp_path / "report.json").read_text("utf-8"))["vms"]
    assert [fate["kind"] for fate in fates] == ["still-down"] * 3 + ["restarted"]


def test_an_experiment_without_conditions_is_observed(fusion, tmp_path):
    file = write_experiment(tmp_path, WITH_WIKIS, [CRASH], 30)
    junit = tmp_path / "junit.xml"
    result = fusion("chaos", "run", file, "--junit", str(junit), "--json")
    document = json.loads(result.out)
    assert (result.code, document["verdict"]) == (0, "observed")
    assert document["why"].startswith(STILL_DOWN)
    [case] = ElementTree.parse(junit).iter("testcase")
    assert (case[0].tag, case[0].get("type")) == ("skipped", "observed")


def test_many_files_and_many_seeds_show_the_vms_that_stay_down(fusion, tmp_path):
    write_experiment(tmp_path, WITH_WIKIS, [CRASH], 20, expectations=["violations == 0"])
    result = fusion("chaos", "run", str(tmp_path), "--seeds", "1..2", "--jobs", "1")
    answer, _, summary = " ".join(result.out.split()).partition("Summary")
    assert result.code == 0
    assert STILL_DOWN in answer
    assert STILL_DOWN in summary
    assert "still down: in 2 of 2 seeds: wiki-1, wiki-2, wiki-3 (no HA)" in answer


def observed(fusion, folder, keys, faults, orders):
    file = write_experiment(folder, keys, faults, 25, orders=orders)
    document = json.loads(fusion("chaos", "run", file, "--json").out)
    assert document["verdict"] == "observed"
    return document["why"]


def test_an_observation_names_stopped_vms_and_the_services_that_need_them(fusion, tmp_path):
    services = {"services": [{"name": "erp", "needs": [{"all": "db"}]}]}
    why = observed(fusion, tmp_path, services, [], [{"at": 2, "do": "vm stop db"}])
    assert why == "1 VM is intentionally off: db; 1 service is still down: erp."


def test_a_vrm_that_dies_after_an_order_leaves_an_observation(fusion, tmp_path):
    orders = [{"at": 2, "do": "vm migrate db"}]
    why = observed(fusion, tmp_path, {}, [fault("vrm_crash", 20, "vrm")], orders)
    assert why.startswith("No VM went down; 1 VM paused for up to")


def test_a_vm_is_down_after_a_start_that_fails(fusion, tmp_path):
    orders = [{"at": 2, "do": "vm stop db"}, {"at": 15, "start": "db", "may_fail": True}]
    faults = [fault("array_crash", 12, "san-1")]
    limit = ["downtime_s <= 5s"]
    file = write_experiment(tmp_path, {}, faults, 60, orders=orders, expectations=limit)
    document = json.loads(fusion("chaos", "run", file, "--json").out)
    [fate] = document["vms"]
    assert (document["verdict"], fate["reason"]) == ("fail", "not restarted after an operation")
    assert round(fate["downtime_s"]) == 45
