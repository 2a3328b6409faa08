"""The restart plan of a VM in its present state, and the record of why it was shut down."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Vm
from fusion.policy.availability.restart_plan import RestartPlan, Starter, Stop, restart_plan


def plan_of(core: Core, vm: Vm) -> RestartPlan:
    """Return how ``vm`` comes back from its last stop, or from a failure if it is running."""
    return _plan_after(core, vm, _stop_of(core, vm))


def note_shutdown_with_host(core: Core, vm: Vm, stop: Stop) -> None:
    """Record that a host operation is stopping ``vm``, if anything will start it again.

    The record has the VM's epoch, so the next start of any kind ends it.
    """
    if (
        vm.desired is Desired.RUNNING
        and _plan_after(core, vm, stop).starter is not Starter.OPERATOR
    ):
        with core.store.transaction():
            core.store.set_counter(_epoch_key(vm), vm.epoch)
            core.store.set_counter(_stop_key(vm), stop)


def is_shut_down_with_host(core: Core, vm: Vm) -> bool:
    return vm.desired is Desired.STOPPED and core.store.counter(_epoch_key(vm), -1) == vm.epoch


def forget_shutdown(core: Core, vm: Vm) -> None:
    """Leave ``vm`` off, as if an operator had stopped it."""
    core.store.set_counter(_epoch_key(vm), -1)


def _plan_after(core: Core, vm: Vm, stop: Stop) -> RestartPlan:
    inventory = core.inventory
    host = vm.host or inventory.known_host(vm.last_host)
    cluster = inventory.cluster(vm.spec.cluster)
    return restart_plan(vm.spec, cluster, inventory.datacenter, stop, host.spec if host else None)


def _stop_of(core: Core, vm: Vm) -> Stop:
    if vm.awaits_host:
        return Stop.MAINTENANCE
    if vm.desired is Desired.RUNNING:
        return Stop.FAILURE
    if is_shut_down_with_host(core, vm):  # earlier versions have stored no kind
        return Stop(core.store.counter(_stop_key(vm), at_first=Stop.MAINTENANCE))
    return Stop.ORDER


def _epoch_key(vm: Vm) -> str:
    return f"autostart of VM {vm.number} after a shutdown"


def _stop_key(vm: Vm) -> str:
    return f"{_epoch_key(vm)}: kind"
