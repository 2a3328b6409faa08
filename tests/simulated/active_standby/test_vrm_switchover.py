"""Status, metrics and planned switchovers of a VRM with a standby, also under failures."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable

import pytest

from cluster.cli.terminal.pair_nodes import show_state
from cluster.rpc.pair_state import document
from cluster.runtime.parties import ARBITER, VRM_NODES
from cluster.simulated.network.wires import Quality
from fusion.errors import Refused
from tests.support.availability.vrm_pair_site import FIRST, LEASE_S, SECOND, PairSite, pair_site


def roles(it: PairSite) -> list[str]:
    return [row["role"] for row in document(it.state())["nodes"]]


def samples(it: PairSite, node: str) -> dict[str, float]:
    """Return the metrics of ``node``, with the value of a further label after the name."""
    return {
        " ".join(
            [one.name, *map(one.labels.get, {"state", "role", "kind"} & {*one.labels})]
        ): one.value
        for family in it.pair.nodes[node].collector("small").collect()
        for one in family.samples
    }


def test_the_last_switchover_outlasts_restarts_and_lost_machines(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with pair_site() as it:
        assert document(it.state())["last_switchover"] is None
        lost_s = it.world.loop.now_s
        it.pair.lose(FIRST)
        it.wait(2 * LEASE_S)
        assert roles(it) == ["down", "active, alone"]
        last = document(it.state())["last_switchover"]
        assert (last["from"], last["to"], last["planned"]) == (FIRST, SECOND, False)
        assert lost_s + LEASE_S - 1 <= last["at_s"] <= lost_s + LEASE_S + 0.1
        it.restart(SECOND)
        assert it.heal() == []
        assert it.events().count("vrm.takeover") == 1
        it.pair.kill(SECOND)
        it.restart(FIRST)
        show_state(document(it.state()), json=True)
        assert json.loads(capsys.readouterr().out)["last_switchover"] == last
        show_state(document(it.state()), json=False)
        assert "from vrm-1 to vrm-2, unplanned" in capsys.readouterr().out


def test_status_and_metrics_show_a_standby_that_is_awaited() -> None:
    with pair_site() as it:
        found = document(it.state())
        assert (found["active"], found["standby"], found["lag_records"]) == (FIRST, SECOND, 0)
        assert found["witness_answers"]
        waited_s = samples(it, FIRST)["fusion_node_gate_wait_seconds_total"]
        it.isolate(FIRST)
        it.cut(SECOND, ARBITER)
        assert not it.order()
        it.wait(LEASE_S)
        found, metrics = document(it.state()), samples(it, FIRST)
        assert roles(it) == ["active, waiting", "standby"]
        assert not found["witness_answers"]
        assert found["lag_records"] > 0 and found["lag_s"] > LEASE_S
        assert metrics["fusion_node_lag_seconds"] > LEASE_S
        assert metrics["fusion_node_gate_waiting"] > 0
        assert metrics["fusion_node_gate_wait_seconds_total"] > waited_s
        assert metrics["fusion_node_state paired"] == metrics["fusion_vrm_node_role paired"] == 1
        it.mend(SECOND, ARBITER)
        it.wait(3.0)
        assert roles(it) == ["replaced", "active, alone"]
        for node in VRM_NODES:
            it.pair.kill(node)
        assert roles(it) == ["down", "down"]


def test_switchovers_follow_each_other_without_a_pause() -> None:
    with pair_site() as it:
        began_s = it.world.loop.now_s
        for number in range(1, 7):
            done = it.world.run(it.client.switch())
            assert (done.target, done.planned) == (VRM_NODES[number % 2], True)
            if number % 3 == 0:
                it.wait(1.0)  # hosts report
                assert it.order()
        assert it.world.loop.now_s - began_s < 6 * LEASE_S / 2
        assert it.heal() == []
        assert it.events().count("vrm.switchover") == 6
        assert "vrm.takeover" not in it.events()
        for node in VRM_NODES:
            metrics = samples(it, node)
            assert metrics["fusion_node_takeovers_total planned"] == 6
            assert metrics["fusion_node_takeovers_total unplanned"] == 0


def test_requests_at_the_same_time_make_one_switchover() -> None:
    async def both() -> list[int]:
        return [done.total for done in await asyncio.gather(it.client.switch(), it.client.switch())]

    with pair_site() as it:
        assert it.world.run(both()) == [1, 1]
        assert it.heal() == []


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        (lambda it: it.pair.kill(SECOND), "vrm-2 is not responding"),
        (lambda it: it.pair.processes[SECOND].hang(), "vrm-2 is not responding"),
        (lambda it: it.cut(FIRST, SECOND), "no standby"),
        (lambda it: it.cut(SECOND, ARBITER), "can't reach the witness"),
    ],
)
def test_a_switchover_that_cannot_succeed_is_refused(
    fault: Callable[[PairSite], None], reason: str
) -> None:
    with pair_site() as it:
        fault(it)
        with pytest.raises(Refused, match=reason):
            it.world.run(it.client.switch())
        assert not it.node_state(FIRST).quiet


@pytest.mark.parametrize(
    ("fault", "outcome"),
    [
        (lambda it: it.pair.lose(FIRST), SECOND),
        (lambda it: it.restart(FIRST), SECOND),
        (lambda it: it.pair.lose(SECOND), "vrm-1 stays active"),
        (lambda it: it.set_full(SECOND, True), "vrm-1 stays active"),
        (lambda it: it.cut(ARBITER, *VRM_NODES), "did not take over within"),
    ],
)
def test_a_failure_during_a_switchover_loses_nothing(
    fault: Callable[[PairSite], None], outcome: str
) -> None:
    async def switched() -> str:
        try:
            return (await it.client.switch()).target
        except Refused as refusal:
            return str(refusal)

    with pair_site() as it:
        assert it.order()
        it.slow(FIRST, SECOND, Quality(latency_s=0.1))
        switching = it.world.spawn(switched())
        it.step_until(lambda: it.node_state(FIRST).quiet)
        fault(it)
        it.there.until(switching.done, "the outcome")
        assert outcome in switching.result()
        it.set_full(SECOND, False)
        assert it.heal() == []
