"""Metrics of injected faults name what each has struck."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.live.run.experiment_registry import ExperimentRegistry
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.healed_faults import HealedFaults
from cluster.telemetry.metrics.faults import ENDED_SHOWN, FaultMetrics
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan


def shown(spans: list[FaultSpan]) -> list[tuple[str, str, str, float]]:
    active, _ = FaultMetrics("lab", lambda: spans).collect()
    return [
        (*(it.labels[n] for n in ("part", "target", "peers")), it.value) for it in active.samples
    ]  # type: ignore[misc]


@pytest.mark.parametrize(
    ("kind", "part"),
    [
        ("host_crash", "host"),
        ("guest_hang", "vm"),
        ("array_hang", "array"),
        ("full_datastore", "datastore"),
        ("closed_port", "port"),
        ("uplink_down", "uplink"),
        ("slow_link", "link"),
        ("vrm_node_crash", "vrm_node"),
        ("site_loss", "site"),
    ],
)
def test_every_target_is_named_with_its_part(kind: str, part: str) -> None:
    span = FaultSpan(Fault(FaultKind(kind), 5.0, 9.0, ("a", "b")), 5.0)
    assert shown([span]) == [(part, "a", "", 1.0), (part, "b", "", 1.0)]


def test_a_link_has_the_first_of_its_other_ends() -> None:
    cut = Fault(FaultKind.PARTITION, 5.0, 9.0, ("a",), LinkCut(peers=tuple("bcdef")))
    assert shown([FaultSpan(cut, 5.0)]) == [("link", "a", "b, c, d and 2 more", 1.0)]


def test_a_launch_shows_its_last_healed_faults_and_each_target_once(tmp_path: Path) -> None:
    for number in range(1, 13):
        crash = Fault(FaultKind.HOST_CRASH, number, 1.0, (f"h{number}",))
        HealedFaults(tmp_path).keep(f"fault-{number}", crash, number + 1.0, ())
    FaultRegistry(tmp_path).add(
        WrittenFault("", Fault(FaultKind.HOST_CRASH, 20.0, 9.0, ("h12",)), None, (), 29.0)
    )
    found = shown(ExperimentRegistry(tmp_path).spans(21.0, ENDED_SHOWN))
    assert {target: value for _, target, _, value in found} == {
        **{f"h{number}": 0.0 for number in range(3, 12)},
        "h12": 1.0,
    }
    assert len(found) == ENDED_SHOWN
