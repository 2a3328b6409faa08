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
    assert "(expected ≤ 1m); it leaves out 3 VMs that are still down." in summary
    page = unescape((tmp_path / "report.html").read_text("utf-8")).partition("</header>")[0]
    for text in (summary, page, junit.read_text("utf-8")):
        assert f"{STILL_DOWN}; 1 VM returned within 1" in text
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
