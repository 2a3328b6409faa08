"""Requests to protect VMs that cannot be protected: each is refused, and changes nothing."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.convert import pair_to_message
from cluster.rpc.v1 import pairs_pb2, vrm_pb2
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from fusion.settings.fault_tolerance import PairSettings
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.site import Site, site


def refusal(there: Site, vm: str, host: str = "", settings: PairSettings | None = None) -> str:
    """Request a standby; return why it is refused."""
    stub = FaultToleranceStub(there.channel)
    order = pairs_pb2.ProtectVmOrder(
        request_id=f"{vm} {host} {settings}",
        vm=vm,
        host=host,
        settings=pair_to_message(settings or PairSettings()),
    )

    async def ask() -> None:
        await stub.ProtectVm(order)

    with pytest.raises(grpc.aio.AioRpcError) as refused:
        there.world.run(ask())
    return refused.value.details() or ""


def test_impossible_standbys_are_refused() -> None:
    vms = [
        disk_vm("web"),
        disk_vm("moving"),
        disk_vm("stopped"),
        replace(disk_vm("gpu"), gpu="gpu-0"),
        replace(disk_vm("pinned"), pinned_to="cna-01"),
        replace(disk_vm("protected"), fault_tolerance=PairSettings()),
        replace(disk_vm("diskless"), volumes=()),
    ]
    with site(stored(vms)) as there:
        there.wait(5.0)

        def order(method: str, request: object) -> Callable[[], object]:
            return lambda: getattr(there.vrm, method)(request)

        there.order(order("StopVm", vrm_pb2.VmOrder(request_id="stop", vm="stopped")))
        there.ask(order("MigrateVm", vrm_pb2.MigrateVmOrder(request_id="move", vm="moving")))
        before, here = there.vms(), there.vms()["web"].host
        for found, words in (
            (refusal(there, "stopped"), "is stopped, and only running VMs can have a standby"),
            (refusal(there, "moving"), "is migrating; wait for the migration to finish"),
            (refusal(there, "gpu"), "uses a host GPU can't have a standby"),
            (refusal(there, "pinned"), "is pinned to cna-01 can't have a standby"),
            (refusal(there, "protected"), "is already protected"),
            (refusal(there, "diskless"), "has no volumes"),
            (refusal(there, "wbe"), "did you mean web"),
            (refusal(there, "web", host=here), f"is already on {here}"),
            (refusal(there, "web", host="cna-99"), "host 'cna-99' not found"),
            (refusal(there, "web", settings=PairSettings(0.001, 0.5)), "must be from 10ms to 10s"),
            (refusal(there, "web", settings=PairSettings(0.3, 0.5)), "must be from 600ms"),
        ):
            assert words in found
        after = there.vms()
        assert {name: vm.spec for name, vm in after.items()} == {
            name: vm.spec for name, vm in before.items()
        }


def test_a_standby_needs_a_second_host() -> None:
    with site(stored([disk_vm("web")], hosts=1)) as there:
        assert "has no other host for VM web" in refusal(there, "web")
        assert not there.vms()["web"].spec.HasField("fault_tolerance")
