"""Studies of designs with pools or replicated disks name the VMs that a simulation leaves down."""

from __future__ import annotations

import pytest

from cluster import Datacenter
from cluster.files.datacenter.loader import check_file
from cluster.studies.answers import answers
from tests.support.placement.designs import SWAPPING, design, replicated, written

#: Longer than any failover, and shorter than the wait before a rebuild.
WATCHED_S = 280

pytestmark = pytest.mark.filterwarnings("ignore:VMs of:RuntimeWarning")  # without room at first


def down_in_both(keys, folder):
    """Return the VMs that stay down after the worst host failure: by study, and by simulation."""
    file = written(folder, keys)
    found = answers(check_file(file), ["host:any"], [], 600.0).losses["host:any"]
    worst = max(found, key=lambda loss: loss.harm)
    with Datacenter.simulate(file) as dc:
        dc.run(30)
        running = {vm.name for vm in dc.vms if vm.state == "running"}
        dc.hosts[worst.hosts[0]].crash()
        dc.run(WATCHED_S, skip_quiet=True)
        stopped = {vm.name for vm in dc.vms if vm.state != "running"}
        gaps_s = {it["vm"]: it["longest_gap_s"] or 0 for it in dc.clients.to_dicts()}
    blocked = {vm for vm, gap_s in gaps_s.items() if gap_s > WATCHED_S - 30}
    return set(worst.staying_down), (stopped | blocked) & running


#: Marks of the seeds for which the two are known to differ.
DIFFERING = {
    268: [pytest.mark.xfail(strict=True, reason="a pool's stall changes the order of restarts")]
}


def nightly(seeds, scale):
    return [
        pytest.param(seed, scale, marks=[pytest.mark.nightly, *DIFFERING.get(seed, ())])
        for seed in seeds
    ]


@pytest.mark.parametrize(
    ("seed", "scale"),
    [(4, 1), (107, 1), (1049, 1), *nightly(range(200, 300), 1), *nightly(range(2000, 2010), 10)],
)
def test_a_study_and_its_simulation_agree(tmp_path, seed, scale):
    by_study, by_simulation = down_in_both(design(seed, scale), tmp_path)
    assert by_study == by_simulation


@pytest.mark.parametrize(
    ("function", "result", "keys"),
    [
        ("fusion.policy.planned_copies.has_room_for_copy", True, replicated("1000GiB")),
        ("fusion.studies.losses.take_swap_room", "", replicated("1510GiB", clusters=SWAPPING)),
    ],
)
def test_a_study_that_ignores_space_is_found(tmp_path, monkeypatch, function, result, keys):
    by_study, by_simulation = down_in_both(keys, tmp_path)
    assert by_study == by_simulation != set()
    monkeypatch.setattr(function, lambda *_: result)
    assert down_in_both(keys, tmp_path)[0] == set()
