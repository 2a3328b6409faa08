"""Experiments on clusters that balance themselves: evidence tells why each VM migrated."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.commands import with_command
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import Judgement
from fusion.chaos.experiment.spec import Comparison, Condition, ExperimentStep, Selector
from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import ClusterSpec
from tests.simulated.experiments.test_chaos_experiments import ALL_RUN, NOTHING, small

EXPECTED = (
    Condition("moves", Comparison.AT_LEAST, 3.0),
    Condition("returns", Comparison.EQUAL, 0.0),
    # Three migrations at a time take all processors of the host for a second.
    Condition("ready_share", Comparison.AT_MOST, 0.03),
)


def crowded() -> Loaded:
    """Return an experiment whose six VMs start on one of three hosts, with requests later on."""
    loaded = small(
        orders=(
            with_command(ExperimentStep(70.0, "migrate", vms=Selector(("web-01",)))),
            with_command(ExperimentStep(80.0, "enter_maintenance", hosts=Selector(("cna-02",)))),
        ),
        hypotheses=(ALL_RUN,),
        expectations=EXPECTED,
        duration_s=90.0,
    )
    facts = loaded.datacenter
    balancing = BalancingSettings(Automation.AUTOMATIC, interval_s=60.0)
    changed = replace(
        facts,
        clusters=(ClusterSpec("production", balancing=balancing),),
        vms=tuple(replace(planned, initial_host="cna-01") for planned in facts.vms),
    )
    return replace(loaded, datacenter=changed)


def test_balancing_evacuation_and_requests_are_told_apart() -> None:
    evidence = carry_out(crowded(), control=NOTHING)
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    run = evidence.run
    causes = [each.cause for each in run.migrations]
    assert causes.count("request") == 1
    assert {"balance", "evacuation", "request"} == set(causes)
    moves = [each for each in run.recommendations if each.outcome == "done"]
    assert len(moves) == run.outcomes["moves"] == causes.count("balance")
    for each in moves:
        assert each.host_loads[0] > each.host_loads[1]
        assert each.destination_loads[0] < each.destination_loads[1]
        assert each.deviations[0] > each.deviations[1]
        assert each.gain_s > each.cost_s > 0
        assert each.vm in each.why
    distances = [look.values["cpu_distance"] for look in run.samples]
    assert distances[0] == pytest.approx(0.4, abs=0.01)
    assert min(distances) < 0.1
