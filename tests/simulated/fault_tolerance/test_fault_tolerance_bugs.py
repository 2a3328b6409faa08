"""Proof that the invariants on protected VMs detect errors of the protocol."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

import pytest

from cluster.roles.agent.fault_tolerance import primary
from cluster.roles.agent.fault_tolerance.standby import Standby
from cluster.roles.agent.vms.output_gate import OutputGate
from cluster.roles.vrm.availability.fencing import Fencing
from cluster.roles.vrm.fault_tolerance.keeper import PairKeeper
from cluster.roles.vrm.inventory.pair_log import Pair
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.parties import ARBITER
from cluster.simulated.invariants import Violation
from fusion.settings.fault_tolerance import PairSettings
from tests.simulated.bugs import restarts_too_early
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.protected_datacenter import Protected, protected_datacenter, watched

Planted = Callable[[], AbstractContextManager[None]]


def answers_at_once() -> AbstractContextManager[None]:
    """Output does not wait for the acknowledgement of its checkpoint."""

    async def pass_output(gate: OutputGate, checkpoint: int) -> None:
        """Let all output leave."""

    return replaced(OutputGate, "pass_output", lambda _: pass_output)


def keeps_the_first_checkpoint() -> AbstractContextManager[None]:
    """A standby acknowledges checkpoints that it does not apply."""

    def make(true: Any) -> Any:
        def apply(copy: Standby, checkpoint: Any) -> bool:
            kept = copy._ram, copy._last
            whole: bool = true(copy, checkpoint)
            if kept[0] is not None:
                copy._ram, copy._last = kept
            return whole

        return apply

    return replaced(Standby, "_apply", make)


def goes_on_unasked() -> AbstractContextManager[None]:
    """A primary makes the VM its own without the home array, so that its standby gets it too."""
    honest = primary.request_hand_over

    async def request_hand_over(
        arrays: Any, home: str, request: storage_pb2.HandOverRequest, *, clock: Any, **more: Any
    ) -> tuple[storage_pb2.HandOverReply, float]:
        if request.from_epoch == 1:  # the pair begins
            return await honest(arrays, home, request, clock=clock, **more)
        epoch = request.to_epoch
        return storage_pb2.HandOverReply(granted=True, epoch=epoch, lease_s=9.0), clock.now()

    return replaced(primary, "request_hand_over", lambda _: request_hand_over)


def restarts_what_a_standby_has() -> AbstractContextManager[None]:
    """High availability restarts a VM whose host died, although its standby is about to go on."""

    async def has_lost_copy(*_: Any) -> bool:
        return True

    return replaced(PairKeeper, "_has_lost_copy", lambda _: has_lost_copy)


def restarts_at_a_reserved_epoch() -> AbstractContextManager[None]:
    """High availability takes the epoch that was reserved for the standby, and asks no array."""

    async def take_from_both(keeper: PairKeeper, pair: Pair, primary: Host, _: str) -> None:
        pair.vm.epoch_reserved = pair.epochs.taken - 2  # for the fence
        keeper._record_end(pair)
        keeper._fail_over(pair, primary)

    return replaced(PairKeeper, "_take_from_both", lambda _: take_from_both)


def fences_the_home_array_only() -> AbstractContextManager[None]:
    """High availability waits for the array that decides on the owner, and not for the others."""

    async def fence(fencing: Fencing, vm: Vm, has_ended: object = None) -> None:
        await fencing.core.clock.sleep(await fencing._request(vm.spec.arrays[0], vm))

    return replaced(Fencing, "fence", lambda _: fence)


def kill_the_primary(site: Protected) -> None:
    site.world.kill_host(site.pair().primary)
    site.run_for(25.0)


def cut_the_pair(site: Protected) -> None:
    site.cut_pair()
    site.run_for(12.0)


def lose_the_standby_for_a_time(site: Protected) -> None:
    """Kill the primary, and bring the standby back while the VM boots elsewhere."""
    pair = site.pair()
    reconnect = site.disconnect(pair.standby)
    site.world.kill_host(pair.primary)
    site.run_for(10.0)
    reconnect()
    site.run_for(5.0)


def kill_both(site: Protected) -> None:
    pair = site.pair()
    site.world.kill_host(pair.standby)
    site.world.kill_host(pair.primary)
    site.run_for(20.0)


def disconnect_an_unprotected_vm(site: Protected) -> None:
    """Cut the primary off once its standby is dead, so that it does not count as isolated."""
    pair = site.pair()
    site.world.kill_host(pair.standby)
    site.run_for(0.8)
    site.disconnect(pair.primary, but=[ARBITER])
    site.run_for(12.0)


@pytest.mark.planted
@pytest.mark.parametrize(
    ("bug", "arrays", "act", "invariant"),
    [
        (answers_at_once, 1, kill_the_primary, "protected VMs lose no entry"),
        (keeps_the_first_checkpoint, 1, kill_the_primary, "protected VMs lose no entry"),
        (goes_on_unasked, 1, cut_the_pair, "at most one instance of a VM acts"),
        (
            restarts_at_a_reserved_epoch,
            1,
            lose_the_standby_for_a_time,
            "at most one instance of a VM acts",
        ),
        (fences_the_home_array_only, 2, kill_both, "fenced copies are barred on all arrays"),
        (
            restarts_too_early.planted,
            1,
            disconnect_an_unprotected_vm,
            "at most one instance of a VM acts",
        ),
    ],
)
def test_invariants_detect(
    bug: Planted, arrays: int, act: Callable[[Protected], None], invariant: str
) -> None:
    found: list[Violation] = []
    with bug(), watched(protected_datacenter(arrays=arrays), found) as site:
        act(site)
    assert invariant in {violation.invariant for violation in found}


def test_high_availability_leaves_a_vm_to_its_standby() -> None:
    slow = protected_datacenter(PairSettings(timeout_s=10.0))
    found: list[Violation] = []
    with watched(slow, found) as site:
        kill_the_primary(site)
        assert site.lost() == 0
    assert found == []
    with restarts_what_a_standby_has(), watched(slow, found) as site:
        kill_the_primary(site)
        assert site.lost() > 0


@pytest.mark.parametrize("act", [kill_both, cut_the_pair, lose_the_standby_for_a_time])
def test_the_protocol_itself_violates_nothing(act: Callable[[Protected], None]) -> None:
    found: list[Violation] = []
    with watched(protected_datacenter(), found) as site:
        act(site)
    assert found == []
