"""Recommendations that wait for an operator: they fit the state, or are refused."""

from __future__ import annotations

import grpc
import pytest

from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from fusion.settings.balancing import Automation
from tests.support.placement.balanced_datacenter import often_planned_datacenter
from tests.support.placement.balancing_world import Balanced, balanced, crowded


def pause_vm(cluster: Balanced, first: pb.Recommendation) -> str:
    vrm = cluster.place.vrm
    cluster.place.order(lambda: vrm.PauseVm(vrm_pb2.VmOrder(vm=first.vm)))
    return f"VM {first.vm_name} is paused"


def switch_destination_off(cluster: Balanced, first: pb.Recommendation) -> str:
    order = vrm_pb2.PowerHostOrder(host=first.destination, action=vrm_pb2.POWER_ACTION_OFF)
    cluster.place.order(lambda: cluster.place.vrm.PowerHost(order))
    return f"{first.destination} is powered-off"


@pytest.mark.parametrize("change", [pause_vm, switch_destination_off])
def test_a_move_that_became_impossible_is_outdated(change: object) -> None:
    with balanced(crowded(Automation.MANUAL)) as cluster:
        first, *_ = cluster.run()
        why = change(cluster, first)  # type: ignore[operator]
        with pytest.raises(grpc.aio.AioRpcError) as refused:
            cluster.apply(first.number)
        assert refused.value.details() == f"recommendation {first.number} is outdated: {why}"


def test_no_move_goes_to_a_host_that_is_about_to_be_switched_off() -> None:
    """Some VMs are moved by hand, and hosts are switched off automatically."""
    with balanced(often_planned_datacenter()) as cluster:

        def unneeded() -> list[pb.Recommendation]:
            return [each for each in cluster.recommendations() if each.action == "power-off"]

        cluster.place.until(unneeded, "a host that is not needed")
        off = unneeded()
        made = [e for e in cluster.recommendations() if e.created_s == off[0].created_s]
        assert any(each.state == "open" for each in made)
        assert not {each.host for each in off} & {each.destination for each in made}
