"""Losses and reserves of studies with a quorum, a restart ratio, and a VRM in VMs."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter.loader import CheckedFile, check_file
from cluster.studies.answers import FEWEST_HOSTS, FULL_WHEN, HEADROOM, answers
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import overview_of
from cluster.studies.overview_phrases import findings
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched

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


@pytest.mark.parametrize(("tolerant", "down"), [("true", 2), ("false", 1)])
def test_a_standby_that_takes_over_arms_its_host(tmp_path: Path, tolerant: str, down: int) -> None:
    file = tmp_path / "estate.yaml"
    file.write_text(f"""{PROXMOX}
hosts: [{{name: "h{{}}", count: 2, cores: 8, memory: 32GiB}}]
vms:
  - {{name: db, vcpus: 1, memory: 2GiB, initial_host: h1, fault_tolerance: {tolerant}}}
  - {{name: own, vcpus: 1, memory: 2GiB, initial_host: h2, ha: false}}
""")
    [loss] = answers(check_file(str(file)), ["host:h1"], [], 3600.0).losses["host:h1"]
    assert loss.without_host == down


@pytest.mark.parametrize(
    ("keys", "hosts", "needed"),
    [
        ("", 4, 2),
        (PROXMOX, 4, 3),
        (ARBITER, 2, 2),
        (PROXMOX, 2, None),
        ("vrm: {vms: [vm1]}", 4, None),
        ("vrm: {vms: [vm1, vm2]}", 4, 2),
        ("vrm: {vms: [vm1], needed_for_ha: false}", 4, 2),
    ],
)
def test_a_reserve_keeps_the_quorum_and_management(
    tmp_path: Path, keys: str, hosts: int, needed: int | None
) -> None:
    questions = FEWEST_HOSTS, HEADROOM, FULL_WHEN
    checked = estate(tmp_path, keys, hosts)
    found = answers(checked, [], questions, 3600.0, monthly=0.01)
    [fewest], [room], [full] = found.fewest or (), found.headroom or (), found.full_when or ()
    assert fewest.with_a_spare == needed
    assert (room.after_a_failure == 0) == (full.after_a_failure.months == 0) == (needed is None)
    [cluster] = overview_of(checked, estate_of_file(checked), 3600.0).clusters
    assert cluster.survives == (needed is not None)


def test_the_fewest_hosts_keep_the_vms_of_the_vrm_apart(tmp_path: Path) -> None:
    checked = estate(tmp_path, "vrm: {vms: [vm1, vm2]}", 4)
    [one] = answers(checked, [], [FEWEST_HOSTS], 3600.0).fewest or ()
    [two] = answers(checked, [], [FEWEST_HOSTS], 3600.0, tolerated=2).fewest or ()
    assert len(set(one.places_with_spares.values())) == 2
    assert (two.enough, two.with_a_spare, two.if_hosts_fail.hosts) == (1, 2, None)


def test_two_vms_of_the_vrm_on_one_host_are_no_reserve(tmp_path: Path) -> None:
    estate(tmp_path, "vrm: {vms: [vm1, vm2]}", 4)
    file = tmp_path / "estate.yaml"
    file.write_text(file.read_text().replace("[h1, h2]", "h3"))
    checked = check_file(str(file))
    [room] = answers(checked, [], [HEADROOM], 3600.0).headroom or ()
    found = findings(overview_of(checked, estate_of_file(checked), 3600.0))
    assert room.after_a_failure == 0
    assert any("without h3, management is down" in each.reason for each in found)


@pytest.mark.parametrize(
    ("cluster", "hosts", "removable"),
    [
        ("quorum: false", 7, 6),
        ("quorum: true", 3, 0),
        ("quorum: true", 7, 2),
        ("quorum: {arbiter: true}", 6, 2),
        ("admission: {policy: slots, tolerated_hosts: 2}", 7, 1),
        ("admission: {policy: spare-hosts, hosts: [h6, h7]}", 7, 1),
    ],
)
def test_power_management_keeps_votes_for_the_tolerated_failures(
    tmp_path: Path, cluster: str, hosts: int, removable: int
) -> None:
    found = estate_of_file(
        estate(tmp_path, f"{PROXMOX}\nclusters: [{{name: c, {cluster}}}]", hosts)
    )
    placement = InitialPlacement(found)
    assert placement.inputs.removable(launched(found, placement), 0) == removable
