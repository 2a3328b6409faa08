"""A forecast has each FT standby on its present host."""

import pytest

from cluster import Datacenter
from tests.support.experiments.lab_experiments import LAB, db_with

PROTECTED = LAB | db_with(boot="10s") | {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}


@pytest.mark.parametrize("standby", ["h2", "h3"])
@pytest.mark.parametrize("second_loss", ["h2", "h3"])
def test_the_vm_only_restarts_if_its_standby_is_lost_too(standby, second_loss):
    with Datacenter.simulate(PROTECTED) as dc:
        dc.vms["db"].protect(to=standby)
        forecast_s = sum(it.lost_s for it in dc.forecast("host_crash", "h1", second_loss).services)
        dc.fault("host_crash", "h1", second_loss)
        dc.run(40)
        assert (dc.services["shop"].lost_s > 10) == (second_loss == standby)
        assert forecast_s == pytest.approx(dc.services["shop"].lost_s, abs=4)


def test_an_incomplete_standby_is_named():
    with Datacenter.simulate(PROTECTED) as dc:
        dc.vms["db"].protect(wait=False)
        dc.run(0.05)
        notes = dc.forecast("host_crash", "h1").notes
    assert "db is still being copied to an FT standby, and treated as protected" in notes
