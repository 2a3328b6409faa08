"""Services of datacenters whose file names none."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from enum import StrEnum

from fusion.health.host_vms import watched_vms
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from fusion.spec import Datacenter


class Basis(StrEnum):
    """Origin of the services of a survey."""

    FILE = "file"
    CLIENTS = "clients"  # one for each group of VMs with clients
    VMS = "vms"  # one for each running VM


def basis_of(datacenter: Datacenter) -> Basis:
    """Return from what ``services_of`` takes the services of ``datacenter``."""
    if datacenter.services:
        return Basis.FILE
    served = {client.vm for client in datacenter.clients}
    return Basis.CLIENTS if any(vm.spec.name in served for vm in datacenter.vms) else Basis.VMS


def services_of(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with services, if its file names none: one for each group of VMs that
    has clients, of which any VM can answer. Without clients, each running VM is one.
    """
    match basis_of(datacenter):
        case Basis.CLIENTS:
            return replace(datacenter, services=_of_clients(datacenter))
        case Basis.VMS:
            running = watched_vms(datacenter)
            return replace(datacenter, services=tuple(map(_of_vm, running)))
    return datacenter


def _of_vm(vm: str) -> ServiceSpec:
    return ServiceSpec(vm, (ServiceGroup(GroupKind.ANY, vm, (vm,)),))


def _of_clients(datacenter: Datacenter) -> tuple[ServiceSpec, ...]:
    served = {client.vm for client in datacenter.clients}
    groups: dict[str, list[str]] = {}
    for planned in datacenter.vms:
        if planned.spec.name in served:
            groups.setdefault(planned.group, []).append(planned.spec.name)
    every = [planned.spec.name for planned in datacenter.vms]
    found = [_service(vms, every, datacenter.guest_defaults.takeover_s) for vms in groups.values()]
    # Entries of single VMs, as in imports, may differ in their number only.
    names = Counter(each.name for each in found)
    return tuple(
        replace(each, name=each.vms[0]) if names[each.name] > 1 else each for each in found
    )


def _service(vms: Sequence[str], every: Sequence[str], takeover_s: float) -> ServiceSpec:
    """Return the service of a group, with the name of its VMs without their number."""
    name = vms[0].rstrip("0123456789").rstrip("-_.") or vms[0]
    exact = len(vms) > 1 and [vm for vm in every if vm.startswith(name)] == [*vms]
    text = f"{name}*" if exact else ", ".join(vms)
    return ServiceSpec(
        name, (ServiceGroup(GroupKind.ANY, text, tuple(vms), takeover_s=takeover_s),)
    )
