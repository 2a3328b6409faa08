"""A quick survey tries the deaths of hardware, and says what becomes of all VMs."""

import json
from html import unescape
from xml.etree import ElementTree

import pytest

from tests.cluster.tools.survey.few_failures import only_failures

HOSTS = [{"name": f"h{n}", "rack": f"r{n}", "cores": 8, "memory": "32GiB"} for n in (1, 2, 3)]
VM = {"vcpus": 1, "memory": "2GiB", "boot": "4s"}
VMS = [
    VM | {"name": "db", "initial_host": "h1"},
    VM | {"name": "web", "initial_host": "h2"},
    VM | {"name": "wiki", "initial_host": "h3", "ha": False},
]


def written(folder, **keys):
    file = folder / "lab.yaml"
    file.write_text(json.dumps({"hosts": HOSTS, "vms": VMS} | keys), "utf-8")
    return str(file)


def survey(fusion, file, *options):
    return fusion("chaos", "survey", file, "--quick", "--jobs", "1", *options)


def test_it_counts_the_failures_that_leave_vms_down_and_names_the_worst(fusion, tmp_path):
    out, junit = tmp_path / "out", tmp_path / "junit.xml"
    result = survey(fusion, written(tmp_path), "--report", str(out), "--junit", str(junit))
    assert result.code == 0
    page = unescape((out / "survey.html").read_text("utf-8")).partition("</style>")[2]
    terminal = " ".join(result.out.split())
    verdict = next(ElementTree.parse(junit).iter("testcase"))[0]
    assert verdict.tag == "skipped"
    for text in (terminal, page.partition("</header>")[0], verdict.get("message")):
        assert "3 of 7 failures leave VMs down" in text
        assert "3 VMs are still down: db, web, wiki (storage san-1 not responding, until" in text
    assert (
        "host h3 dies: 1 VM is still down: wiki (no HA, until an operator intervenes)" in terminal
    )
    assert "host h1 dies (1 more like it): 1 VM recovered within 1" in terminal
    assert not any(words in terminal + page for words in ("objective ", "a year"))
    document = json.loads((out / "survey.json").read_text("utf-8"))
    assert (document["pairs_tried"], document["services"], document["rates"]) == (0, [], [])


def test_vms_outside_services_are_not_hidden_by_an_equal_host(fusion, tmp_path):
    file = written(tmp_path, services=[{"name": "erp", "needs": [{"all": "db"}]}], networks={})
    singles = {
        it["failure"]: it for it in json.loads(survey(fusion, file, "--json").out)["singles"]
    }
    [wiki] = singles["host h3 dies"]["vms"]
    assert (wiki["vm"], wiki["kind"], wiki["until"]) == ("wiki", "still-down", "operator")
    [web] = singles["switch r2 fails"]["vms"]
    assert (web["reason"], web["until"]) == ("cut off from users", "repair")
    assert {failure.split()[0] for failure in singles} == {"host", "rack", "switch", "array"}


@only_failures("^host ")
def test_vms_outside_services_are_followed_until_they_return(fusion, tmp_path):
    vms = [*VMS[:2], VM | {"name": "slow", "initial_host": "h3", "boot": "20s"}]
    file = written(tmp_path, vms=vms, services=[{"name": "erp", "needs": [{"all": "db"}]}])
    singles = json.loads(survey(fusion, file, "--json").out)["singles"]
    fates = {it["failure"]: [(vm["vm"], vm["kind"]) for vm in it["vms"]] for it in singles}
    assert fates["host h2 dies"] == [("web", "restarted")]
    assert fates["host h3 dies"] == [("slow", "restarted")]


@only_failures("^host ")
def test_a_vm_that_its_host_starts_waits_only_for_the_repair(fusion, tmp_path):
    file = written(tmp_path, vms=[VMS[2] | {"autostart": True}])
    singles = {
        it["failure"]: it for it in json.loads(survey(fusion, file, "--json").out)["singles"]
    }
    assert [it["until"] for it in singles["host h3 dies"]["vms"]] == ["repair"]


def test_it_exits_with_3_if_not_all_were_tried(fusion, tmp_path):
    result = survey(fusion, written(tmp_path), "--within", "1ms", "--report", str(tmp_path))
    assert result.code == 3
    assert "No failures were tested" in (tmp_path / "survey.html").read_text("utf-8")


@pytest.mark.parametrize("option", [["--verify"], ["--verify", "--compare", "demo"]])
def test_options_that_need_a_year_are_refused(fusion, tmp_path, option):
    result = survey(fusion, written(tmp_path), *option)
    assert result.code == 2
    refusal = f"{option[0]} and --quick can't be used together, because --quick doesn't estimate"
    assert refusal in " ".join(result.err.split())


def test_it_names_the_hosts_that_power_management_may_switch_off(fusion, tmp_path):
    hosts = [host | {"boot": "4m"} for host in HOSTS]
    clusters = [{"name": "c", "drs": True, "power_management": True}]
    file = written(tmp_path, hosts=hosts, vms=VMS[:1], clusters=clusters)
    out = tmp_path / "out"
    text = " ".join(survey(fusion, file, "--report", str(out)).out.split())
    (page,) = out.glob("*.html")
    (document,) = out.glob("*.json")
    for output in (text, page.read_text("utf-8"), document.read_text("utf-8")):
        assert "assumes that no more hosts in cluster c go on standby" in output
        assert "to boot, which takes up to 4m" in output
