"""A protected VM whose hosts and VRM lose their power together."""

import pytest

from cluster import Datacenter
from tests.support.experiments.lab_experiments import HOSTS, LAB, db_with


def test_its_failover_is_dated_from_the_power_cut():
    file = LAB | db_with(fault_tolerance=True) | {"hosts": [HOSTS | {"boot": "20s"}]}
    with Datacenter.simulate(file) as dc:
        dc.run(5)
        cut_s = dc.now
        with dc.fault("site_loss", "lab"):
            dc.run(30)
        dc.run(60)
        (failover,) = dc.failovers
        assert failover.last_seen_s == pytest.approx(cut_s, abs=0.1)
