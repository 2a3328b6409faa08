"""Faults that have ended stay on record, with their instants and parameters."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.live.run import healed_faults
from cluster.live.run.healed_faults import HealedFaults
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import ExtraLoad, LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError


def crash(at_s: float, host: str = "cna-01") -> Fault:
    return Fault(FaultKind.HOST_CRASH, at_s, 0.0, (host,))


def test_faults_are_kept_with_the_time_that_they_lasted(tmp_path: Path) -> None:
    cut = Fault(FaultKind.PARTITION, 70.5, 0.0, ("cna-02",), LinkCut(peers=("vrm",)))
    kept = HealedFaults(tmp_path)
    kept.keep("fault-2", cut, 80.0, ())
    kept.keep("fault-1", crash(12.5), 42.5, ())
    first, second = HealedFaults(tmp_path).faults()
    assert (first.at_s, first.lasts_s, first.targets) == (12.5, 30.0, ("cna-01",))
    assert (second.lasts_s, second.parameters) == (9.5, cut.parameters)


def test_faults_without_a_duration_have_none(tmp_path: Path) -> None:
    kept = HealedFaults(tmp_path)
    kept.keep("fault-1", Fault(FaultKind.REBOOT, 5.0, 0.0, ("cna-01",)), 9.0, ())
    assert [fault.lasts_s for fault in kept.faults()] == [0.0]


def test_a_fault_of_vms_counts_for_those_that_it_struck(tmp_path: Path) -> None:
    burst = Fault(FaultKind.LOAD_BURST, 5.0, 0.0, ("web-01", "web-02"), ExtraLoad(percent=50.0))
    kept = HealedFaults(tmp_path)
    kept.keep("fault-1", burst, 9.0, {"web-02"})
    kept.keep("fault-2", burst, 9.0, ())
    assert [fault.targets for fault in kept.faults()] == [("web-02",)]


def test_the_oldest_are_deleted_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(healed_faults, "KEPT", 2)
    kept = HealedFaults(tmp_path)
    for number in (1, 2):
        kept.keep(f"fault-{number}", crash(float(number)), 10.0, ())
    assert kept.complete
    kept.keep("fault-3", crash(3.0), 10.0, ())
    assert [fault.at_s for fault in kept.faults()] == [2.0, 3.0]
    assert not kept.complete


def test_a_damaged_record_is_named(tmp_path: Path) -> None:
    kept = HealedFaults(tmp_path)
    kept.keep("fault-1", crash(1.0), 2.0, ())
    (file,) = tmp_path.glob("*/fault-1.json")
    file.write_text("[{}]")
    with pytest.raises(FusionError, match="damaged"):
        kept.faults()
