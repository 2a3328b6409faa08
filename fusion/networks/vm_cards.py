"""Network cards in specifications of VMs, and the ports that they need."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fusion.base.violation import Violation
from fusion.networks.card_numbers import by_number
from fusion.networks.checks import unknown
from fusion.networks.gateway import GATEWAY
from fusion.networks.subnet_addresses import SubnetAddresses
from fusion.networks.switching.addressing import is_mac_address
from fusion.networks.switching.config import DEFAULT_GROUP, NetworkConfig
from fusion.networks.switching.limits import MOST_CARDS, port_limits
from fusion.networks.switching.ports import Port
from fusion.spec import VmSpec, Vnic

#: Network card of a VM for which none is configured.
_DEFAULT_CARDS = (Vnic(""),)


def cards_of(spec: VmSpec) -> dict[int, Vnic]:
    """Return the network cards of a VM by their numbers; each VM has at least one."""
    return by_number(spec.vnics or _DEFAULT_CARDS)


def group_of(card: Vnic) -> str:
    """Return the port group of a network card."""
    return card.port_group or DEFAULT_GROUP


def fits(port: Port, card: Vnic) -> bool:
    """Return whether ``port`` has the settings of ``card``."""
    return (
        port.group == group_of(card)
        and port.security_groups == card.security_groups
        and port.ip_mac_binding == card.ip_mac_binding
        and (not card.address or card.address in port.addresses)
        and card.mac in ("", port.mac)
    )


def card_violations(
    spec: VmSpec, ports: Sequence[Port], config: NetworkConfig, addresses: SubnetAddresses
) -> Iterator[Violation]:
    """Yield the mistakes for which the network cards in ``spec`` cannot have ports.

    ``ports`` are those that the VM has already.
    """
    cards = cards_of(spec)
    if (count := max(cards) + 1) > MOST_CARDS:
        yield Violation("nics", f"too many NICs ({count}); the maximum is {MOST_CARDS}")
    own = {port.vnic: port.addresses for port in ports}
    named: dict[str, int] = {}
    for index, card in cards.items():
        place = f"nics[{index}]"
        for mistake in port_violations(card, own.get(index, ()), config, addresses):
            yield Violation(f"{place}.{mistake.field}", mistake.sentence)
        if card.mac and not is_mac_address(card.mac):
            yield Violation(
                f"{place}.mac",
                f"{card.mac[:20]!r} is not a unicast MAC address; use the form fa:16:3e:00:00:01",
            )
        if card.address and named.setdefault(card.address, index) != index:
            first = named[card.address]
            yield Violation(
                f"{place}.address",
                f"{card.address} is already used by vm.nics[{first}]; choose another",
            )


def port_violations(
    card: Vnic, own: Sequence[str], config: NetworkConfig, addresses: SubnetAddresses
) -> Iterator[Violation]:
    """Yield the mistakes in the settings that a port has from its network card.

    The port has the addresses ``own`` already.
    """
    name, security_groups = group_of(card), config.security_groups
    if name not in config.port_groups or name == GATEWAY:
        yield unknown("port_group", "port group", name, config.port_groups)
        return
    for group in card.security_groups:
        if group not in security_groups:
            yield unknown("security_groups", "security group", group, security_groups)
    port = Port("", "", name, "", ip_mac_binding=card.ip_mac_binding)
    yield from (Violation(*each) for each in port_limits(port, config.port_groups[name]))
    new_address = card.address if card.address not in own else ""
    if new_address and (problem := addresses.why_not(name, new_address)):
        yield Violation("address", problem)
