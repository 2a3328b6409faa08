"""Experiments on a large estate give the answers of the whole, and say what they left out."""

import json
from dataclasses import replace

import pytest

from cluster.tools.chaos.simulated.repetition import read_repetition
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies.candidates import candidates_for
from cluster.tools.remedies.trial import TrialOutcome, try_candidate
from fusion.chaos.experiment.estate_part import WHOLE
from fusion.chaos.experiment.evidence import NO_CONTROL
from tests.support.commands.cli_output import run_command
from tests.support.commands.single_role import result_alone
from tests.support.experiments.lab_experiments import fault
from tests.support.experiments.small_estate import (
    CLUSTERS,
    ESTATE,
    VMS,
    array,
    as_large_estate,
    as_unsplit_large_estate,
    estate_experiment,
    hosts,
    vm,
    write_estate_experiment,
)

#: Only the delays of messages differ.
SAME_S = 0.05

MANAGED = {"vrm": {"vms": ["vcenter"]}, "vms": [*VMS, vm("vcenter", "a", 2)]}
#: Only the run shows that this stops the VM of the VRM.
ISOLATION = {"faults": [fault("partition", "5s", "a2")]}


def in_part(loaded):
    with as_large_estate():
        return carry_out(loaded, control=NO_CONTROL)


def in_whole(loaded):
    with as_unsplit_large_estate():
        return carry_out(loaded, control=NO_CONTROL)


def _run_on_large_estate(*words):
    with as_large_estate():
        return run_command(*words)


def chaos(*words):
    return result_alone(_run_on_large_estate, "chaos", *map(str, words))


@pytest.mark.parametrize(
    ("datacenter", "keys", "left_out"),
    [
        ({}, {}, "bc"),
        (MANAGED, {}, "bc"),
        ({"vms": [*VMS, vm("erp", "c", boot="35s")]}, {}, "bc"),
        ({"networks": {}}, {"faults": [fault("partition", "5s", "a1")]}, "bc"),
        ({}, {"faults": [fault("array_crash", "5s", "san-2", lasts="20s")]}, "b"),
        ({}, {"faults": [fault("full_datastore", "5s", "ds-x")]}, "bc"),
        ({}, {"orders": [{"at": "1s", "enter_maintenance": "b1"}]}, "c"),
    ],
    ids=["host", "vcenter", "slow boot", "partition", "array", "idle datastore", "order"],
)
def test_the_part_gives_the_answer_of_the_whole(tmp_path, datacenter, keys, left_out):
    loaded = estate_experiment(tmp_path, datacenter, **keys)
    part, whole = in_part(loaded), in_whole(loaded)
    assert (part.part.left_out, whole.part) == (tuple(left_out), WHOLE)
    assert not {span.entity[0] for span in part.run.states} & set(left_out)
    assert part.verdict.judgement is whole.verdict.judgement
    assert part.run.began_s == pytest.approx(whole.run.began_s, abs=SAME_S)
    downtime_s = whole.verdict.findings[0].value
    assert part.verdict.findings[0].value == pytest.approx(downtime_s, abs=SAME_S)
    assert {it.vm: it.kind for it in part.run.fates} == {it.vm: it.kind for it in whole.run.fates}
    assert [(it.targets, it.peers, it.observed) for it in part.run.faults] == [
        (it.targets, it.peers, it.observed) for it in whole.run.faults
    ]
    assert (part.blast, part.caveats) == (whole.blast, whole.caveats)


def test_an_exact_experiment_runs_whole(tmp_path):
    assert in_part(replace(estate_experiment(tmp_path), is_exact=True)).part == WHOLE


def test_the_repetition_of_a_close_call_stays_in_the_part(tmp_path):
    downtime_s = in_part(estate_experiment(tmp_path)).verdict.findings[0].value
    close = [f"downtime_s of shop <= {downtime_s:.2f}s"]
    evidence = in_part(estate_experiment(tmp_path, expectations=close))
    assert evidence.run.why_repeated
    assert evidence.run.samples[0].values["hosts_normal"] == 3


def test_a_run_that_takes_the_vrm_down_is_repeated_whole_with_its_control(tmp_path):
    loaded = estate_experiment(tmp_path, MANAGED, **ISOLATION)
    with as_large_estate():
        evidence = carry_out(loaded)
    assert "went down" in evidence.part.why_whole
    assert evidence.digest == in_whole(loaded).digest
    assert evidence.control.samples[0].values["hosts_normal"] == 9


@pytest.mark.parametrize(("neighbour", "left_out"), [("b", ()), ("x", ("b", "c"))])
def test_swapping_runs_whole_only_on_a_shared_array(tmp_path, neighbour, left_out):
    others = {"b", "c", "x"} - {neighbour}
    big = {
        "memory": "12GiB",
        "workload": {"kind": "constant", "percent": 100},
        "memory_profile": "hungry",
    }
    datacenter = {
        "memory_profiles": {"hungry": {"zero": "0%", "busy_need": "100%"}},
        "clusters": [
            {"name": "a", "memory_overcommit": {"restart_ratio": 3}},
            *ESTATE["clusters"][1:],
        ],
        "hosts": [hosts("a", count=2, memory="16GiB", dom0="none"), *map(hosts, CLUSTERS[1:])],
        "storage": {
            "arrays": [array("san-1", "a", neighbour, iops=2000), array("san-2", *sorted(others))]
        },
        "vms": [vm("web-1", "a", 1, **big), vm("web-2", "a", 2, **big), *VMS[1:]],
    }
    evidence = in_part(estate_experiment(tmp_path, datacenter, duration="2m"))
    assert evidence.run.overfilled
    assert evidence.part.left_out == left_out
    assert ("heavy load on an array" in evidence.part.why_whole) == (not left_out)


def test_reports_name_the_clusters_and_repeat_the_same_part(tmp_path):
    file = write_estate_experiment(tmp_path, {"vms": [*VMS, vm("erp", "c", boot="15s")]})
    folder = tmp_path / "report"
    result = chaos("run", file, "--report", folder)
    line = "simulated: only a; skipped 2 unaffected clusters (b, c); --exact simulates all"
    assert line in " ".join(result.out.split())
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert "Counts, totals and charts cover only a. Not simulated: b, c." in page
    document = json.loads((folder / "report.json").read_bytes())
    assert document["left_out_clusters"] == ["b", "c"]

    repetition = read_repetition(folder)
    assert repetition.left_out_clusters == ("b", "c")
    assert repetition.run((), lambda: False) == document["digest"]
    repeated = chaos(*document["command"].split()[2:], "--json")
    assert repeated.document["digest"] == document["digest"]


def test_verbose_output_says_why_all_clusters_ran(tmp_path):
    file = write_estate_experiment(tmp_path, expectations=["rto_s <= 5s"])
    result = chaos("run", file, "--verbose", "--report", tmp_path / "report")
    sentence = (
        "All clusters were simulated because the condition on rto_s doesn't refer to a service or "
        "VM."
    )
    assert sentence in " ".join(result.out.split())
    assert json.loads((tmp_path / "report/report.json").read_bytes())["left_out_clusters"] == []


@pytest.mark.parametrize(
    ("datacenter", "keys", "left_out"), [({}, {}, ["b", "c"]), (MANAGED, ISOLATION, [])]
)
def test_all_seeds_run_in_the_same_clusters(tmp_path, datacenter, keys, left_out):
    file = write_estate_experiment(tmp_path, datacenter, **keys)
    document = chaos("run", file, "--seeds", "1..2", "--jobs", "1", "--json").document
    assert document["left_out_clusters"] == left_out
    assert len(document["trials"][0]["judgements"]) == 2


@pytest.mark.parametrize(("host", "left_out"), [("a2", ["b", "c"]), ("b1", [])])
def test_a_comparison_uses_a_part_only_if_all_need_the_same(tmp_path, host, left_out):
    (tmp_path / "other").mkdir()
    first = write_estate_experiment(tmp_path)
    second = write_estate_experiment(tmp_path / "other", faults=[fault("host_crash", "5s", host)])
    document = chaos("compare", first, second, "--seeds", "1", "--json").document
    assert document["left_out_clusters"] == left_out


def test_a_remedy_has_the_same_result_in_the_part(tmp_path):
    loaded = estate_experiment(tmp_path)
    part, whole = in_part(loaded), in_whole(loaded)
    candidates = candidates_for(loaded, part)
    assert candidates == candidates_for(loaded, whole)
    expected = try_candidate(candidates[0], loaded, whole)
    with as_large_estate():
        trial = try_candidate(candidates[0], loaded, part)
    assert trial.outcome is expected.outcome is TrialOutcome.PASSED
    assert len(trial.findings) == len(expected.findings) == 2
    assert trial.value == pytest.approx(expected.value, abs=SAME_S)


def test_an_edit_that_needs_more_clusters_is_not_blamed_for_their_outages(tmp_path):
    services = [*ESTATE["services"], {"name": "old", "needs": [{"all": "gone"}]}]
    datacenter = {"vms": [*VMS, vm("gone", "b", 2, deleted_at="30s")], "services": services}
    loaded = estate_experiment(tmp_path, datacenter)
    evidence = in_part(loaded)
    candidate = candidates_for(loaded, evidence)[0]
    edited = candidate.loaded.datacenter
    *others, last = edited.vms
    dependent = replace(last, spec=replace(last.spec, boot_needs=("web-1",)))
    coupled = replace(edited, vms=(*others, dependent))
    candidate = replace(candidate, loaded=replace(candidate.loaded, datacenter=coupled))
    with as_large_estate():
        trial = try_candidate(candidate, loaded, evidence)
    assert (trial.why, trial.outcome) == ("", TrialOutcome.PASSED)
