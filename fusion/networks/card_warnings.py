"""Warnings about NICs whose ``network`` was probably meant to be their ``port_group``."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from fusion.base.names import some_of
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import DEFAULT_GROUP
from fusion.spec import Datacenter, Vnic


def misses_port_group(card: Vnic, groups: Collection[str]) -> bool:
    """Return whether the ``network`` of a card names one of the port ``groups``, which doesn't put
    the card in that group.
    """
    is_group = card.network in groups and card.network not in (DEFAULT_GROUP, GATEWAY)
    return is_group and not card.port_group


def port_group_warnings(datacenter: Datacenter) -> Iterator[str]:
    """Yield a warning for each port group that NICs name as their ``network``."""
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
