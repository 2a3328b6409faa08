"""A host that is switched on before the VRM has found that it lost its power."""

from __future__ import annotations

import grpc
import pytest

from cluster.rpc.v1 import vrm_pb2
from tests.support.ha_world import disk_vm, stored
from tests.support.site import NORMAL, Site, site


def switch_on(place: Site, host: str) -> vrm_pb2.Task:
    order = vrm_pb2.PowerHostOrder(host=host, action=vrm_pb2.POWER_ACTION_ON)
    return place.order(lambda: place.vrm.PowerHost(order))


@pytest.mark.parametrize("after_s", [0.0, 1.0, 5.0, 30.0])
def test_it_boots_and_its_vms_run_again(after_s: float) -> None:
    with site(stored([disk_vm("a"), disk_vm("b")], hosts=2)) as place:
        place.world.kill_host("cna-01")
        place.wait(after_s)
        switch_on(place, "cna-01")
        assert place.host_states()["cna-01"] == NORMAL
        place.settle()
        assert place.finish(settled=True) == []


def test_a_host_that_has_power_is_refused() -> None:
    with site(stored([disk_vm("a")], hosts=1)) as place:
        with pytest.raises(grpc.aio.AioRpcError) as refused:
            switch_on(place, "cna-01")
        assert "it has power; reboot it to restart it" in str(refused.value.details())
        assert place.all_run()
