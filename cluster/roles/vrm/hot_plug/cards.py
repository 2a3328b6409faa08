"""Orders to attach network cards to VMs, and to detach them."""

from __future__ import annotations

from collections.abc import Mapping

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.configuration import VmConfiguration
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import common_pb2
from fusion.base.names import closest
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.networks.card_numbers import by_number, free_number, written_numbers
from fusion.networks.gateway import GATEWAY
from fusion.networks.vm_cards import cards_of

_MASK = FieldMask(paths=["vnics"])


class CardOrders:
    """Changes the list of network cards in the specification of a VM.

    Cards, their ports and their addresses keep their numbers; a new card gets the lowest free one.
    """

    def __init__(
        self, core: Core, configuration: VmConfiguration, switch: DistributedSwitch | None
    ) -> None:
        """``switch``: the distributed switch, if there is one; it gives each VM a card at least."""
        self._inventory = core.inventory
        self._configuration = configuration
        self._switch = switch

    def attach(
        self, vm: Vm, card: common_pb2.Vnic, request_id: str, *, at_restart: bool = False
    ) -> Task:
        """Add ``card`` to those of ``vm``. Raises ``InvalidInput`` and ``Refused``."""
        if not (card.network or card.port_group or self._switch):
            raise InvalidInput("nic: specify the NIC's network, for example production")
        if card.network:
            self._check_network(vm, card.network)
        cards = self._cards(vm)
        cards[free_number(cards)] = card
        return self._replace(vm, cards, request_id, at_restart=at_restart)

    def _check_network(self, vm: Vm, name: str) -> None:
        """Raise ``InvalidInput`` if no host of the cluster of ``vm`` and no other card knows the
        network ``name``.

        Without a distributed switch, a host without configured networks has all.
        """
        attached = [host.spec.networks for host in self._inventory.hosts_of(vm.spec.cluster)]
        if self._switch is None and not all(attached):
            return
        if any(name in networks for networks in attached) or any(
            name in other.spec.networks for other in self._inventory.vms.values()
        ):
            return
        groups = self._switch.configuration.config.port_groups if self._switch else {}
        known = {network: network for networks in attached for network in networks}
        known |= {group: f"--port-group {group}" for group in groups if group != GATEWAY}
        close = name if name in known else closest(name, known)
        hint = (
            f"did you mean {known[close]}?" if close else f"available: {', '.join(known.values())}"
        )
        raise InvalidInput(f"nic: network {name!r} not found on any host; {hint}")

    def detach(self, vm: Vm, name: str, request_id: str, *, at_restart: bool = False) -> Task:
        """Remove the card ``name``, which is its port, network or port group, from ``vm``.

        Of several cards in one network, the last one goes.
        """
        cards = self._cards(vm)
        ports = {number: f"{vm.name}.{number}" for number in cards}
        found = [
            number
            for number, card in cards.items()
            if name in (ports[number], card.network, card.port_group)
        ]
        if not found:
            there = ", ".join(ports.values()) or "none"
            raise NotFound(f"nic: {name!r} not found on VM {vm.title}; it has {there}")
        if len(cards) == 1 and self._switch:
            port = ports[found[0]]
            raise Refused(
                f"nic: {port} is the only NIC on VM {vm.title}; close its port with 'fusion net "
                f"port down {port}'"
            )
        del cards[found[-1]]
        return self._replace(vm, cards, request_id, at_restart=at_restart)

    def _replace(
        self, vm: Vm, cards: Mapping[int, common_pb2.Vnic], request_id: str, *, at_restart: bool
    ) -> Task:
        numbers = sorted(cards)
        values = common_pb2.VmSpec(vnics=[cards[number] for number in numbers])  # copies
        for card, written in zip(values.vnics, written_numbers(numbers), strict=True):
            card.number = written
        return self._configuration.reconfigure(vm, values, _MASK, request_id, at_restart=at_restart)

    def _cards(self, vm: Vm) -> dict[int, common_pb2.Vnic]:
        """Return the cards that ``vm`` has, or will have after its next restart, by number."""
        spec = self._configuration.spec_after_restart(vm)
        if spec.vnics or not self._switch:
            return by_number(vm_to_message(spec).vnics)
        return {
            number: common_pb2.Vnic(network=card.network) for number, card in cards_of(spec).items()
        }
