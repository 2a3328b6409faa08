"""Trials in which clients rest show the same as exact ones."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from random import Random

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.chaos.file import Loaded
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import Case, TrialMethod, TrialResult
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.findings.confirmation import agree
from cluster.tools.survey.simulation.shortcuts import deviation_s, quickest_method
from cluster.tools.survey.simulation.trial import Trial, TrialRequest, Worlds
from cluster.tools.survey.simulation.trials import Trials, trials, watched
from cluster.tools.survey.survey import Survey
from fusion.chaos.experiment.spec import Experiment
from fusion.spec import Datacenter
from tests.support.commands.single_role import alone
from tests.support.experiments.planned_pairs import planned_pairs
from tests.support.generated.generator import generate
from tests.support.plugins.seeded_tests import at_night

#: Capabilities that a generated datacenter has in any case.
WANTED = (
    "platforms",
    "platforms pools",
    "pools",
    "quorum vrm-in-vms",
    "local-datastores failover-delays",
    "balancing unprotected-vms restarts",
    "host-networks requests-between-vms",
    "array-pairs fault-tolerance",
    "shared-processes heartbeats leases",
    "overcommit disk-loads",
)


@pytest.mark.timeout(900)
@pytest.mark.seeds(1)
@pytest.mark.parametrize(
    ("wanted", "kinds"),
    [("platforms", 0), *at_night(("platforms", 1), *((each, 9) for each in WANTED))],
)
def test_trials_of_generated_datacenters_agree_with_exact_ones(
    tmp_path: Path, wanted: str, kinds: int, seed: int
) -> None:
    alone(compare_sample, _draw(tmp_path, wanted, seed), kinds, patience_s=800.0)


def _draw(folder: Path, wanted: str, seed: int) -> Datacenter:
    """Return a generated datacenter that a survey accepts, and in which it takes shortcuts."""
    random = Random(f"{wanted} {seed}")
    while True:
        plan = generate(random.getrandbits(32), *wanted.split())
        datacenter = _load(folder, yaml.safe_dump(plan.file))
        if quickest_method(datacenter) and all(each.lasting for each in datacenter.vms):
            return datacenter


def _load(folder: Path, text: str) -> Datacenter:
    file = folder / "design.yaml"
    file.write_text(text, encoding="utf-8")
    return services_of(datacenter_file.load(str(file)))


def compare_sample(datacenter: Datacenter, kinds: int) -> None:
    with trials(datacenter, "design.yaml", 1) as run:
        cases = _try_sample(run, kinds)
        for quick, exact in run.repeat(dict.fromkeys(cases, TrialMethod.EXACT)):
            _check_agreement(quick, exact, deviation_s(datacenter, quick.method))


def _try_sample(run: Trials, kinds: int) -> list[Case]:
    """Try the death of a host, failures of further ``kinds``, and a third as many pairs."""
    survey, random = Survey(run), Random(run.datacenter.seed)
    death, *others = (group[0] for group in survey.classes)
    random.shuffle(others)
    of_kind = {(each.part.role, each.words): each for each in others}
    cases = [survey.alone(each) for each in (death, *[*of_kind.values()][:kinds])]
    list(run.run(cases))
    pairs = planned_pairs(survey)
    cases += random.sample(pairs, min(len(pairs), kinds // 3))
    return [result.case for result in run.run(cases)]


def _check_agreement(quick: TrialResult, exact: TrialResult, within_s: float) -> None:
    case = str(quick.case)
    assert agree(quick, exact, within_s), (case, quick.harms, exact.harms)
    assert (quick.silent, quick.lost) == (exact.silent, exact.lost), case
    assert _restarts(quick) == _restarts(exact), case
    for name, harm in quick.harms.items():
        assert harm.after_s == pytest.approx(exact.harms[name].after_s, abs=within_s), case


def _restarts(result: TrialResult) -> set[tuple[str, str, str]]:
    """Return how each restart has ended, whether or not the VRM has heard of it by the end."""
    return {
        (each.vm, each.to_host, "running" if each.has_recovered else each.outcome)
        for each in result.recoveries
    }


#: Two hosts with DRS. The web server and the database are on one of them, with different arrays.
DESIGN = """
datacenter: design
clusters: [{name: default, drs: true}]
hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
flavours: {small: {vcpus: 1, memory: 8GiB}}
storage:
  lease: 20s
  arrays:
    - {name: san-1, datastores: [{name: one, capacity: 1TiB}]}
    - {name: san-2, datastores: [{name: two, capacity: 1TiB}]}
vms:
  - {name: web, flavour: small, initial_host: h1, volumes: [{size: 9GiB, datastore: one}]}
  - {name: db, flavour: small, initial_host: h1, volumes: [{size: 9GiB, datastore: two}]}
"""

LASTS_S = 70.0


def _try(
    datacenter: Datacenter, failure: str, method: TrialMethod
) -> tuple[TrialResult, int, float]:
    """Return the result of a trial, its calls and its duration."""
    [found] = (it for it in failures_of(datacenter, datacenter.services) if str(it) == failure)
    loaded = Loaded("", Experiment("survey", "", "", 2.0, (), settle_s=5.0), watched(datacenter))
    with ExitStack() as stack:
        worlds = Worlds(loaded, stack)
        world = worlds.settled(method).world
        calls, began_s = world.fabric.calls, world.loop.now_s
        result = Trial(loaded, False, worlds)(TrialRequest(Case.of(found, LASTS_S), method))
        return result, world.fabric.calls - calls, world.loop.now_s - began_s


@pytest.mark.parametrize("failure", ["host h1 dies", "host h1 is isolated", "array san-2 dies"])
def test_clients_of_struck_vms_rest_and_lose_the_same_time(tmp_path: Path, failure: str) -> None:
    datacenter = _load(tmp_path, DESIGN)
    quick, quick_calls, _ = _try(datacenter, failure, TrialMethod.ELIDED)
    exact, exact_calls, _ = _try(datacenter, failure, TrialMethod.EXACT)
    assert quick.harms["db"].lost_s > 20.0
    _check_agreement(quick, exact, 0.02)
    assert quick_calls < 0.7 * exact_calls


@pytest.mark.parametrize("ha", [True, False])
def test_a_repair_comes_once_nothing_can_help_a_vm(tmp_path: Path, ha: bool) -> None:
    large = f"  - {{name: large, vcpus: 1, memory: 20GiB, initial_host: h2, ha: {ha}}}"
    result, _, took_s = _try(_load(tmp_path, DESIGN + large), "host h2 dies", TrialMethod.EXACT)
    harm = result.harms["large"]
    assert 20.0 < result.case.lasts_s < LASTS_S
    assert harm.stuck == pytest.approx(1.0)
    assert harm.stay_down is not ha
    assert took_s < result.case.end_s + 10.0


@pytest.mark.parametrize("autostart", [True, False])
def test_a_trial_does_not_wait_for_a_vm_that_nothing_starts(
    tmp_path: Path, autostart: bool
) -> None:
    own = f"  - {{name: own, flavour: small, initial_host: h2, ha: false, autostart: {autostart}}}"
    datacenter = _load(tmp_path, DESIGN + own)
    quick, _, quick_s = _try(datacenter, "host h2 dies", TrialMethod.ELIDED)
    exact, _, exact_s = _try(datacenter, "host h2 dies", TrialMethod.EXACT)
    _check_agreement(quick, exact, 0.02)
    assert quick.harms["own"].stay_down is not autostart
    assert max(quick_s, exact_s) < 2 * LASTS_S


def test_a_transfer_to_a_vm_that_is_down_does_not_cut_a_trial_short(tmp_path: Path) -> None:
    backup = """\
  - {name: app, flavour: small, initial_host: h1, nics: [{port_group: lan}]}
  - {name: vault, flavour: small, initial_host: h2, ha: false, nics: [{port_group: lan}]}
networks: {port_groups: [{name: lan, vlan: 10}]}
traffic: [{name: backup, kind: bulk, from: app, to: vault, rate: 1Gbit/s}]
services: [{name: shop, needs: [{any: app}]}]
"""
    result, _, _ = _try(_load(tmp_path, DESIGN + backup), "host h2 dies", TrialMethod.ELIDED)
    assert not result.unfinished


def test_a_vm_without_a_host_for_its_standby_does_not_cut_a_trial_short(tmp_path: Path) -> None:
    pay = "  - {name: pay, vcpus: 1, memory: 1GiB, initial_host: h1, fault_tolerance: true}"
    result, _, _ = _try(_load(tmp_path, DESIGN + pay), "host h2 dies", TrialMethod.ELIDED)
    assert not result.unfinished


def test_a_repair_waits_for_the_takeover_of_a_service(tmp_path: Path) -> None:
    pair = """\
  - {name: first, flavour: small, initial_host: h1, ha: false}
  - {name: second, flavour: small, initial_host: h2, ha: false}
services: [{name: pair, needs: [{any: [first, second], takeover: 40s}]}]
"""
    result, _, _ = _try(_load(tmp_path, DESIGN + pair), "host h1 is isolated", TrialMethod.ELIDED)
    assert result.harms["pair"].stuck == 0
    assert result.harms["pair"].lost_s == pytest.approx(20.0, abs=1.0)
