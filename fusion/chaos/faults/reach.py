"""Hosts and VMs that a fault hits directly, known before it begins."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from fusion.chaos.faults.kinds import FaultKind, FaultSort
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.uplinks import struck_hosts, uplinks_of
from fusion.hosts.chassis import chassis_of
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class RunningVm:
    """A VM with its host, and the datastores and arrays of its volumes."""

    name: str
    host: str
    stores: frozenset[str] = field(default_factory=frozenset)


@dataclass(frozen=True, slots=True)
class Reach:
    """Names of what a fault hits. ``watched`` are those of the VMs that have clients."""

    hosts: tuple[str, ...]
    vms: tuple[str, ...]
    watched: tuple[str, ...]


#: Kinds that strike all hosts of a process.
_SHARED = (FaultKind.HOST_HANG, FaultKind.NODE_LOSS)


def reach(fault: Fault, datacenter: Datacenter, vms: Iterable[RunningVm]) -> Reach:
    """Return what ``fault`` hits among ``vms``, which run.

    The VRM, the gateway and the arbiter carry no VMs. Without the gateway, clients have no answers.
    """
    targets = frozenset(fault.targets)
    clients = {vm for client in datacenter.clients for vm in client.vms}
    hosts = _hosts(fault, datacenter)
    blind = fault.kind.spec.only_target == "gateway"
    hit = [
        vm.name
        for vm in vms
        if vm.host in hosts
        or vm.name in targets
        or vm.stores & targets
        or (blind and vm.name in clients)
    ]
    return Reach(hosts, tuple(hit), tuple(name for name in hit if name in clients))


def _hosts(fault: Fault, datacenter: Datacenter) -> tuple[str, ...]:
    struck = set(fault.targets)
    if fault.kind is FaultKind.SITE_LOSS and datacenter.name in struck:
        return tuple(host.name for host in datacenter.hosts)
    if fault.kind.spec.sort is FaultSort.UPLINK:
        struck |= struck_hosts(fault, uplinks_of(datacenter))
    if fault.kind in _SHARED:
        for chassis in chassis_of(datacenter):
            names = {host.name for host in chassis.hosts}
            if names & struck:
                struck |= names
    return tuple(host.name for host in datacenter.hosts if host.name in struck)
