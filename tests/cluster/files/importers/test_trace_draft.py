"""Datacenter files that are made for sets of traces."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.room import vms_without_room
from cluster.files.importers.trace_draft import draft, is_trace_set
from tests.cluster.files.traces.files import azure, bitbrains


def test_the_file_has_room_for_the_peak(tmp_path: Path) -> None:
    vms = [(300 * k, 300 * k + 600, "4", ">64") for k in range(40)]
    azure(tmp_path / "my set", vms, readings=0)
    made = draft(tmp_path / "my set", tmp_path / "estate.yaml")
    assert made.summary == (
        "40 VMs, at most 2 at a time with 8 vCPUs and 140 GiB of memory",
        "VMs with more than 24 cores or 64 GB count as 30 cores or 70 GB (40)",
    )
    assert "# Assumed: mhz, which the trace doesn't provide.\n" in made.text
    (tmp_path / "estate.yaml").write_text(made.text)
    datacenter = load(str(tmp_path / "estate.yaml"))
    assert (len(datacenter.hosts), len(datacenter.vms)) == (1, 40)


@pytest.mark.parametrize("cores", [1, 40])
def test_hosts_can_take_every_vm(tmp_path: Path, cores: int) -> None:
    bitbrains(tmp_path / "day", [[(cores, 10.0), (cores, 20.0)]] * 30)
    (tmp_path / "estate.yaml").write_text(draft(tmp_path / "day", tmp_path / "estate.yaml").text)
    datacenter = load(str(tmp_path / "estate.yaml"))
    assert len(datacenter.vms) == 30
    assert not vms_without_room(datacenter)


def test_traces_are_told_from_other_folders(tmp_path: Path) -> None:
    bitbrains(tmp_path / "rnd" / "2013-7", [[(1, 1.0)]])
    bitbrains(tmp_path / "rnd" / "2013-8", [[(1, 1.0)]])
    (tmp_path / "lab").mkdir()
    (tmp_path / "lab" / "vm-1").write_text("cpu\n12.5 %\n13\n", encoding="utf-16")
    (tmp_path / "lab" / "README.md").write_text("Loads of the lab.\n")
    (tmp_path / "other").mkdir()
    (tmp_path / "other" / "RVTools_tabvInfo.csv").write_text("VM,Powerstate\nweb,poweredOn\n")
    found = {name: is_trace_set(tmp_path / name) for name in ("rnd", "lab", "other")}
    assert found == {"rnd": True, "lab": True, "other": False}
