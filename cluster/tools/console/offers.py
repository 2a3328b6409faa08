"""Orders that a VM or a host would accept as it is now, by the tables of the model."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from cluster.api.connection import Connection
from cluster.api.operations.fault_tolerance import list_pairs
from cluster.api.operations.hosts import host_state
from cluster.api.operations.networks import list_ports
from cluster.api.operations.vm_settings import NewVmSettings
from cluster.api.operations.vm_snapshots import list_snapshots
from cluster.api.operations.vms import vm_state
from cluster.api.values import size
from cluster.telemetry.state_history.sections.inventory import size_at_restart
from cluster.tools.console.orders import Json
from fusion.errors import NotFound, Refused
from fusion.hosts.states import TRANSITIONS as HOST_STEPS
from fusion.hosts.states import HostEvent, HostState
from fusion.vms.states import TRANSIENT, VmAction, VmState
from fusion.vms.states import TRANSITIONS as VM_STEPS

VM_ACTIONS: Mapping[str, VmAction] = {
    "vm.start": VmAction.START,
    "vm.wake": VmAction.WAKE,
    "vm.resume": VmAction.RESUME,
    "vm.migrate": VmAction.MIGRATE,
    "vm.reboot": VmAction.REBOOT,
    "vm.stop": VmAction.STOP,
    "vm.pause": VmAction.PAUSE,
    "vm.hibernate": VmAction.HIBERNATE,
    "vm.force-reboot": VmAction.FORCE_REBOOT,
    "vm.force-stop": VmAction.FORCE_STOP,
    "vm.delete": VmAction.DELETE,
}

HOST_EVENTS: Mapping[str, HostEvent] = {
    "host.power-on": HostEvent.POWERED_ON,
    "host.enter-maintenance": HostEvent.ENTERED_MAINTENANCE,
    "host.exit-maintenance": HostEvent.LEFT_MAINTENANCE,
    "host.reboot": HostEvent.POWERED_OFF,
    "host.power-off": HostEvent.POWERED_OFF,
}

#: Orders that are only clutter beside another one: a hibernated VM is woken, not started.
_INSTEAD = {"vm.start": "vm.wake"}

#: Orders that a VM with a standby refuses.
_ALONE = frozenset({"vm.hibernate", "snapshot.create", "vm.clone"})


def vm_offers(state: VmState, *, failing_over: bool, protected: bool) -> list[str]:
    """Return the orders that a VM would accept."""
    if failing_over:
        return ["vm.stop"]  # cancels its restart
    steps = VM_STEPS[state]
    found = [name for name, action in VM_ACTIONS.items() if action in steps]
    if state in (VmState.RUNNING, VmState.STOPPED):
        found += ["snapshot.create", "vm.clone", "vm.resize"]
    if state is VmState.RUNNING:
        found.append("vm.switch" if protected else "vm.protect")
    if protected:
        found.append("vm.unprotect")
    barred = {name for name, instead in _INSTEAD.items() if instead in found}
    barred |= _ALONE if protected else set()
    return [name for name in found if name not in barred]


def host_offers(state: HostState, *, standby: bool) -> Iterator[str]:
    """Yield the orders that a host would accept."""
    for name, event in HOST_EVENTS.items():
        if event in HOST_STEPS[state] or (standby and name == "host.power-off"):
            yield name
    if state is HostState.MAINTENANCE:
        yield "host.remove"


def new_vm_defaults() -> Json:
    """Return the values with which the form of a new VM starts: those of ``fusion vm create``."""
    usual = NewVmSettings()
    return {"vcpus": usual.vcpus, "memory": size(usual.memory, "memory"), "percent": usual.percent}


async def describe_vm(connection: Connection, name: str) -> Json:
    """Return a VM as it is, with its snapshots and the orders that it would accept."""
    found = await connection.vms([name])
    if not found:
        raise NotFound(f"VM {name} not found; it may have been deleted")
    (vm,) = found
    state = VmState(vm_state(vm))
    pairs = await list_pairs(connection, vm.id)
    snapshots = await list_snapshots(connection, vm.id)
    offers = vm_offers(state, failing_over=vm.failing_over, protected=bool(pairs))
    try:
        ports = {it["name"]: it["port_group"] for it in await list_ports(connection, vm.spec.name)}
    except Refused:  # there is no distributed switch
        ports = {}
    return {
        "id": vm.id,
        "name": vm.spec.name,
        "state": state,
        "host": vm.host,
        "cluster": vm.spec.cluster,
        "size": {"vcpus": vm.spec.vcpus, "memory": vm.spec.memory_bytes},
        "size_at_restart": size_at_restart(vm),
        "has_local_disks": any(volume.host for volume in vm.spec.volumes),
        "standby": pairs[0]["standby"] or "" if pairs else "",
        "snapshots": [
            {
                "name": each["name"],
                "taken": each["taken_s"],
                "memory": each["memory"],
                "ready": each["state"] == "ready",
                "returns": each["state"] == "ready"
                and not pairs
                and state not in TRANSIENT
                and (each["memory"] or state is VmState.STOPPED),
            }
            for each in snapshots
        ],
        "ports": ports,
        "offers": [*offers, "vm.set-port-group"] if ports else offers,
    }


async def describe_host(connection: Connection, name: str) -> Json:
    """Return a host as it is, with the orders that it would accept."""
    found = await connection.hosts([name])
    if not found:
        raise NotFound(f"host {name} not found")
    (host,) = found
    state = HostState(host_state(host))
    return {
        "name": name,
        "state": "on standby" if host.standby else state,
        "vms": host.vms,
        "cluster": host.spec.cluster,
        "offers": [*host_offers(state, standby=host.standby), "host.roll-maintenance", "host.add"],
    }
