"""Order of the trials of single failures, and results that don't depend on it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.tools.survey.analysis.harm import Case, TrialResult
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.analysis.trial_weights import trial_weights
from cluster.tools.survey.survey import Survey
from tests.cluster.tools.survey.test_planning import MadeUpTrials

#: Number of VMs on each host. The letter is its cluster, and all hosts differ.
VMS = {"a1": 1, "a2": 3, "a3": 2, "b1": 1, "b2": 2, "b3": 0}

ARRAYS = [
    {"name": name, "datastores": [{"name": f"on-{name}", "capacity": "9TiB"}]} for name in "xy"
]
HARDWARE = ["array x", "rack r2", "rack r1", "rack r3", "array y"]


def estate(changed_vms: dict[str, Any] | None = None, **keys: Any) -> dict[str, Any]:
    """Return two clusters across three racks; ``changed_vms`` has further keys by VM."""
    host = {"cores": 16, "mhz": 2000, "memory": "64GiB"}
    hosts = [host | {"name": it, "cluster": it[0], "rack": f"r{it[1]}"} for it in VMS]
    vms = [
        {"name": f"{it}-{number}", "cluster": it[0], "initial_host": it}
        | {"vcpus": 1, "memory": "2GiB"}
        | (changed_vms or {}).get(f"{it}-{number}", {})
        for it, count in VMS.items()
        for number in range(count)
    ]
    usual = {"clusters": [{"name": "a"}, {"name": "b"}], "storage": {"arrays": ARRAYS}}
    return {"datacenter": "dc", "hosts": hosts, "vms": vms} | usual | keys


class InterruptedTrials(MadeUpTrials):
    """Made-up trials that a second Ctrl-C ends after three results."""

    def run(self, cases: Sequence[Case], ended: Callable[[], bool]) -> Iterator[TrialResult]:
        yield from islice(super().run(cases, ended), 3)
        raise KeyboardInterrupt


def survey_of(
    folder: Path, tree: dict[str, Any], *, is_quick: bool = True, trials: Any = MadeUpTrials
) -> Survey:
    file = folder / "dc.yaml"
    file.write_text(yaml.safe_dump(tree), encoding="utf-8")
    return Survey(trials(services_of(load(str(file)))), is_quick=is_quick)


def order_of(folder: Path, tree: dict[str, Any]) -> list[str]:
    return [str(each.part) for each in survey_of(folder, tree).singles_by_harm]


def hosts(names: str) -> list[str]:
    return [f"host {name}" for name in names.split()]


def test_racks_and_arrays_precede_one_host_of_each_cluster(tmp_path: Path) -> None:
    assert order_of(tmp_path, estate()) == [*HARDWARE, *hosts("a2 b2 a3 a1 b1 b3")]


def test_hosts_are_ordered_by_the_vms_that_they_leave_down(tmp_path: Path) -> None:
    tree = estate({vm: {"ha": False} for vm in ("a2-0", "a3-0", "a3-1")})
    assert order_of(tmp_path, tree) == [*hosts("a3 a2"), *HARDWARE, *hosts("b2 a1 b1 b3")]


LOCAL = {"arrays": ARRAYS, "local": [{"name": "ssd", "hosts": ["b1"], "capacity": "1TiB"}]}
POOL = {"name": "tank", "like": "ceph", "hosts": ["b1", "b2", "b3"], "copies": 3, "disks": "1TiB"}


def on_pool(minimum: int) -> dict[str, Any]:
    storage = {"arrays": ARRAYS, "pools": [POOL | {"minimum": minimum}]}
    return estate({"b1-0": {"volumes": [{"size": "1GiB", "datastore": "tank"}]}}, storage=storage)


@pytest.mark.parametrize(
    ("tree", "first"),
    [
        (estate(clusters=[{"name": "a"}, {"name": "b", "ha": False}]), "b2 b1"),
        (estate({vm: {"memory": "40GiB"} for vm in ("a1-0", "a2-0", "a3-0")}), "a1 a2 a3"),
        (estate({"b1-0": {"pinned_to": "b1"}}), "b1"),
        (estate({"b1-0": {"pinned_to": "b1", "belongs_to_host": True}}), ""),
        (
            estate({"b1-0": {"volumes": [{"size": "1GiB", "datastore": "ssd"}]}}, storage=LOCAL),
            "b1",
        ),
        (on_pool(minimum=3), "b1 b2 b3"),
        (on_pool(minimum=2), ""),
    ],
    ids=["no HA", "no room", "pin", "host VM", "local disk", "blocked pool", "degraded pool"],
)
def test_hosts_that_leave_vms_down_come_first(
    tmp_path: Path, tree: dict[str, Any], first: str
) -> None:
    order = order_of(tmp_path, tree)
    assert order[: order.index("array x")] == hosts(first)


def test_a_full_survey_ends_with_other_failures_and_assumed_parts(tmp_path: Path) -> None:
    tree = estate(unknown={"array": ["x"]}, networks={})
    *known, last = survey_of(tmp_path, tree, is_quick=False).singles_by_harm
    assert str(last) == "array x dies"
    kinds = ["switch" if it.part.role == "switch" else it.deadly for it in known]
    changes = [kind for kind, before in zip(kinds, [None, *kinds], strict=False) if kind != before]
    assert changes == [True, "switch", True, False]


def test_the_outputs_do_not_depend_on_the_order(tmp_path: Path) -> None:
    by_harm, by_rank = (survey_of(tmp_path, estate(), is_quick=False) for _ in range(2))
    by_rank.singles_by_harm = [group[0] for group in by_rank.classes]
    assert by_harm.singles_by_harm != by_rank.singles_by_harm
    by_harm.try_singles()
    by_rank.try_singles()
    assert by_harm.findings
    assert by_harm.findings == by_rank.findings
    assert by_harm.measured == by_rank.measured
    assert list(by_harm.run.known.items()) == list(by_rank.run.known.items())


def test_an_interrupted_survey_keeps_the_most_harmful_failures(tmp_path: Path) -> None:
    survey = survey_of(tmp_path, estate({"b1-0": {"ha": False}}), trials=InterruptedTrials)
    with suppress(KeyboardInterrupt):
        survey.try_singles()
    tried = ["host b1", "rack r2", "array x"]
    assert [str(each.failures[0].part) for each in survey.measured] == tried
    assert [str(case.failures[0][1].part) for case in survey.run.known] == tried
    assert [(each.service, each.rank) for each in survey.findings] == [("b1-0", 4)]


def test_a_trial_weighs_as_much_as_the_clusters_that_it_hits(tmp_path: Path) -> None:
    survey = survey_of(tmp_path, estate(networks={}), is_quick=False)
    reached = [[("a",)], [("b",)], [("a",), ("b",)], [("a", "b")], []]
    of_a, of_b = 3 + 6, 3 + 3  # hosts and VMs
    weights = trial_weights(reached, survey.run.datacenter)
    assert weights == [of_a, of_b, of_a + of_b, of_a + of_b, 1]
