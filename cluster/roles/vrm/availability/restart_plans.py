"""The restart plan of a VM in its present state, and the record of why it was shut down."""

from __future__ import annotations

from operator import is_

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import AutostartTurns, Desired, Host, Vm, name_of
from fusion.health.accounts.steps import Step
from fusion.policy.availability.restart_plan import (
    RestartPlan,
    Starter,
    Stop,
    autostart_turns,
    restart_plan,
)


def plan_of(core: Core, vm: Vm) -> RestartPlan:
    """Return how ``vm`` comes back from its last stop, or from a failure if it is running."""
    plan = plan_after(core, vm, _stop_of(core, vm))
    has_turn = plan.is_autostart and core.inventory.cluster(vm.spec.cluster).autostart_gap_s
    turn = _autostart_turns(core).get(vm) if has_turn else None
    return plan if turn is None else plan.with_delay(turn)


def _autostart_turns(core: Core) -> dict[Vm, Step]:
    """Return the turns on all hosts. VMs that have started count, so later ones keep theirs."""
    inventory = core.inventory
    vms, revisions = inventory.vms.values(), inventory.revisions
    kept = inventory.last_turns
    if kept.revision != (revisions.total, revisions.desired):
        kept.revision = revisions.total, revisions.desired
        places = [(name_of(vm.host) or vm.last_host, vm.awaits_host) for vm in vms]
        inputs = revisions.named, revisions.desired, [*inventory.clusters.values()], places
        if kept.inputs != inputs:  # most changes are only those of states
            by_host: dict[tuple[str, str], dict[Vm, RestartPlan]] = {}
            for vm, (host, _) in zip(vms, places, strict=True):
                plan = plan_after(core, vm, _stop_of(core, vm))
                by_host.setdefault((vm.spec.cluster, host), {})[vm] = plan
            kept.inputs, kept.turns = inputs, {}
            for (cluster, host), plans in by_host.items():
                kept.turns.update(autostart_turns(plans, inventory.cluster(cluster), host))
    return kept.turns


def note_shutdown_with_host(core: Core, vm: Vm, stop: Stop) -> None:
    """Record that a host operation has stopped ``vm``. Its next start ends that record."""
    is_started_again = plan_after(core, vm, stop).starter is not Starter.OPERATOR
    _store_stop(core, vm, stop if is_started_again else None)


def is_shut_down_with_host(core: Core, vm: Vm) -> bool:
    return vm.desired is Desired.STOPPED and _stored_stop(core, vm) is not None


def shut_down_with(core: Core, host: Host) -> list[Vm]:
    """Return the VMs that were shut down with ``host``, or are shutting down on it."""
    stopped = (vm for vm in core.inventory.vms.values() if is_shut_down_with_host(core, vm))
    return [vm for vm in stopped if (name_of(vm.host) or vm.last_host) == host.name]


def forget_shutdown(core: Core, vm: Vm) -> None:
    """Leave ``vm`` off, as if an operator had stopped it."""
    _store_stop(core, vm, None)


def forget_shutdown_if_started(core: Core, vm: Vm) -> None:
    if vm.desired is Desired.RUNNING:
        forget_shutdown(core, vm)


def plan_after(core: Core, vm: Vm, stop: Stop) -> RestartPlan:
    inventory = core.inventory
    host = vm.host or inventory.known_host(vm.last_host)
    cluster = inventory.cluster(vm.spec.cluster)
    inputs = vm.spec, cluster, inventory.datacenter, stop, host.spec if host else None
    # The plan of each waiting VM is asked for several times a second. Its inputs are immutable.
    if vm.last_plan is None or not all(map(is_, inputs, vm.last_plan[0])):
        vm.last_plan = inputs, restart_plan(*inputs)
    return vm.last_plan[1]


def _stop_of(core: Core, vm: Vm) -> Stop:
    if vm.awaits_host:
        return Stop.MAINTENANCE
    if vm.desired is Desired.RUNNING:
        return Stop.FAILURE
    return _stored_stop(core, vm) or Stop.ORDER


def _stored_stop(core: Core, vm: Vm) -> Stop | None:
    number = core.store.counter(f"stop of VM {vm.number}", at_first=-1)
    if number >= 0:
        return Stop(number) if number else None
    # Versions up to 0.5 stored the VM's epoch instead.
    epoch = core.store.counter(f"autostart of VM {vm.number} after a shutdown", at_first=-1)
    return Stop.MAINTENANCE if epoch == vm.epoch else None


def _store_stop(core: Core, vm: Vm, stop: Stop | None) -> None:
    if stop is not _stored_stop(core, vm):
        core.store.set_counter(f"stop of VM {vm.number}", stop or 0)
        core.inventory.last_turns = AutostartTurns()
