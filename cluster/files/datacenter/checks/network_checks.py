"""Rules for networks, security groups and the network cards of VMs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace

from cluster.files.datacenter.checks.mirror_checks import check_firewalls, check_mirrors
from cluster.files.datacenter.expansion import network_expansion as expansion
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.schema import network_schema as shape
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.networks.addresses import AddressPool
from fusion.networks.checks import (
    port_group_violations,
    security_group_violations,
    subnet_violations,
    unknown,
)
from fusion.networks.switch_checks import switch_violations
from fusion.networks.switching.config import (
    DEFAULT_GROUP,
    NetworkConfig,
    PortGroup,
    SecurityGroup,
    Subnet,
)
from fusion.networks.switching.limits import MOST_CARDS, port_limits
from fusion.networks.switching.ports import Port
from fusion.networks.switching.vlans import parse_vlans


def check_networks(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: Sequence[VmPlan], mistakes: Mistakes
) -> None:
    """Add all violations to ``mistakes``."""
    written = file.networks or shape.Networks()
    before = len(mistakes.sentences)
    _check_switches(written, hosts, mistakes)
    _check_physical(written, hosts, mistakes)
    subnets = _checked_subnets(written, mistakes)
    if len(mistakes.sentences) > before:
        return  # everything else depends on these
    config = NetworkConfig(switches=expansion.switches(written), subnets=subnets)
    groups = _checked_port_groups(written, config, mistakes)
    security = _checked_security_groups(file, mistakes)
    if len(mistakes.sentences) == before:
        config = replace(config, port_groups=groups, security_groups=security)
        _CardChecks(config, switched=file.has_switch, mistakes=mistakes).check(vms)
    _check_names("networks.mirrors", [each.name for each in written.mirrors], mistakes)
    if len(mistakes.sentences) == before:
        check_mirrors(file, config, vms, mistakes)
    check_firewalls(file, hosts, mistakes)


def _check_switches(written: shape.Networks, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    _check_names("networks.switches", [each.name for each in written.switches], mistakes)
    nics = list(dict.fromkeys(nic.name for plan in hosts for nic in plan.group.nics))
    switches = list(expansion.switches(written).values())
    for index, switch in enumerate(switches):
        violations = switch_violations(switch, switches[:index], nics, several=len(switches) > 1)
        _add(f"networks.switches[{index}]", violations, mistakes)


def _check_physical(written: shape.Networks, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    physical = written.physical_switches or []
    names = [each.name for each in physical]
    _check_names("networks.physical_switches", names, mistakes)
    racks = list(dict.fromkeys(plan.group.rack for plan in hosts))
    for index, each in enumerate(physical):
        place = f"networks.physical_switches[{index}]"
        for rack in each.racks:
            if hosts and rack not in racks:
                hint = did_you_mean(rack, racks, "available")
                mistakes.add(f"{place}.racks", f"no host is in rack {rack!r}; {hint}")
        for other in each.connected_to:
            if other not in names[:index]:
                hint = did_you_mean(other, names[:index], "available")
                mistakes.add(
                    f"{place}.connected_to",
                    f"{other!r} is not a physical switch listed before this one; {hint}",
                )
        try:
            parse_vlans(each.vlans or "0")
        except InvalidInput as problem:
            mistakes.add(f"{place}.vlans", str(problem))
    if len(physical) > 1:
        served = {rack for each in physical for rack in each.racks}
        for rack in [rack for rack in racks if rack not in served]:
            mistakes.add(
                "networks.physical_switches",
                f"rack {rack!r} isn't connected to any switch; add racks: [{rack}] to a switch",
            )


def _checked_subnets(written: shape.Networks, mistakes: Mistakes) -> dict[str, Subnet]:
    _check_names("networks.subnets", [each.name for each in written.subnets], mistakes)
    subnets: dict[str, Subnet] = {}
    for index, entry in enumerate(written.subnets):
        subnet = expansion.subnet(entry)
        violations = list(subnet_violations(subnet, subnets.values()))
        _add(f"networks.subnets[{index}]", violations, mistakes)
        if not violations:
            subnets[subnet.name] = subnet
    return subnets


def _checked_port_groups(
    written: shape.Networks, config: NetworkConfig, mistakes: Mistakes
) -> dict[str, PortGroup]:
    _check_names("networks.port_groups", [each.name for each in written.port_groups], mistakes)
    default = PortGroup(DEFAULT_GROUP, written.switches[0].name, vlans="0")
    groups = {default.name: default}
    for index, entry in enumerate(written.port_groups):
        place = f"networks.port_groups[{index}]"
        if entry.trunk is not None and entry.vlan is not None:
            mistakes.add(
                f"{place}.trunk", "can't be used together with vlan; remove one of the two"
            )
            continue
        group = groups[entry.name] = expansion.port_group(entry, written)
        _add(place, port_group_violations(group, config), mistakes)
    return groups


def _checked_security_groups(file: DatacenterFile, mistakes: Mistakes) -> dict[str, SecurityGroup]:
    _check_names("security_groups", [each.name for each in file.security_groups], mistakes)
    groups = {each.name: expansion.security_group(each) for each in file.security_groups}
    for index, entry in enumerate(file.security_groups):
        violations = security_group_violations(expansion.security_group(entry), groups)
        _add(f"security_groups[{index}]", violations, mistakes)
    return groups


class _CardChecks:
    """Checks of the network cards of VMs, given the correct configuration of everything else."""

    def __init__(self, config: NetworkConfig, *, switched: bool, mistakes: Mistakes) -> None:
        self._config = config
        self._switched = switched
        self._mistakes = mistakes
        self._pools = {name: AddressPool(subnet) for name, subnet in config.subnets.items()}
        self._wanted: Counter[str] = Counter()  # network cards without an address, by subnet

    def check(self, vms: Sequence[VmPlan]) -> None:
        """Check all cards, and that there are addresses for them."""
        for plan in vms:
            if self._switched and len(plan.group.nics) > MOST_CARDS:
                self._mistakes.add(
                    f"{plan.place}.nics",
                    f"too many NICs: {len(plan.group.nics)}; the maximum is {MOST_CARDS}",
                )
            for index, nic in enumerate(plan.group.nics):
                self._check_card(f"{plan.place}.nics[{index}]", nic, plan)
            if not plan.group.nics:
                subnet = self._config.port_groups[DEFAULT_GROUP].subnet
                self._wanted[subnet] += len(plan.names)
        for index, (name, pool) in enumerate(self._pools.items()):
            if self._wanted[name] > pool.free:
                self._mistakes.add(
                    f"networks.subnets[{index}].network",
                    f"{self._config.subnets[name].network} has addresses for only "
                    f"{max(0, pool.free)} of {self._wanted[name]} NICs; use a larger network",
                )

    def _check_card(self, place: str, nic: shape.Vnic, plan: VmPlan) -> None:
        add, groups = self._mistakes.add, self._config.port_groups
        if nic.network is None and nic.port_group is None and not self._switched:
            add(f"{place}.network", "missing; for example, network: office")
        own = ("port_group", "address", "ip_mac_binding")
        if not self._switched and (given := [key for key in own if getattr(nic, key) is not None]):
            key = given[0]
            add(
                f"{place}.{key}",
                "this file doesn't have any port groups; define them in networks.port_groups",
            )
            return
        security = self._config.security_groups
        for name in nic.security_groups:
            if name not in security:
                violation = unknown("security_groups", "security group", name, security)
                _add(place, [violation], self._mistakes)
        group = groups.get(nic.port_group or DEFAULT_GROUP)
        if group is None:
            violation = unknown("port_group", "port group", nic.port_group or "", groups)
            _add(place, [violation], self._mistakes)
            return
        card = Port("", "", group.name, "", ip_mac_binding=nic.ip_mac_binding)
        _add(place, (Violation(*each) for each in port_limits(card, group)), self._mistakes)
        if nic.address is not None:
            if problem := self._why_not(nic.address, len(plan.names), group):
                add(f"{place}.address", problem)
        else:
            self._wanted[group.subnet] += len(plan.names)

    def _why_not(self, address: str, vms: int, group: PortGroup) -> str:
        """Return the reason why the card of ``vms`` VMs cannot have ``address``; else take it."""
        if not group.subnet:
            return (
                f"port group {group.name} doesn't have a subnet; give it one, or remove the address"
            )
        if vms > 1:
            return (
                f"{vms} VMs can't share {address}; remove the address, or list the VMs individually"
            )
        try:
            self._pools[group.subnet].take_named(address)
        except InvalidInput as problem:
            return str(problem)
        return ""


def _check_names(place: str, names: Sequence[str], mistakes: Mistakes) -> None:
    places: dict[str, int] = {}
    for index, name in enumerate(names):
        first = places.setdefault(name, index)
        if first != index:
            mistakes.add(
                f"{place}[{index}].name",
                f"{name!r} is already used by {place}[{first}]; choose another name",
            )


def _add(place: str, violations: Iterable[Violation], mistakes: Mistakes) -> None:
    for violation in violations:
        mistakes.add(f"{place}.{violation.field}", violation.sentence)
