"""Services whose groups have the VMs that exist now."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.rpc.v1.services_pb2 import Service
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec


def with_members(services: Sequence[ServiceSpec], vms: Collection[str]) -> tuple[ServiceSpec, ...]:
    """Return ``services`` with ``vms`` only: those that belonged to them, and new ones whose names
    fit.
    """

    def group_now(group: ServiceGroup) -> ServiceGroup:
        if group.service:
            return group
        wanted = [part.strip() for part in group.text.split(",")]
        ours = [vm for vm in group.vms if vm in vms]
        new = (vm for vm in vms if any(fnmatchcase(vm, each) for each in wanted))
        found = tuple(dict.fromkeys((*ours, *new)))
        least = {GroupKind.ALL: len(found), GroupKind.MAJORITY: len(found) // 2 + 1}
        return replace(group, vms=found, least=least.get(group.kind, group.least))

    def service_now(service: ServiceSpec) -> ServiceSpec:
        needs, wants = (tuple(map(group_now, each)) for each in (service.needs, service.wants))
        return replace(service, needs=needs, wants=wants)

    return tuple(map(service_now, services))


def without_need_of(
    services: Sequence[ServiceSpec], vms: Collection[str]
) -> tuple[ServiceSpec, ...]:
    """Return ``services`` as if ``vms`` always answered. A group still needs one of its others."""

    def remaining(groups: Sequence[ServiceGroup]) -> Iterator[ServiceGroup]:
        for group in groups:
            others = tuple(vm for vm in group.vms if vm not in vms)
            answering = len(group.vms) - len(others)
            if not answering:
                yield group
            elif others:
                yield replace(group, vms=others, least=max(group.least - answering, 1))

    return tuple(
        replace(it, needs=tuple(remaining(it.needs)), wants=tuple(remaining(it.wants)))
        for it in services
    )


def with_leaders(services: Sequence[ServiceSpec], now: Iterable[Service]) -> list[ServiceSpec]:
    """Return ``services`` with their present leaders first, so that those lead after a launch."""
    leaders = {(each.name, it.group): it.vm for each in now for it in each.leaders}

    def groups_now(name: str, groups: Sequence[ServiceGroup]) -> tuple[ServiceGroup, ...]:
        return tuple(
            replace(group, vms=tuple(dict.fromkeys((leader, *group.vms))))
            if (leader := leaders.get((name, str(group))))
            else group
            for group in groups
        )

    return [
        replace(it, needs=groups_now(it.name, it.needs), wants=groups_now(it.name, it.wants))
        for it in services
    ]
