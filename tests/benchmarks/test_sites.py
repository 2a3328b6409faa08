"""Two sites at a larger size, and many seeds of them; ``FUSION_TRIALS`` is their number."""

from __future__ import annotations

import pytest

from fusion.chaos.faults.kinds import FaultKind
from tests.support.paired_sites import GROUP, paired_sites, small_shop
from tests.support.site import SUCCEEDED
from tests.support.site_trial import run_site_trial
from tests.support.trial import trials


@pytest.mark.parametrize("seed", range(1, trials(100) + 1))
def test_seeds_with_faults_and_orders_at_both_sites(seed: int) -> None:
    assert run_site_trial(seed).found == ""


def test_a_group_of_a_hundred_vms_is_recovered_in_time() -> None:
    vm = {"vcpus": 1, "mhz": 2000, "memory": "2GiB", "shutdown": "2s"}
    datacenter = small_shop(
        hosts=[{"name": "cna-{}", "count": 4, "cores": 32, "mhz": 2400, "memory": "128GiB"}],
        vms=[
            {**vm, "name": "db-{:02d}", "count": 10, "boot": "10s", "nics": [{"port_group": "db"}]},
            {
                **vm,
                "name": "web-{:02d}",
                "count": 90,
                "boot": "5s",
                "nics": [{"port_group": "web"}],
            },
        ],
        clients=[{"vms": ["db-{:02d}", "web-{:02d}"], "every": "2s"}],
        site_groups=[{"name": GROUP, "vms": "*", "every": "30s", "order": ["db-*", "web-*"]}],
    )
    with paired_sites(datacenter) as (paris, lyon):
        assert lyon.end(lyon.test()).status == SUCCEEDED
        assert {client.failed for client in paris.ledgers()} == {0}
        lyon.await_copy()
        paris.wait(15.0)
        paris.strike(FaultKind.SITE_LOSS, "paris", 30.0)
        for site, options in ((lyon, {"force": True}), (paris, {"discard": True})):
            assert site.end(site.fail_over(**options)).status == SUCCEEDED
            recovery, ledgers = site.recovery(), site.ledgers()
            lasted_s = recovery.ended_s - recovery.began_s
            lost, reach_s = sum(e.lost for e in ledgers), max(e.lost_reach_s for e in ledgers)
            print(f"{recovery.kind}: {lasted_s:.1f} s of {recovery.bound_s:.1f} s allowed")
            print(f"{lost} entries lost so far, of the last {reach_s:.1f} s")
            assert lasted_s <= recovery.bound_s
            assert reach_s <= 30.0
            assert len(site.running()) == 100
            paris.wait(30.0)
