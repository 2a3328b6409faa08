"""Fault tolerance in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import check_pair_speed, load
from fusion.errors import InvalidInput
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import Datacenter


def loaded(
    tmp_path: Path, setting: str, *, hosts: int = 2, vcpus: int = 2, count: int = 1, top: str = ""
) -> Datacenter:
    path = tmp_path / "dc.yaml"
    path.write_text(
        f'hosts: [{{name: "cna-{{}}", count: {hosts}, cores: 16, mhz: 2600, memory: 64GiB}}]\n'
        f'vms: [{{name: "db-{{}}", count: {count}, vcpus: {vcpus}, mhz: 2000, memory: 2GiB, '
        f"fault_tolerance: {setting}}}]\n"
        f"{top}",
        encoding="utf-8",
    )
    return load(str(path))


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        ("true", PairSettings()),
        ("{}", PairSettings()),
        ("false", None),
        ("{interval: 100ms, timeout: 2s}", PairSettings(0.1, 2.0)),
    ],
)
def test_settings(tmp_path: Path, setting: str, expected: PairSettings | None) -> None:
    (vm,) = loaded(tmp_path, setting).vms
    assert vm.spec.fault_tolerance == expected


def test_impossible_standbys_are_mistakes(tmp_path: Path) -> None:
    with pytest.raises(
        InvalidInput, match=r"vms\[0\].fault_tolerance: cluster default has only one host"
    ):
        loaded(tmp_path, "true", hosts=1)
    with pytest.raises(
        InvalidInput, match=r"timeout: 0.5 s is out of range for an interval of 0.4"
    ):
        loaded(tmp_path, "{interval: 400ms}")
    with pytest.raises(
        InvalidInput, match=r"VM db-1: .*interval: 0.05 s is out of range at speed 4"
    ):
        check_pair_speed(loaded(tmp_path, "true", top="speed: 4"))


def test_notes_name_vms_above_the_limits(tmp_path: Path) -> None:
    assert loaded(tmp_path, "true").notes == ()
    (note,) = loaded(tmp_path, "true", vcpus=12).notes
    assert "VM db-1 won't get a standby: it exceeds the limit of 8" in note
    (note,) = loaded(tmp_path, "true", count=5).notes
    assert "some protected VMs in cluster default won't get a standby" in note
