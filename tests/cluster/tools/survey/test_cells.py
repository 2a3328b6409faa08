"""Surveys in cells give the answers of the whole datacenter, and run only what they have to."""

import json
import math
from unittest.mock import patch

import pytest

from cluster.tools.survey.analysis.harm import Case
from cluster.tools.survey.findings.weak_spots import weak_spots
from cluster.tools.survey.result import surveyed
from cluster.tools.survey.simulation.trials import Trials, trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.terminal.failure_words import worst_failure
from fusion.cells import couplings
from tests.support.commands.single_role import result_alone
from tests.support.experiments.planned_pairs import planned_pairs
from tests.support.experiments.small_estate import ESTATE, array, hosts, vm
from tests.support.generated.split_and_whole import differences_of_failures, load
from tests.support.plugins.seeded_tests import rest_at_night

#: Each VM is a service. The hosts with one number share a rack.
RACKS = ESTATE | {
    "services": [],
    "hosts": [
        hosts(cluster, name=f"{cluster}{number}", count=1, rack=f"r{min(number, 2)}")
        for cluster in "abc"
        for number in (1, 2, 3)
    ],
}
VCENTER = {"vrm": {"vms": ["db"], "needed_for_ha": True}}
POOL = {"pools": [{"name": "tank", "like": "ceph", "hosts": "a*", "disks": "1TiB"}]}


def write(folder, **keys):
    file = folder / "estate.yaml"
    file.write_text(json.dumps(RACKS | keys))
    return file


def swapping(neighbour_array):
    """Restarts overfill a host of ``a``, whose guests then swap to ``san-1``."""
    busy = {"kind": "constant", "percent": 90}
    hungry = {"memory": "18GiB", "memory_profile": "hungry", "workload": busy}
    stores = {"san-1": ["a"], "san-2": ["c"]}
    stores[neighbour_array].append("b")
    return {
        "clusters": [
            {"name": "a", "memory_overcommit": {"ratio": 1, "restart_ratio": 2}},
            *ESTATE["clusters"][1:],
        ],
        "memory_profiles": {"hungry": {"zero": "0%", "busy_need": "100%"}},
        "storage": {"arrays": [array(name, *own, iops=2000) for name, own in stores.items()]},
        "vms": [*(vm(f"big-{k}", "a", k, **hungry) for k in (1, 2, 3)), vm("db", "b")],
    }


def _runs(file, names):
    """Return the clusters and the case of each run that the trials of these failures need."""
    runs, outcomes = [], Trials._outcomes

    def recording(self, requests, interrupted):
        for run, result in outcomes(self, requests, interrupted):
            runs.append(f"{''.join(run.cell)}: {run.request.case}")
            yield run, result

    with patch.object(Trials, "_outcomes", recording), trials(load(file), "", 1) as run:
        failures = {str(it): it for it in Survey(run).failures}
        results = list(run.run([Case.of(failures[name], run.lasts_s) for name in names]))
        assert [list(it.harms) for it in results] == [[it.name for it in run.services]] * len(names)
    return runs


@pytest.mark.parametrize(
    ("keys", "failures", "expected"),
    [
        ({}, ["array san-2 dies"], ["c: array san-2 dies"]),
        ({}, ["array spare dies"], []),
        (
            {},
            ["host b1 dies", "rack r1 loses power"],
            ["b: host b1 dies", "a: host a1 dies", "c: host c1 dies"],
        ),
        (VCENTER, ["host b2 dies", "host b1 dies"], ["b: host b2 dies", "abc: host b1 dies"]),
        (
            VCENTER,
            ["datastore ds-b is full", "host a1 dies"],
            ["abc: datastore ds-b is full", "a: host a1 dies"],
        ),
        (swapping("san-2"), ["host a1 dies"], ["a: host a1 dies"]),
        (
            swapping("san-1"),
            ["host a1 dies", "host b1 dies"],
            ["a: host a1 dies", "abc: host a1 dies", "b: host b1 dies"],
        ),
    ],
    ids=["array", "unused", "rack", "vcenter", "its datastore", "swap alone", "swap shared"],
)
def test_a_failure_runs_only_where_it_has_an_effect(tmp_path, keys, failures, expected):
    assert result_alone(_runs, write(tmp_path, **keys), failures) == expected


def test_a_failure_that_reaches_the_vcenter_through_a_pool_is_repeated_whole(tmp_path):
    manager = vm("vcsa", "a", 3, volumes=[{"size": "10GiB", "datastore": "tank"}])
    keys = {"vrm": {"vms": ["vcsa"]}, "storage": ESTATE["storage"] | POOL}
    file = write(tmp_path, vms=[*ESTATE["vms"], manager], **keys)
    assert result_alone(_runs, file, ["host a1 dies"]) == ["a: host a1 dies", "abc: host a1 dies"]


def _pairs(file):
    """Return the hosts of the planned pairs of hosts, and the pairs before and after the plan."""
    with trials(load(file), "", 1) as run:
        survey = Survey(run, is_quick=True)
        before = sum(survey.untried_pairs().values())
        survey.try_singles()
        after = sum(survey.untried_pairs().values())
        list(run.run([survey.alone(it) for it in survey.failures]))
        parts = [[it.part for _, it in case.failures] for case in planned_pairs(survey)]
    of_hosts = (both for both in parts if all(part.role == "host" for part in both))
    return {first.name[0] + second.name[0] for first, second in of_hosts}, before, after


@pytest.mark.parametrize("keys", rest_at_night([{}, VCENTER]), ids=["plain", "vcenter"])
def test_failures_in_different_cells_are_no_pair_unless_one_hits_the_vcenter(tmp_path, keys):
    clusters, before, after = result_alone(_pairs, write(tmp_path, **keys))
    if keys is VCENTER:
        assert clusters >= {"ab", "ba", "cb", "bc"}
    else:
        assert clusters == {"aa", "bb", "cc"}
        # 9 hosts, 2 racks and 3 arrays. A host pairs with 2 hosts, 2 racks and 1 array; a rack with
        # 9 hosts, 1 rack and 2 arrays; the arrays with 6 and 3 hosts, and 2 racks each.
        assert (before, after) == (14 * 13, 9 * 5 + 2 * 12 + 8 + 5)


@pytest.mark.parametrize(
    "failures",
    [
        ["rack r1 loses power"],
        ["array san-1 dies"],
        ["site estate loses power"],
        ["host c1 dies", "array san-1 dies"],
        ["array san-2 dies", "rack r1 loses power"],
    ],
    ids=" and ".join,
)
def test_merged_results_equal_those_of_the_whole(tmp_path, failures):
    slow = vm("slow", "b", 2, boot="40s")
    file = write(tmp_path, vms=[*ESTATE["vms"], slow, vm("plain", "c", ha=False)])
    assert result_alone(differences_of_failures, file, *failures) == []


#: For each coupling, a file that has only this one, and a failure whose effect crosses it.
PLANTED = {
    "pools": (
        {
            "storage": ESTATE["storage"] | POOL,
            "vms": [*ESTATE["vms"], vm("x", "b", volumes=[{"size": "1GiB", "datastore": "tank"}])],
        },
        "host a2 dies",
    ),
    "boot_needs": (
        {"vms": [vm("dns", "a", ha=False), vm("db", "b", boot_needs="dns"), vm("mail", "c")]},
        "host b1 dies",
    ),
    "services": (
        {"services": [{"name": "both", "needs": [{"all": "db"}, {"all": "mail"}]}]},
        "host b1 dies",
    ),
}


def _differences_without(coupling, file, failure):
    kept = tuple(it for it in couplings.COUPLINGS if it.__name__ != coupling)
    with patch("fusion.cells.split.COUPLINGS", kept):
        try:
            return differences_of_failures(file, failure)
        except Exception as error:  # a cell that lacks a needed part may not even launch
            return [repr(error)]


@pytest.mark.parametrize("coupling", PLANTED)
def test_the_comparison_finds_a_missing_coupling(tmp_path, coupling):
    keys, failure = PLANTED[coupling]
    file = write(tmp_path, **keys)
    assert result_alone(_differences_without, "", file, failure) == []
    found = result_alone(_differences_without, coupling, file, failure)
    print(found)
    assert found


def _quick_result(file, trials_at_most):
    with trials(load(file), "", 1) as run:
        survey = Survey(run, is_quick=True)
        survey.try_singles(lambda: len(run.known) >= trials_at_most)
        return surveyed(survey, weak_spots(survey)).result


def test_swapping_is_named_as_the_reason_for_missing_answers(tmp_path):
    result = result_alone(_quick_result, write(tmp_path, **swapping("san-2")), math.inf)
    reasons = {effect.why for spot in result.weak_spots for effect in spot.services}
    assert any(why.endswith("so guests swap") for why in reasons)
    assert not any("unexplained" in why for why in reasons)
    assert (result.cells, result.untried_racks_and_arrays) == ((("a",), ("b",), ("c",)), ())


def test_an_interrupted_survey_names_the_racks_and_arrays_that_it_lacks(tmp_path):
    result = result_alone(_quick_result, write(tmp_path), 1)
    tried = " ".join(single.failure for single in result.singles)
    parts = {"rack r1", "rack r2", "array san-1", "array san-2", "array spare"}
    lacking = {part for part in parts if part not in tried}
    assert lacking
    assert set(result.untried_racks_and_arrays) == lacking
    assert " so far: " in worst_failure(result)
