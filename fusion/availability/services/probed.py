"""Probes as experiments measure them: as clients, and as members of services."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from fusion.settings.services import Dependencies, ServiceSpec
from fusion.spec import ClientSpec, Datacenter, Durability


def probe_clients(datacenter: Datacenter) -> tuple[ClientSpec, ...]:
    """Return a client for each probe. It has the name of the probe in place of a VM."""
    return tuple(
        ClientSpec(f"probe {it.name}", it.name, it.every_s, it.timeout_s, durability=Durability.RAM)
        for it in (datacenter.programs.probes if datacenter.programs else ())
    )


def with_probes(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with its probes as the last clients, and with their services."""
    if datacenter.programs is None:
        return datacenter
    return replace(
        datacenter,
        clients=(*datacenter.clients, *probe_clients(datacenter)),
        services=(*datacenter.services, *datacenter.programs.services),
    )


def probed(services: Sequence[ServiceSpec], probes: Collection[str]) -> tuple[ServiceSpec, ...]:
    """Return the services that depend on any of ``probes``, also through other services."""
    dependencies = Dependencies(services)
    return tuple(
        service
        for service in services
        if any(vm in probes for vm in dependencies.vms_of(service.name))
    )
