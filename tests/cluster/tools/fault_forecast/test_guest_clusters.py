"""A forecast knows which member of a guest cluster is active."""

import pytest

from cluster.tools.fault_forecast.forecast import forecast
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.cluster.tools.fault_forecast.datacenter import read_site
from tests.support.availability.guest_clusters import clustered, formed
from tests.support.commands.single_role import result_alone
from tests.support.plugins.seeded_tests import rest_at_night


@pytest.mark.parametrize(
    ("vm", "silent_s"),
    rest_at_night([("db-2", pytest.approx(6.0, abs=1.0)), ("db-1", None)]),
    ids=["active", "standby"],
)
def test_clients_wait_for_the_host_of_the_member_that_is_active_now(vm, silent_s):
    with formed(clustered()) as there:
        there.switch()
        there.site.wait(2.0)
        now, host = read_site(there.site), there.host(vm)
    found = result_alone(forecast, now, Fault(FaultKind.HOST_CRASH, 0, 0, (host,)))
    assert [each.silent_s for each in found.vms] == [silent_s]
