"""Parts that are equal: swapping them changes nothing that matters to services."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.tools.survey.failures import Failure, Part
from cluster.tools.survey.outlook import Outlook, Room
from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec
from fusion.policy.balancing.settings import Rule, RuleKind
from fusion.spec import Constant, Datacenter

#: Signs of the VMs that a part has of each service, by the name of the service.
_Content = Mapping[str, list[str]]


class Equality:
    """Signs of parts. Parts with one sign carry VMs of the same specification, services and rules.

    Names, loads, and VMs of no service do not count, unless they leave no room after a failure.
    Services of one form are equal too, except those that others need, and those that ``apart``
    names: a first failure has hit them. ``placement`` has the host of each VM; VMs in ``down`` do
    not run just now.
    """

    def __init__(
        self,
        outlook: Outlook,
        placement: Mapping[str, str],
        *,
        down: Collection[str] = (),
        apart: Collection[str] = (),
    ) -> None:
        datacenter = outlook.datacenter
        self._room = Room(outlook, placement)
        self._placement = placement
        self._rules = [rule for cluster in datacenter.clusters for rule in cluster.rules]
        needed = {group.service for service in datacenter.services for group in service.groups}
        self.forms = {
            service.name: service.name if service.name in {*needed, *apart} else _form(service)
            for service in datacenter.services
        }
        self._roles = _roles(datacenter.services, self.forms)
        self._vms: dict[str, str] = {}
        for planned in datacenter.vms:
            vm = planned.spec
            if vm.name in self._roles:
                cards = tuple(replace(card, address="", mac="", number=0) for card in vm.vnics)
                bare = replace(vm, name="", volumes=(), workload=Constant(0.0), vnics=cards)
                bound = [_bound(rule) for rule in self._rules if _named(vm.name, rule.vms)]
                roles = sorted(self._roles[vm.name].values())
                self._vms[vm.name] = repr((bare, roles, bound, vm.name in down))
        self._content: dict[Part, _Content] = {
            Part("VM", vm): self._content_of([vm]) for vm in self._vms
        }
        self._signs: dict[Part, str] = dict(self._of_parts(datacenter))

    def _of_parts(self, datacenter: Datacenter) -> Iterable[tuple[Part, str]]:
        """Yield each part with its sign."""
        for name, sign in self._vms.items():
            yield Part("VM", name), sign
        racks: dict[str, list[str]] = {}
        bare: dict[str, str] = {}
        for host in datacenter.hosts:
            plain = replace(host, name="", rack="")
            bound = [rule.name for rule in self._rules if _named(host.name, rule.hosts)]
            bare[host.name] = repr((plain, bound))
            racks.setdefault(host.rack, []).append(host.name)
            yield self._sign(Part("host", host.name), [host.name], bare)
        for rack, hosts in racks.items():
            yield self._sign(Part("rack", rack), hosts, bare)
        on: dict[Part, list[str]] = {}
        for planned in datacenter.vms:
            vm = planned.spec
            if vm.name in self._vms:
                for home in vm.arrays:
                    on.setdefault(Part("array", home), []).append(vm.name)
                for home in dict.fromkeys(volume.datastore for volume in vm.volumes):
                    on.setdefault(Part("datastore", home), []).append(vm.name)
        for array in datacenter.arrays:
            part, plain_array = Part("array", array.name), replace(array, name="", datastores=())
            yield part, repr((plain_array, self._add(part, on.get(part, ()))))
            for datastore in array.datastores:
                part = Part("datastore", datastore.name)
                yield part, repr((datastore.capacity_bytes, self._add(part, on.get(part, ()))))

    def _sign(self, part: Part, hosts: Sequence[str], bare: Mapping[str, str]) -> tuple[Part, str]:
        """Return ``part``, which has ``hosts``, and its sign."""
        vms = [vm for vm in self._vms if self._placement.get(vm) in hosts]
        homeless = self._room.homeless(hosts)
        without = sorted(self._vms[vm] for vm in homeless if vm in self._vms)
        return part, repr((sorted(bare[host] for host in hosts), self._add(part, vms), without))

    def _add(self, part: Part, vms: Iterable[str]) -> list[list[str]]:
        """Remember the VMs of ``part``; return their signs by service, without names."""
        self._content[part] = self._content_of(vms)
        return sorted(self._content[part].values())

    def _content_of(self, vms: Iterable[str]) -> _Content:
        found: dict[str, list[str]] = {}
        for vm in vms:
            for service in self._roles[vm]:
                found.setdefault(service, []).append(self._vms[vm])
        return {service: sorted(signs) for service, signs in found.items()}

    def classes(self, failures: Sequence[Failure]) -> list[list[Failure]]:
        """Return ``failures`` in groups of equal ones, in their order."""
        found: dict[tuple[str, str], list[Failure]] = {}
        for each in failures:
            sign = self._signs.get(each.part) or self._of_uplink(each.part) or str(each.part)
            found.setdefault((each.words, sign), []).append(each)
        return list(found.values())

    def swapped(self, one: Failure, other: Failure) -> dict[str, str]:
        """Return the service that takes the place of each one if ``other`` fails in place of
        ``one``, which is equal.
        """
        ours, theirs = (self._content.get(_carrier(each.part), {}) for each in (one, other))
        names = [sorted(each, key=lambda name: (each[name], name)) for each in (ours, theirs)]
        found = dict(zip(*names, strict=True))
        displaced = [name for name in theirs if name not in ours]
        found |= dict(zip(displaced, (n for n in ours if n not in theirs), strict=True))
        return {name: found.get(name, name) for name in self.forms}

    def _of_uplink(self, part: Part) -> str:
        """Return the sign of an uplink: that of its host, with the network card."""
        card = part.name.rpartition(".")[2]
        sign = self._signs.get(_carrier(part)) if part.role == "uplink" else None
        return f"{card} {sign}" if sign else ""


def _carrier(part: Part) -> Part:
    """Return the part that has the VMs: of an uplink, that is its host."""
    return Part("host", part.name.rpartition(".")[0]) if part.role == "uplink" else part


def _roles(services: Sequence[ServiceSpec], forms: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Return what each VM is for each of its services: the form of the service, and its groups."""
    found: dict[str, dict[str, str]] = {}
    for service in services:
        for number, group in enumerate(service.groups):
            for vm in group.vms:
                leads = group.led and vm == group.vms[0]
                roles = found.setdefault(vm, {})
                before = roles.get(service.name, forms[service.name])
                roles[service.name] = f"{before} {number} {leads}"
    return found


def _form(service: ServiceSpec) -> str:
    """Return a service without names, except those of services that it needs."""

    def bare(group: ServiceGroup) -> str:
        if group.kind is GroupKind.SERVICE:
            return f"{group.kind} {group.service}"
        return f"{group.kind} {len(group.vms)} {group.least} {group.takeover_s} {bool(group.over)}"

    needs, wants = map(bare, service.needs), map(bare, service.wants)
    return repr((*needs, "wants", *wants, service.objective))


def _bound(rule: Rule) -> str:
    """Return a rule without names, except those of hosts."""
    if rule.kind is RuleKind.HOSTS:
        return rule.name
    return repr((rule.kind, rule.strength, rule.across, len(rule.vms), rule.enabled))


def _named(name: str, patterns: Sequence[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)
