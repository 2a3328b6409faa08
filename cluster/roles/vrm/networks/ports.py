"""Ports of all VMs: one per network card, with permanent names and addresses."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm, name_of
from cluster.roles.vrm.networks.configuration import NetworkConfiguration
from cluster.roles.vrm.networks.port_maker import PortMaker
from cluster.roles.vrm.networks.refusals import refuse
from cluster.rpc import networks
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.v1 import network_pb2 as pb
from fusion.base.key_index import KeyIndex
from fusion.base.names import suggestion
from fusion.chaos.faults.ports import PortMistake
from fusion.errors import InvalidInput, NotFound
from fusion.networks.switching.ports import Port
from fusion.networks.vm_cards import card_violations, cards_of, port_violations
from fusion.spec import VmSpec, Vnic
from fusion.vms.states import VmState


class Ports:
    """Ports by VM. They follow the network cards in its specification, and are stored.

    Those in port groups with dynamic binding exist while their VM is on. The ports of new, changed
    and stopped VMs are brought up to date after ``update_soon``, or when they are next needed.
    """

    def __init__(
        self,
        core: Core,
        configuration: NetworkConfiguration,
        named: Collection[str],
        states_of: Callable[[Vm], Iterable[pb.PortState]] = lambda vm: (),
    ) -> None:
        """``named`` are addresses that VMs of the datacenter file name, and ``states_of`` returns
        the state with which the ports of a VM continue on another host.
        """
        self._store = core.store
        self._inventory = core.inventory
        self._configuration = configuration
        self._maker = PortMaker(core, configuration, named, release_unused=self._release_unused)
        self.addresses = self._maker.addresses
        self._states_of = states_of
        #: Misconfigurations that faults cause, by VM name. Only ``PortMistakes`` changes them.
        self.mistakes: Mapping[str, PortMistake] = {}
        self._of_vm: dict[int, tuple[Port, ...]] = {}
        self._by_group = KeyIndex[str, int]()
        self._unsent: set[int] = set()  # VMs whose hosts have yet to fetch a change
        self._changed: dict[int, int] = {}  # revision of the last change, by VM
        self._cards: dict[int, tuple[Vnic, ...]] = {}  # for which the ports were made
        self._dynamic: dict[int, None] = {}  # VMs with ports that end with their run
        self._configured = -1  # count of changed specifications when all were last compared
        self._last = 0  # highest number of a VM with ports
        self._clock = core.clock
        self._is_update_due = False
        # Otherwise a VM would keep its dynamic port, unless ports were listed since its stop.
        core.hooks.check_startable.follow(lambda _: self._release_unused())
        for number, revision, written in core.store.read(
            "SELECT vm_number, revision, ports FROM vm_ports ORDER BY vm_number"
        ):
            self._last = number
            vm = self._inventory.vms.get(number)
            if vm is None:
                self._delete(number)
                continue
            messages = pb.VmPorts.FromString(written).ports
            ports = tuple(networks.port_from_message(each, vm.name) for each in messages)
            self._keep(number, ports, revision)
            for port in ports:
                for address in port.addresses:
                    self.addresses.take(port.group, address)

    # Queries

    def of(self, vm: Vm) -> tuple[Port, ...]:
        """Return the ports of ``vm``, without its host."""
        self._update()
        return self._of_vm[vm.number]

    def in_effect(self, vm: Vm) -> tuple[Port, ...]:
        """Return the ports that ``vm`` has so far, on its host. Unlike ``of``, it makes none."""
        return tuple(self._in_effect(vm, port) for port in self._of_vm.get(vm.number, ()))

    def all(self) -> Iterator[tuple[Vm, Port]]:
        """Yield all ports with their VMs, each on the present host of its VM."""
        self._update()
        for number, ports in self._of_vm.items():
            vm = self._inventory.vms[number]
            for port in ports:
                yield vm, self._in_effect(vm, port)

    def count(self) -> int:
        self._update()
        return sum(map(len, self._of_vm.values()))

    def cards(self) -> Iterator[tuple[Vm, int, Vnic]]:
        """Yield the network cards of all VMs, with their numbers. Some may have no port now."""
        self._update()
        for vm in self._inventory.vms.values():
            for number, card in cards_of(vm.spec).items():
                yield vm, number, card

    def find(self, name: str) -> tuple[Vm, Port]:
        """Return the port ``name``, or the only port of the VM ``name``, with the VM.

        Raises ``NotFound``, and ``InvalidInput`` if the VM has several ports.
        """
        found = self.named(name)
        if not found:
            raise NotFound(
                f"{name} has no port while the VM is off, because its port group uses dynamic "
                "binding; start the VM first"
            )
        if len(found) > 1:
            names = ", ".join(port.name for _, port in found)
            raise InvalidInput(f"VM {name} has several ports; specify one of {names}")
        return found[0]

    def named(self, name: str) -> list[tuple[Vm, Port]]:
        """Return the port ``name``, or all ports of the VM ``name``. Raises ``NotFound``."""
        self._update()
        vm_name, _, vnic = name.rpartition(".")
        owner = self._inventory.known_vm(vm_name) if vnic.isdecimal() else None
        if owner is not None and int(vnic) in cards_of(owner.spec):
            ports = [port for port in self._of_vm[owner.number] if port.vnic == int(vnic)]
            return [(owner, self._in_effect(owner, port)) for port in ports]
        vm = self._inventory.known_vm(name)
        if vm is None:
            known = [port.name for ports in self._of_vm.values() for port in ports]
            known += [vm.name for vm in self._inventory.vms.values()]
            hint = suggestion(name, known, "'fusion net port list' shows all ports")
            raise NotFound(f"port or VM {name!r} not found; {hint}")
        return [(vm, self._in_effect(vm, port)) for port in self._of_vm[vm.number]]

    def of_vms(self, vms: Iterable[Vm]) -> list[tuple[Port, ...]]:
        """Return the ports of each of ``vms``, without their hosts."""
        self._update()
        return [self._of_vm[vm.number] for vm in vms]

    def get(self, name: str) -> Port | None:
        """Return the port ``name``, without its host, if there is one."""
        vm_name, _, vnic = name.rpartition(".")
        vm = self._inventory.vm_named(vm_name)
        ports = self.of(vm) if vm is not None else ()
        return next((port for port in ports if str(port.vnic) == vnic), None)

    def host_of(self, name: str) -> str | None:
        """Return the host of the port ``name``: empty if its VM is off, ``None`` if the VM or its
        network card is gone.
        """
        vm_name, _, vnic = name.rpartition(".")
        vm = self._inventory.vm_named(vm_name)
        there = vm is not None and vnic.isdecimal() and int(vnic) in cards_of(vm.spec)
        return name_of(vm.host) if vm is not None and there else None

    def of_group(self, name: str) -> list[tuple[Vm, Port]]:
        """Return the ports in a port group with their VMs, but without their hosts."""
        self._update()
        vms = (self._inventory.vms[number] for number in self._by_group.get(name))
        return [(vm, port) for vm in vms for port in self._of_vm[vm.number] if port.group == name]

    def addresses_in(self, subnet: str) -> list[str]:
        """Return the addresses of all ports in a subnet."""
        self._update()
        groups = self._configuration.config.port_groups
        return [
            address
            for ports in self._of_vm.values()
            for port in ports
            for address in port.addresses
            if groups[port.group].subnet == subnet
        ]

    def is_free(self, group: str, address: str) -> bool:
        """Return whether a new port of ``group`` can have ``address``."""
        self._update()
        return not self.addresses.why_not(group, address)

    def check_card(self, port: Port, card: Vnic) -> None:
        """Raise ``InvalidInput`` if the network card at ``port`` cannot be replaced by ``card``."""
        self._release_unused()
        config = self._configuration.config
        refuse(port_violations(card, port.addresses, config, self.addresses))

    def check(self, spec: VmSpec, vm: Vm | None = None) -> None:
        """Raise ``InvalidInput`` if the network cards in ``spec`` cannot have ports.

        They are those of a new VM, or new ones of ``vm``.
        """
        own = () if vm is None else self.of(vm)
        if any(card.address for card in spec.vnics):
            self._update()  # earlier VMs may not have taken their addresses yet
        self._release_unused()
        for mistake in card_violations(spec, own, self._configuration.config, self.addresses):
            raise InvalidInput(f"vm.{mistake}")
        wanted = [card.mac for card in spec.vnics if card.mac]
        if wanted:
            self._check_macs(wanted, vm)

    def _check_macs(self, wanted: Sequence[str], vm: Vm | None) -> None:
        """Raise ``InvalidInput`` if two cards would have the same of the ``wanted`` addresses."""
        taken = {port.mac: port.name for owner, port in self.all() if owner is not vm}
        for number, mac in enumerate(wanted):
            if mac in taken or mac in wanted[:number]:
                holder = taken.get(mac, "another of the VM's NICs")
                raise InvalidInput(f"vm.nics: MAC address {mac} is already used by {holder}")

    # Messages to hosts

    def message(self, vm: Vm) -> pb.VmPorts:
        """Return the ports of ``vm``, which starts or migrates, for its host."""
        self._update(release=False)
        self._unsent.discard(vm.number)
        if vm.state is not VmState.MIGRATING:
            self._write(self._fitted([vm], on=True, again=True), revision=0)
        return pb.VmPorts(
            revision=self._configuration.revision,
            ports=self._messages(vm),
            states=self._states_of(vm),
        )

    def changed_since(self, revision: int, vms: Iterable[int]) -> Iterator[pb.Port]:
        """Yield all ports of those of ``vms`` of which one has changed after ``revision``."""
        self._update(release=False)
        for number in vms:
            self._unsent.discard(number)
            if self._changed.get(number, 0) > revision and number in self._inventory.vms:
                yield from self._messages(self._inventory.vms[number])

    def _messages(self, vm: Vm) -> list[pb.Port]:
        ports = [(port, cards_of(vm.spec)[port.vnic]) for port in self._of_vm[vm.number]]
        return [
            networks.port_to_message(self.with_mistake(port), vm.number, card)
            for port, card in ports
        ]

    def _in_effect(self, vm: Vm, port: Port) -> Port:
        return self.with_mistake(replace(port, host=name_of(vm.host)))

    def with_mistake(self, port: Port) -> Port:
        """Return ``port`` as a fault has misconfigured it; unchanged if none has."""
        mistake = self.mistakes.get(port.vm)
        return port if mistake is None else mistake.apply_to(port)

    # Changes by operators

    def set(self, vm: Vm, vnic: int, card: Vnic, *, up: bool) -> None:
        """Open or close a port, and replace the settings of its network card by ``card``.

        The specification of the VM changes with it.
        """
        before = cards_of(vm.spec)
        cards = before | {vnic: card}
        ports = tuple(replace(port, up=up) if port.vnic == vnic else port for port in self.of(vm))
        with self._store.transaction():
            if cards != before:
                spec = replace(vm.spec, vnics=tuple(cards.values()))
                self._inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)
            self._of_vm[vm.number] = ports
            self._write(self._fitted([vm], on=not _is_off(vm)) or [(vm, ports)])

    def send_again(self, vms: Sequence[Vm]) -> None:
        """Send the ports of ``vms`` to their hosts, in a new revision."""
        self._write([(vm, self.of(vm)) for vm in vms])
        self._unsent.update(vm.number for vm in vms)

    def is_unsent(self, vm: Vm) -> bool:
        """Return whether the host of ``vm`` has not fetched its ports since ``send_again``."""
        return vm.host is not None and vm.number in self._unsent

    def rebind(self) -> None:
        """Make or remove ports after the binding of a port group has changed."""
        self._configured = -1
        self._cards.clear()
        for number, ports in self._of_vm.items():
            self._keep(number, ports, self._changed[number])
        self._update()

    # Changes of VMs

    def update_soon(self) -> None:
        """Have the ports updated, so that no query writes to the store, which a standby copies."""

        def update() -> None:
            self._is_update_due = False
            if not self._store.closed:
                self._update()

        if not self._is_update_due:
            self._is_update_due = True
            self._clock.call_later(0.0, update)

    def release_soon(self, vm: Vm) -> None:
        """Have the dynamic ports of ``vm`` removed, if it turns out to be off."""
        if vm.host is None and vm.number in self._dynamic:
            self.update_soon()

    def _update(self, *, release: bool = True) -> None:
        """Make the ports of new and changed VMs, and remove those of deleted and stopped ones."""
        vms = self._inventory.vms
        new = []
        for number in reversed(vms):  # numbers rise
            if number <= self._last:
                break
            new.append(vms[number])
        if len(self._of_vm) + len(new) > len(vms):
            self._remove([number for number in self._of_vm if number not in vms])
        if new:
            self._last = new[0].number
            self._write(self._fitted(new[::-1], on=False), revision=0)
        if self._configured != self._inventory.revisions.configured:
            self._configured = self._inventory.revisions.configured
            cards = self._cards
            changed = [vm for vm in vms.values() if cards.get(vm.number) is not vm.spec.vnics]
            for on in (False, True):
                self._write(self._fitted([vm for vm in changed if _is_off(vm) is not on], on=on))
        if release:
            self._release_unused()

    def _release_unused(self) -> None:
        """Remove the dynamic ports of VMs that are off."""
        if self._dynamic:
            numbers = np.fromiter(self._dynamic, np.int64, len(self._dynamic))
            stopped = self._inventory.vm_figures.state[numbers] == VM_STATES[VmState.STOPPED]
            vms = [self._inventory.vms[number] for number in numbers[stopped].tolist()]
            self._write(self._fitted([vm for vm in vms if _is_off(vm)], on=False))

    def _fitted(
        self, vms: Iterable[Vm], *, on: bool, again: bool = False
    ) -> list[tuple[Vm, tuple[Port, ...]]]:
        """Return the new ports of those of ``vms`` whose network cards need others."""
        changed = []
        for vm in vms:
            self._cards[vm.number] = vm.spec.vnics
            before = self._of_vm.get(vm.number)
            # To find an address for it, other VMs may be asked to release theirs, but not this one.
            dynamic = vm.number in self._dynamic
            self._dynamic.pop(vm.number, None)
            ports = self._maker.ports_of(vm, before or (), on=on, again=again)
            if ports != before:
                changed.append((vm, ports))
            elif dynamic:
                self._dynamic[vm.number] = None
        return changed

    # Storage

    def _write(
        self, changed: Sequence[tuple[Vm, tuple[Port, ...]]], revision: int | None = None
    ) -> None:
        """Store ports. Those of VMs on hosts get a new revision, unless another is given."""
        if not changed:
            return
        with self._store.transaction():
            if revision is None:
                on_hosts = any(vm.host is not None for vm, _ in changed)
                revision = self._configuration.raise_revision() if on_hosts else 0
            rows = []
            for vm, ports in changed:
                self._keep(vm.number, ports, revision)
                messages = [networks.port_to_message(port, vm.number) for port in ports]
                written = pb.VmPorts(ports=messages).SerializeToString()
                rows.append((vm.number, revision, written))
            self._store.write_many("INSERT OR REPLACE INTO vm_ports VALUES (?, ?, ?)", rows)

    def _keep(self, number: int, ports: tuple[Port, ...], revision: int) -> None:
        self._of_vm[number], self._changed[number] = ports, revision
        self._by_group.put(number, (port.group for port in ports))
        self._dynamic.pop(number, None)
        if any(self._maker.is_dynamic(port.group) for port in ports):
            self._dynamic[number] = None

    def _remove(self, numbers: Iterable[int]) -> None:
        with self._store.transaction():
            for number in numbers:
                self._maker.release(self._of_vm.pop(number))
                self._by_group.remove(number)
                for each in (self._changed, self._cards, self._dynamic):
                    each.pop(number, None)
                self._delete(number)

    def _delete(self, number: int) -> None:
        self._store.write("DELETE FROM vm_ports WHERE vm_number = ?", (number,))


def _is_off(vm: Vm) -> bool:
    """Return whether ``vm`` is off, and not about to be restarted elsewhere."""
    return vm.state in (VmState.CREATING, VmState.STOPPED) and not vm.failing_over
