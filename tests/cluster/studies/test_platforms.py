"""Losses and reserves of studies with a quorum, a restart ratio, and a VRM in VMs."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter.loader import CheckedFile, check_file
from cluster.studies.answers import FEWEST_HOSTS, FULL_WHEN, HEADROOM, answers

PROXMOX = "platform: proxmox"
ARBITER = f"{PROXMOX}\nclusters: [{{name: c, quorum: {{arbiter: true}}}}]"


def estate(folder: Path, keys: str, hosts: int, gib: int = 1) -> CheckedFile:
    file = folder / "estate.yaml"
    file.write_text(f"""{keys}
hosts: [{{name: "h{{}}", count: {hosts}, cores: 8, mhz: 2600, memory: 19GiB}}]
vms: [{{name: "vm{{}}", count: 2, vcpus: 1, mhz: 500, memory: {gib}GiB, initial_host: [h1, h2]}}]
""")
    return check_file(str(file))


@pytest.mark.parametrize(
    ("keys", "hosts", "gib", "down"),
    [
        (PROXMOX, 2, 1, 2),
        (PROXMOX, 3, 1, 0),
        (ARBITER, 2, 1, 0),
        ("", 2, 12, 1),
        ("platform: vsphere", 2, 12, 0),
        ("vrm: {vms: [vm1]}", 2, 1, 1),
        ("vrm: {vms: [vm1, vm2]}", 2, 1, 0),
        ("vrm: {vms: [vm1], needed_for_ha: false}", 2, 1, 0),
    ],
)
def test_vms_that_stay_down(tmp_path: Path, keys: str, hosts: int, gib: int, down: int) -> None:
    [loss] = answers(estate(tmp_path, keys, hosts, gib), ["host:h1"], [], 3600.0).losses["host:h1"]
    assert loss.without_host == down


@pytest.mark.parametrize(
    ("keys", "hosts", "needed"), [("", 4, 2), (PROXMOX, 4, 3), (ARBITER, 2, 2), (PROXMOX, 2, None)]
)
def test_a_reserve_keeps_the_quorum(
    tmp_path: Path, keys: str, hosts: int, needed: int | None
) -> None:
    questions = FEWEST_HOSTS, HEADROOM, FULL_WHEN
    found = answers(estate(tmp_path, keys, hosts), [], questions, 3600.0, monthly=0.01)
    [fewest], [room], [full] = found.fewest or (), found.headroom or (), found.full_when or ()
    assert fewest.with_a_spare == needed
    assert (room.after_a_failure == 0) == (full.after_a_failure.months == 0) == (needed is None)
