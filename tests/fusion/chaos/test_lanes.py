"""Lanes of the service plane under faults."""

from __future__ import annotations

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkCut,
    LinkFault,
    LinkFlapping,
    LinkImpairment,
)
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import Lane, Lanes


def lanes(*effects: LinkFault, now_s: float = 10.0, together: str = "") -> list[Lane]:
    faults = [Fault(FaultKind.PARTITION, 10.0, 0.0, ("a",), effect) for effect in effects]
    return Lanes(faults, now_s, dict.fromkeys(together, together)).faulty()


def test_only_the_service_plane_counts() -> None:
    assert lanes(LinkCut(peers=("b",), planes=("storage",))) == []


def test_hosts_of_one_process_share_their_links() -> None:
    cut = LinkCut(peers=("b", "c"), direction=Direction.IN)
    assert lanes(cut, together="ab") == [Lane("c", "a", is_cut=True), Lane("c", "b", is_cut=True)]


def test_flapping_begins_with_a_cut() -> None:
    flapping = LinkFlapping(peers=("b",), down_s=1.0, up_s=2.0)
    assert [len(lanes(flapping, now_s=at_s)) for at_s in (10.5, 11.5, 13.5)] == [2, 0, 2]


def test_effects_add_up() -> None:
    slow = LinkImpairment(peers=("b",), direction=Direction.OUT, latency_s=0.25, loss=0.5)
    narrow = [
        BandwidthLimit(peers=("b",), direction=Direction.OUT, bandwidth_bps=bps) for bps in (1, 2)
    ]
    assert lanes(slow, slow, *narrow) == [Lane("a", "b", loss=0.75, latency_s=0.5, bandwidth_bps=1)]
