"""Experiments report values as unknown if they were not measured, or if a step was not done."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.tools.chaos.report.document import to_json
from cluster.tools.chaos.simulated.simulated_experiment import carry_out, run_in_new_world
from fusion.chaos.experiment.evidence import Judgement, Run
from tests.support.experiments.fault_following import following

NOTHING = Run((), {})


def test_an_order_that_is_refused_is_told_and_leaves_nothing_proved(tmp_path: Path) -> None:
    faults = ["{kind: slow_host, at: 5s, lasts: 5s, targets: h1, percent: 10}"]
    orders = ["{at: 6s, migrate: v-1}", "{at: 7s, migrate: v-1}"]  # the second is refused
    evidence = carry_out(following(tmp_path, faults, orders), control=NOTHING)
    first, second = evidence.run.orders
    assert (first.vm, first.refused) == ("v-1", "")
    assert "migrat" in second.refused
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
    assert second.refused in evidence.verdict.why
    assert to_json(evidence)["run"]["orders"][1]["refused"] == second.refused


@pytest.mark.parametrize("clients", [True, False])
def test_vms_that_the_vrm_alone_does_not_see_are_not_taken_for_stopped(
    clients: bool, tmp_path: Path
) -> None:
    cut = "{kind: partition, at: 5s, lasts: 20s, targets: {host_of: v-1}, peers: vrm}"
    loaded = following(tmp_path, [cut], clients=clients)
    run = run_in_new_world(loaded, faulted=True).run
    assert "isolated" in {span.state for span in run.states}
    shares = [look.values.get("vms_running_share") for look in run.samples]
    assert set(shares) == {1.0}
