"""Signs of VMs and forms of services: texts that are equal for those that are interchangeable."""

from __future__ import annotations

from collections import ChainMap, Counter
from collections.abc import Collection, Iterable, Mapping, MutableMapping, Sequence
from copy import copy
from dataclasses import replace
from hashlib import sha256

from cluster.tools.survey.analysis.impact import ImpactModel
from fusion.policy.rules import RuleIndex
from fusion.settings.balancing import Rule, RuleKind
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from fusion.spec import Constant, Datacenter, VmSpec, Vnic

#: Host, rack and arrays of a VM.
_Place = tuple[str | None, str | None, tuple[str, ...]]


class VmSigns:
    """Signs of the VMs of services. VMs with one sign have the same specification and rules, and
    the same roles in services of the same form.

    Names and loads do not count. A service that others need has its name as its form.
    """

    def __init__(self, impact: ImpactModel) -> None:
        datacenter = impact.datacenter
        self._impact = impact
        self._services = {service.name: service for service in datacenter.services}
        self._racks = {host.name: host.rack for host in datacenter.hosts}
        #: Groups that each VM is in, by VM and service.
        self._roles = _roles(datacenter.services)
        self._rules = _rules_by_vm(datacenter, list(self._roles))
        self._needed = {group.service for each in datacenter.services for group in each.groups}
        self._apart: Collection[str] = ()
        #: Host of each VM, if the forms include how the VMs of a service are spread.
        self._spread: Mapping[str, str] | None = None
        #: Sign of each VM apart from its services.
        self._own: MutableMapping[str, str] = {
            vm: self._own_sign(vm, is_down=False) for vm in self._roles
        }
        self._signs: MutableMapping[str, str] = {}
        self.forms: MutableMapping[str, str] = {}
        self._sign_services(self._services)

    def __contains__(self, vm: str) -> bool:
        return vm in self._roles

    def __getitem__(self, vm: str) -> str:
        return self._signs[vm]

    def services_of(self, vm: str) -> Collection[str]:
        """Return the services that have ``vm`` in one of their groups."""
        return self._roles.get(vm, ())

    def with_spread(self, placement: Mapping[str, str]) -> VmSigns:
        """Return signs by which the VMs of a service also share hosts, racks and arrays alike."""
        other = self._overlay()
        other._spread = placement
        other._sign_services(self._services)
        return other

    def after_failure(
        self, placement: Mapping[str, str], down: Iterable[str], apart: Iterable[str]
    ) -> VmSigns:
        """Return the signs while the VMs in ``down`` do not run, and the services ``apart`` are
        equal to no others. Only the services that this concerns are signed again.
        """
        other = self._overlay()
        other._apart = frozenset(apart)
        changed_vms = [vm for vm in down if vm in self]
        for vm in changed_vms:
            other._own[vm] = self._own_sign(vm, is_down=True)
        if self._spread is not None:
            other._spread = placement
            changed_vms += [vm for vm, host in placement.items() if self._spread.get(vm) != host]
        changed_services = {name for vm in changed_vms for name in self.services_of(vm)}
        other._sign_services(changed_services.union(other._apart))
        return other

    def of_guest(self, name: str) -> str:
        """Return the sign of a VM for a failure of its guest.

        If the VM is a service by itself and stays on its host, then its size, pin and rules do not
        count. An import has hundreds of such VMs.
        """
        vm = self._impact.specs[name]
        service, *others = (self._services[each] for each in self._roles[name])
        is_whole_service = not others and len(service.groups) == len(service.vms) == 1
        stays = vm.on_guest_fault is not GuestFaultResponse.FAILOVER
        if not (is_whole_service and stays) or self._is_unique(service.name):
            return self[name]
        [group] = service.groups
        starter = self._impact.starters[name].name
        guest = vm.limited_boot_s, vm.on_guest_fault, vm.guest_system, starter, vm.fault_tolerance
        asked = bool(service.needs), group.takeover_s, group.over, service.objective
        return digest((guest, vm.cluster, _cards(vm), asked))

    def _overlay(self) -> VmSigns:
        """Return a copy that stores only what it changes, since each first failure keeps one."""
        other = copy(self)
        other._own = ChainMap({}, self._own)
        other._signs = ChainMap({}, self._signs)
        other.forms = ChainMap({}, self.forms)
        return other

    def _sign_services(self, names: Collection[str]) -> None:
        """Set the forms of these services, and then the signs of their VMs."""
        for name in names:
            self.forms[name] = name if self._is_unique(name) else self._form(self._services[name])
        for vm in {vm for name in names for vm in self._services[name].vms}:
            roles = sorted(self.forms[name] + groups for name, groups in self._roles[vm].items())
            self._signs[vm] = digest((self._own[vm], roles))

    def _is_unique(self, service: str) -> bool:
        return service in self._needed or service in self._apart

    def _own_sign(self, name: str, *, is_down: bool) -> str:
        vm = self._impact.specs[name]
        memory = vm.memory
        if memory.has_memory_used:  # like the load, it differs between all VMs of an import
            memory = GuestMemory(memory.profile)
        bare = replace(
            vm, name="", volumes=(), workload=Constant(0.0), vnics=_cards(vm), memory=memory
        )
        homes = self._impact.pools.homes_of(vm)
        turns_s = [step.lasts_s for step in self._impact.plans[name].delays]
        rules = self._rules.get(name, [])
        return digest((bare, vm.counted_bytes, rules, is_down, *homes, *turns_s))

    def _form(self, service: ServiceSpec) -> str:
        """Return a service without names, except those of services that it needs.

        It has the signs of its VMs, each with the number of them that share its places.
        """
        places = {vm: [*enumerate(self._place_of(vm))] for vm in service.vms}
        sharing = Counter(place for own in places.values() for place in own)

        def bare(group: ServiceGroup) -> str:
            if group.kind is GroupKind.SERVICE:
                return f"{group.kind} {group.service}"
            vms = sorted((self._own[vm], [sharing[it] for it in places[vm]]) for vm in group.vms)
            return f"{group.kind} {vms} {group.least} {group.takeover_s} {bool(group.over)}"

        needs, wants = map(bare, service.needs), map(bare, service.wants)
        return digest((*needs, "wants", *wants, service.objective))

    def _place_of(self, vm: str) -> _Place | tuple[()]:
        if self._spread is None:
            return ()
        host = self._spread.get(vm)
        return host, self._racks.get(host or ""), self._impact.specs[vm].arrays


def digest(sign: object) -> str:
    """Return a short text for ``sign``, since signs contain each other."""
    return sha256(repr(sign).encode()).hexdigest()[:16]


def _cards(vm: VmSpec) -> tuple[Vnic, ...]:
    """Return the network cards of ``vm`` without their addresses."""
    return tuple(replace(card, address="", mac="", number=0) for card in vm.vnics)


def _roles(services: Sequence[ServiceSpec]) -> dict[str, dict[str, str]]:
    """Return what each VM is for each of its services: its groups, and whether it leads them."""
    found: dict[str, dict[str, str]] = {}
    for service in services:
        for number, group in enumerate(service.groups):
            for vm in group.vms:
                leads = group.led and vm == group.vms[0]
                roles = found.setdefault(vm, {})
                roles[service.name] = f"{roles.get(service.name, '')} {number} {leads}"
    return found


def _rules_by_vm(datacenter: Datacenter, vms: Sequence[str]) -> dict[str, list[str]]:
    """Return the rules that name each of ``vms``, in any cluster, and even if they are disabled."""
    rules = [rule for cluster in datacenter.clusters for rule in cluster.rules]
    index = RuleIndex(("", replace(rule, enabled=True)) for rule in rules)
    texts = [_bound(rule) for rule in rules]
    return {vm: [texts[it] for it in places] for vm, places in index.of_vms("", vms).items()}


def _bound(rule: Rule) -> str:
    """Return a rule without names, except those of hosts."""
    if rule.kind is RuleKind.HOSTS:
        return rule.name
    return repr((rule.kind, rule.strength, rule.across, len(rule.vms), rule.enabled))
