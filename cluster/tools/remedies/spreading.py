"""Limits of spreading a group of VMs over failure domains, which are hosts or racks."""

from __future__ import annotations

import math
from collections.abc import Collection, Set
from dataclasses import dataclass

from fusion.settings.services import GroupKind, ServiceGroup
from fusion.spec import Datacenter

_ORDINALS = {2: "second", 3: "third", 4: "fourth", 5: "fifth"}


@dataclass(frozen=True, slots=True)
class Spread:
    """A group that can spare a VM, spread evenly over the ``usable`` of all ``domains``."""

    group: ServiceGroup
    is_of_racks: bool
    domains: int
    usable: int

    @staticmethod
    def of(
        group: ServiceGroup,
        datacenter: Datacenter,
        *,
        is_of_racks: bool,
        usable_hosts: Collection[str] | None = None,
    ) -> Spread:
        """Return the spread over the group's clusters; by default, all their hosts are usable."""
        clusters = {vm.spec.cluster for vm in datacenter.vms if vm.spec.name in group.vms}
        hosts = (host for host in datacenter.hosts if host.cluster in clusters)
        domain_of = {host.name: host.rack if is_of_racks else host.name for host in hosts}
        usable = {it for host, it in domain_of.items() if not usable_hosts or host in usable_hosts}
        return Spread(group, is_of_racks, len(set(domain_of.values())), max(len(usable), 1))

    @property
    def most_lost(self) -> int:
        """The number of VMs in the fullest domain."""
        return math.ceil(len(self.group.vms) / self.usable)

    @property
    def missing_domains(self) -> int:
        """The number of further domains with which the group survives the loss of any one."""
        spare = len(self.group.vms) - self.group.least
        return max(math.ceil(len(self.group.vms) / spare) - self.usable, 0)

    def advice(self) -> str:
        """Return advice on the missing domains; empty if a keep-apart rule is enough."""
        missing = self.missing_domains
        if not missing:
            return ""
        total = self.domains + missing
        one = f"a {_ORDINALS.get(total, 'further')} failure domain"
        added = one if missing == 1 else f"{missing} failure domains"
        noun = "racks" if self.is_of_racks else "hosts"
        return f"add {added} and spread the VMs across {total} {noun}"


def has_spare_vm(group: ServiceGroup) -> bool:
    return group.least < len(group.vms)


def breaks(vms: Set[str], group: ServiceGroup) -> bool:
    """Return whether too few VMs of ``group`` are left without ``vms``."""
    return len(set(group.vms) - vms) < group.least


def more_members(group: ServiceGroup, lost: int) -> str:
    """Return advice on how ``group`` survives the loss of so many of its VMs."""
    needed = lost + 1 if group.kind is GroupKind.MAJORITY else group.least
    missing = lost + needed - len(group.vms)
    if missing > 1:
        return f"add {missing} VMs to the group, on other hosts"
    return "add a VM to the group, on another host"
