"""Services of datacenters whose file names none."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec
from fusion.spec import Datacenter


def services_of(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a service for each group of VMs that has clients, if its file
    names none. Any VM of the group can answer.
    """
    if datacenter.services:
        return datacenter
    served = {client.vm for client in datacenter.clients}
    groups: dict[str, list[str]] = {}
    for planned in datacenter.vms:
        if planned.spec.name in served:
            groups.setdefault(planned.group, []).append(planned.spec.name)
    every = [planned.spec.name for planned in datacenter.vms]
    found = tuple(_service(vms, every) for vms in groups.values())
    return replace(datacenter, services=found)


def _service(vms: Sequence[str], every: Sequence[str]) -> ServiceSpec:
    """Return the service of a group, with the name of its VMs without their number."""
    name = vms[0].rstrip("0123456789").rstrip("-_.") or vms[0]
    exact = [vm for vm in every if vm.startswith(name)] == [*vms] and len(vms) > 1
    text = f"{name}*" if exact else ", ".join(vms)
    return ServiceSpec(name, (ServiceGroup(GroupKind.ANY, text, tuple(vms)),))
