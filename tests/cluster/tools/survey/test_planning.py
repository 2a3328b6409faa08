"""Planning of a survey: its work grows with the estate, it shows progress, and it can be ended."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations, count
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
import yaml

from cluster.cli.chaos import survey_phases
from cluster.cli.terminal.run_progress import RunProgress
from cluster.cli.terminal.time_limit import TimeLimit
from cluster.files.datacenter import load
from cluster.tools.survey.analysis import vm_signs
from cluster.tools.survey.analysis.harm import Case, Harm, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.analysis.vm_signs import VmSigns
from cluster.tools.survey.costs.rates import rates_of
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly.causes import costs_of
from cluster.tools.survey.yearly.moves import NO_SHIFT, Shift
from fusion.spec import Datacenter

VMS_PER_HOST = 2
LASTS_S = 60.0

SERVICES = [
    {"name": "web", "needs": [{"any": "vm-[12]-1"}, {"service": "db"}]},
    {"name": "db", "needs": [{"majority": "vm-*-2"}], "wants": [{"all": "vm-3-1"}]},
    {"name": "shop", "needs": [{"service": "web"}, {"all": "vm-3-1"}]},
    {"name": "mail", "needs": [{"any": "vm-[12]-1"}]},
]


def estate(folder: Path, hosts: int, services: Sequence[Any] = ()) -> Datacenter:
    """Return equal hosts with equal VMs. Without ``services`` each VM is one, as in an import."""
    numbers = range(1, hosts + 1)
    tree: dict[str, Any] = {
        "datacenter": "estate",
        "hosts": [{"name": "h{}", "count": hosts, "cores": 16, "mhz": 2000, "memory": "64GiB"}],
        "vms": [
            {"name": f"vm-{host}-{vm}", "initial_host": f"h{host}", "vcpus": 1, "memory": "2GiB"}
            for host in numbers
            for vm in range(1, VMS_PER_HOST + 1)
        ],
    }
    if services:
        tree["services"] = services
    file = folder / "estate.yaml"
    file.write_text(yaml.safe_dump(tree), encoding="utf-8")
    return services_of(load(str(file)))


def test_a_service_that_lacks_vms_is_broken_whatever_fails(tmp_path: Path) -> None:
    datacenter = estate(tmp_path, 3, SERVICES)
    assert ImpactModel(datacenter).broken([]) == set()
    *others, mail = datacenter.services
    [group] = mail.needs
    lacking = replace(mail, needs=(replace(group, least=len(group.vms) + 1),))
    impact = ImpactModel(replace(datacenter, services=(*others, lacking)))
    assert impact.broken([]) == {"mail"}
    assert impact.broken(["vm-3-1"]) == {"mail", "shop"}


class MadeUpTrials:
    """Trials of single failures, in which the services of a failed host or VM lose ten seconds."""

    def __init__(self, datacenter: Datacenter) -> None:
        self.datacenter = datacenter
        self.services = datacenter.services
        self.placement = {vm.spec.name: vm.initial_host for vm in datacenter.vms}
        self.lasts_s = LASTS_S
        self.known: dict[Case, TrialResult] = {}
        self.refuted: list[TrialResult] = []
        self.cells = (("default",),)

    def cells_reached(self, _):
        return self.cells

    def run(self, cases: Sequence[Case], _: Callable[[], bool]) -> Iterator[TrialResult]:
        for case in (each for each in cases if len(each.failures) == 1):
            [(_at_s, failure)] = case.failures
            harms = {
                vm: Harm(10.0 if failure.part.name in (vm, host) else 0.0, lasted_s=LASTS_S)
                for vm, host in self.placement.items()
            }
            yield self.known.setdefault(case, TrialResult(case, harms))


def after_singles(datacenter: Datacenter) -> Survey:
    trials: Any = MadeUpTrials(datacenter)
    survey = Survey(trials)
    survey.try_singles()
    return survey


def test_a_failure_keeps_only_the_services_that_it_harms(tmp_path: Path) -> None:
    survey = after_singles(estate(tmp_path, 4))
    harmed = {str(each.failures[0]): set(each.harms) for each in survey.measured}
    assert harmed["host h3 dies"] == {"vm-3-1", "vm-3-2"}
    assert harmed["VM vm-4-2 hangs"] == {"vm-4-2"}
    assert harmed["VRM dies"] == set()


def test_a_service_that_moves_to_a_host_later_has_a_cost(tmp_path: Path) -> None:
    survey = after_singles(estate(tmp_path, 2))
    measured = survey.measured[0]
    [failure] = measured.failures
    assert "vm-2-1" not in measured.harms
    shifts = {failure: {"vm-2-1": Shift(NO_SHIFT.lost_s + 7.0, NO_SHIFT.stuck)}}
    rate, *_ = rates_of(survey.run.datacenter, failure)
    assert costs_of(survey.impact, measured, shifts, rate, LASTS_S)["vm-2-1"].mean() == 7.0


@pytest.mark.parametrize("hosts", [3, 12])
def test_a_first_failure_signs_only_its_own_vms_again(tmp_path: Path, hosts: int) -> None:
    signs = VmSigns(ImpactModel(estate(tmp_path, hosts)))
    with patch.object(vm_signs, "digest", wraps=vm_signs.digest) as digest:
        after = signs.after_failure({}, down=["vm-1-1"], apart=["vm-1-2"])
    assert digest.call_count == 4
    assert len({after["vm-1-1"], after["vm-1-2"], after["vm-2-1"]}) == 3
    assert signs["vm-1-1"] == signs["vm-1-2"] == after["vm-2-1"]


def test_signs_after_moves_equal_those_of_the_new_placement(tmp_path: Path) -> None:
    datacenter = estate(tmp_path, 3, SERVICES)
    signs = VmSigns(ImpactModel(datacenter))
    before = MadeUpTrials(datacenter).placement
    after = before | {"vm-1-1": "h2"}
    derived = signs.with_spread(before).after_failure(after, down=(), apart=())
    plain = signs.with_spread(after)
    assert [derived[vm] for vm in after] == [plain[vm] for vm in after]
    assert derived["vm-2-1"] != signs.with_spread(before)["vm-2-1"]


def test_broken_services_are_those_of_a_look_at_all(tmp_path: Path) -> None:
    datacenter = estate(tmp_path, 3, SERVICES)
    impact = ImpactModel(datacenter)
    services = {each.name: each for each in datacenter.services}

    def is_broken(name: str, down: Sequence[str]) -> bool:
        return any(
            is_broken(group.service, down)
            if group.service
            else sum(vm not in down for vm in group.vms) < group.least
            for group in services[name].needs
        )

    for size in range(len(impact.specs) + 1):
        for down in combinations(impact.specs, size):
            assert impact.broken(down) == {name for name in services if is_broken(name, down)}


@pytest.mark.parametrize("looks", [0, 12])
def test_the_planning_of_pairs_ends_when_it_is_interrupted(tmp_path: Path, looks: int) -> None:
    survey = after_singles(estate(tmp_path, 4))
    calls = count()
    survey.try_pairs(lambda: next(calls) >= looks)
    assert next(calls) == looks + 1
    assert not survey.pairs_planned
    survey.try_pairs()
    assert survey.pairs_planned
    assert survey.firsts_planned == survey.firsts > 0


@pytest.mark.parametrize(("step_s", "is_logged"), [(0.0, False), (10.0, True)])
def test_only_a_long_planning_is_logged(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], step_s: float, is_logged: bool
) -> None:
    survey = after_singles(estate(tmp_path, 4))
    progress = RunProgress(1, logged=True, clock=count(step=10.0).__next__)
    with patch.object(survey_phases, "monotonic", count(step=step_s).__next__):
        survey_phases.Phases(survey, progress).try_pairs(TimeLimit(lambda: False, float("inf")))
    assert (f" of {survey.firsts} first failures paired" in capsys.readouterr().err) == is_logged
