"""Warnings about NICs that miss their port group, or whose VLAN is missing on a trunk."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from fusion.base.names import some_of
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import DEFAULT_GROUP, NetworkConfig
from fusion.networks.switching.fabric import admitted
from fusion.networks.switching.tagging import gateway_vlan_of
from fusion.spec import Datacenter, Vnic


def misses_port_group(card: Vnic, groups: Collection[str]) -> bool:
    """Return whether the ``network`` of a card names one of the port ``groups``, which doesn't put
    the card in that group.
    """
    is_group = card.network in groups and card.network not in (DEFAULT_GROUP, GATEWAY)
    return is_group and not card.port_group


def port_group_warnings(datacenter: Datacenter) -> Iterator[str]:
    """Yield a warning for each port group that NICs name as their ``network``, and for each VLAN
    that a physical switch lacks.
    """
    config = datacenter.network
    if config is None:
        return
    vms_of: dict[str, dict[str, None]] = {}
    for vm in datacenter.vms:
        for card in vm.spec.vnics:
            if misses_port_group(card, config.port_groups):
                vms_of.setdefault(card.network, {})[vm.spec.name] = None
    for group, names in vms_of.items():
        yield (
            f"vms.nics of {some_of([*names])}: 'network: {group}' doesn't select a port group, so "
            f"the NIC is in port group {DEFAULT_GROUP}; use 'port_group: {group}' instead"
        )
    if config.wiring.limits_vlans:
        yield from _trunk_warnings(datacenter, config)


def _trunk_warnings(datacenter: Datacenter, config: NetworkConfig) -> Iterator[str]:
    users: dict[tuple[str, str], list[str]] = {}  # by port group and cluster
    for vm in datacenter.vms:
        for group in dict.fromkeys(
            [it.port_group or DEFAULT_GROUP for it in vm.spec.vnics] or [DEFAULT_GROUP]
        ):
            users.setdefault((group, vm.spec.cluster), []).append(vm.spec.name)
    cluster_of = {host.name: host.cluster for host in datacenter.hosts}
    trunks: dict[tuple[str, str], dict[str, str]] = {}  # by distributed switch and cluster
    for host in (it for it in config.wiring.hosts if it.host in cluster_of):
        own = trunks.setdefault((host.switch, cluster_of[host.host]), {})
        own.update((uplink.to, uplink.vlans) for uplink in host.uplinks)
    for own in trunks.values():  # a cable has the VLANs of its lower end
        lower = list(own)
        for name in lower:
            for cable in (it for it in config.wiring.cables if it.ends[1] == name):
                own[name] = cable.vlans
                lower += [cable.ends[0]] if cable.ends[0] not in lower else []
    for (name, cluster), vms in users.items():
        vlan = gateway_vlan_of(config.port_groups[name], config)
        own = trunks.get((config.port_groups[name].switch, cluster), {})
        if lacking := [switch for switch, vlans in own.items() if vlan not in admitted(vlans)]:
            yield (
                f"networks.physical_switches: VLAN {vlan} of port group {name} is missing on "
                f"{some_of(lacking)}, so traffic of {some_of(vms)} is dropped there; "
                f"add {vlan} to 'vlans'"
            )
