"""Specification of services: the VMs that each needs to answer its users."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum

#: Share of the time in which a service has to answer, unless its file says otherwise.
USUAL_OBJECTIVE = 0.9995


class GroupKind(StrEnum):
    """Number of VMs of a group that have to answer."""

    ANY = "any"
    ALL = "all"
    AT_LEAST = "at_least"
    MAJORITY = "majority"
    PRIMARY = "primary"  # the one that leads
    SERVICE = "service"  # another service, in place of VMs


@dataclass(frozen=True, slots=True)
class ServiceGroup:
    """VMs of which a service needs ``least``, or another service.

    For ``takeover_s`` after a VM fell silent, its share of the users still asks it. ``over`` names
    the traffic whose requests show whether a VM answers; without it, its clients do.
    """

    kind: GroupKind
    text: str  # as it is written in the file
    vms: tuple[str, ...] = ()
    least: int = 1
    takeover_s: float = 0.0
    over: str = ""
    service: str = ""

    @property
    def led(self) -> bool:
        """Whether one VM leads, and the others cannot answer in its place until it is replaced."""
        return self.kind is GroupKind.PRIMARY or (
            self.kind is GroupKind.MAJORITY and self.takeover_s > 0
        )

    def __str__(self) -> str:
        return f"{self.kind.replace('_', ' ')} {self.text}"


@dataclass(frozen=True, slots=True)
class ServiceSpec:
    """A service. Without ``needs`` it is down; without ``wants`` it is degraded.

    ``objective`` is the share of the time for which users are to have answers.
    """

    name: str
    needs: tuple[ServiceGroup, ...]
    wants: tuple[ServiceGroup, ...] = ()
    objective: float = USUAL_OBJECTIVE

    @property
    def groups(self) -> tuple[ServiceGroup, ...]:
        return (*self.needs, *self.wants)

    @property
    def asked(self) -> tuple[tuple[str, str], ...]:
        """The VMs of its groups, each with the traffic over which it is asked."""
        return tuple((vm, group.over) for group in self.groups for vm in group.vms)

    @property
    def vms(self) -> tuple[str, ...]:
        """The VMs of its groups, without those of other services."""
        return tuple(dict.fromkeys(vm for group in self.groups for vm in group.vms))


def format_group(reason: str) -> str:
    """Return a group for a sentence: ``any db`` is just ``db``. Records keep the file's form."""
    reason = re.sub(r"^(any|all) (?!all$)(?=[^\s,*?\[{]+$)", "", reason)
    return re.sub(r"^majority ", "a majority of ", re.sub(r"^at least ", "enough of ", reason))


def in_order(services: Iterable[ServiceSpec]) -> list[ServiceSpec]:
    """Return ``services`` after those that they need. Raises ``ValueError`` with a circle."""
    known = {service.name: service for service in services}
    found: dict[str, ServiceSpec] = {}

    def add(service: ServiceSpec, above: tuple[str, ...]) -> None:
        if service.name in above:
            raise ValueError(" → ".join((*above[above.index(service.name) :], service.name)))
        for group in service.groups:
            if group.service and group.service not in found:
                add(known[group.service], (*above, service.name))
        found[service.name] = service

    for service in known.values():
        if service.name not in found:
            add(service, ())
    return list(found.values())


class Dependencies:
    """Index of services by name, for questions about many of them."""

    def __init__(self, services: Iterable[ServiceSpec]) -> None:
        self.by_name = {service.name: service for service in services}

    def with_needed(self, name: str) -> list[ServiceSpec]:
        """Return a service, and all others on which it depends."""
        names = [name]
        for each in names:  # grows meanwhile
            for group in self.by_name[each].groups:
                if group.service and group.service not in names:
                    names.append(group.service)
        return [self.by_name[each] for each in names]

    def groups_of(self, name: str) -> list[ServiceGroup]:
        """Return the groups of VMs of a service, and of all other services on which it depends."""
        groups = (group for service in self.with_needed(name) for group in service.groups)
        return [group for group in groups if not group.service]

    def vms_of(self, name: str) -> tuple[str, ...]:
        """Return the VMs of a service, and of all other services on which it depends."""
        return vms_of(self.with_needed(name))


def with_needed(name: str, services: Iterable[ServiceSpec]) -> list[ServiceSpec]:
    """Return ``Dependencies.with_needed`` for a single question."""
    return Dependencies(services).with_needed(name)


def groups_of(name: str, services: Iterable[ServiceSpec]) -> list[ServiceGroup]:
    """Return ``Dependencies.groups_of`` for a single question."""
    return Dependencies(services).groups_of(name)


def has_majority(services: Iterable[ServiceSpec]) -> bool:
    groups = (group for service in services for group in service.groups)
    return any(group.kind is GroupKind.MAJORITY for group in groups)


def vms_of(services: Iterable[ServiceSpec]) -> tuple[str, ...]:
    """Return the VMs of all ``services``."""
    return tuple(dict.fromkeys(vm for service in services for vm in service.vms))
