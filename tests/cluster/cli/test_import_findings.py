"""The end of an import: what it found, what it assumed, and the next command."""

import json
import shlex

import pytest

from tests.cluster.files.importers.exports import sheet, vsphere_export

SMALL = {"Memory": 1024}
#: Two of these fit on one host, and three do not.
LARGE = {"Memory": 30000}


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def found(fusion, export) -> list[str]:
    said = fusion("import", str(export), "estate.yaml")
    assert said.code == 0, said
    lines = said.out.splitlines()
    findings = [line for line in lines if line.startswith("found: ")]
    assert lines[-1 - len(findings) : -1] == findings
    return [line.removeprefix("found: ") for line in findings]


def test_a_sound_estate_is_told_so(tmp_path, fusion):
    export = vsphere_export(tmp_path, [LARGE, LARGE | {"Host": "h2"}], {}, hosts=2)
    assert found(fusion, export) == [
        "every running VM has HA, and every cluster has the capacity to survive a host failure"
    ]


def test_a_cluster_without_room_for_a_failure_is_found(tmp_path, fusion):
    export = vsphere_export(tmp_path, [LARGE, LARGE, LARGE | {"Host": "h2"}], {}, hosts=2)
    (finding,) = found(fusion, export)
    assert finding.startswith("c can't tolerate a host failure")


def test_running_vms_without_ha_are_counted(tmp_path, fusion):
    without = SMALL | {"HA Restart Priority": "disabled"}
    vms = [SMALL, without, without, without | {"Powerstate": "poweredOff"}]
    (finding,) = found(fusion, vsphere_export(tmp_path, vms, {}))
    assert finding.startswith("2 of 3 VMs are not protected by HA")


def test_a_cluster_with_ha_off_is_named(tmp_path, fusion):
    (finding,) = found(fusion, vsphere_export(tmp_path, [SMALL] * 2, {"HA enabled": False}))
    assert finding.endswith("HA is off in 1 cluster with 2 VMs: c")


@pytest.mark.parametrize("name", ["my estate.yaml", "./-estate.yaml"])
def test_the_next_command_works_as_it_is_printed(tmp_path, fusion, name):
    host = {"Host": "h1.example.org", "Cluster": "c", "Speed": 2600, "# Cores": 8, "# Memory": 9000}
    export = vsphere_export(tmp_path, [SMALL], {}, vHost=sheet([host]))
    last = fusion("import", str(export), name).out.splitlines()[-1]
    folder = name.replace(".yaml", "-survey")
    words = shlex.split(last.removeprefix("next: "))
    assert words == ["fusion", "chaos", "survey", name, "--quick", "--report", folder]
    assert fusion(*words[1:], "--jobs", "1").code == 0
    assert "example.org" not in (tmp_path / folder / "survey.html").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("vms", "finding"),
    [
        ([SMALL | {"Powerstate": "poweredOff"}], "no VMs are running"),
        ([SMALL | {"CPUs": 16}] * 2, "will not start"),
    ],
)
def test_no_survey_is_suggested_that_would_be_refused(tmp_path, fusion, vms, finding):
    reserved = sheet([{"VM": vm, "Reservation": 40000} for vm in ("vm1", "vm2")])
    export = vsphere_export(tmp_path, vms, {}, hosts=1, vCPU=reserved)
    document = json.loads(fusion("import", str(export), "estate.yaml", "--json").out)
    assert finding in document["findings"][0]
    assert document["next"] == "fusion validate estate.yaml"


def test_details_are_only_counted_on_the_terminal(tmp_path, fusion):
    words = ("import", str(vsphere_export(tmp_path, [SMALL], {})), "estate.yaml", "--force")
    document, printed = json.loads(fusion(*words, "--json").out), fusion(*words).out
    every, decisive = document["assumptions"], document["decisive_assumptions"]
    assert [each for each in every if each in printed] == decisive
    assert f"assumed: {len(every) - len(decisive)} more details" in printed
    assert any("one rack" in each for each in decisive)
    assert not any("dom0" in each for each in decisive)
    text = (tmp_path / "estate.yaml").read_text(encoding="utf-8")
    assert all(f"# Assumed: {each}." in text for each in every)
