"""Capacity that is kept free for failures is there for them."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.rpc.v1 import vrm_pb2
from fusion.spec import Admission, AdmissionKind, ClusterSpec, Datacenter
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.site import Site, site

GUARDED = ClusterSpec("production", admission=Admission(AdmissionKind.SLOTS))


def datacenter() -> Datacenter:
    """Return four hosts for three VMs each, with six VMs; two can run on the first host only."""
    specs = [disk_vm(f"web-{n}", gib=5) for n in range(6)]
    specs[:2] = [replace(spec, pinned_to="cna-01") for spec in specs[:2]]
    return stored(specs, hosts=4, cluster=GUARDED)


def lose_pinned(here: Site) -> None:
    here.world.kill_host("cna-01")
    here.until(lambda: any(e.kind == "vm.failover.waits" for e in here.events()), "a restart")


def create(here: Site) -> vrm_pb2.Task:
    request = vrm_pb2.CreateVmRequest(start=True)
    request.spec.CopyFrom(here.vms()["web-5"].spec)
    request.spec.name = "new"
    return here.ask(lambda: here.vrm.CreateVm(request))


def test_no_new_vm_gets_the_capacity_for_vms_that_wait_for_a_restart() -> None:
    with site(datacenter()) as here:
        lose_pinned(here)
        with pytest.raises(grpc.aio.AioRpcError, match="would not have enough failover capacity"):
            create(here)
        here.world.run(here.world.supply.on("cna-01"))
        here.settle()


def test_a_vm_that_starts_where_no_capacity_is_left_is_found() -> None:
    unchecked = (
        replaced(AdmissionControl, "check", lambda _: lambda *_: None),
        replaced(AdmissionControl, "refuse", lambda _: lambda *_, **__: {}),
    )
    with unchecked[0], unchecked[1], site(datacenter()) as here:
        lose_pinned(here)
        here.end(create(here))
        (found,) = here.found
        assert found.invariant == "only failures use reserved capacity"
        assert "was started, and cluster production has 6 slots" in found.text
