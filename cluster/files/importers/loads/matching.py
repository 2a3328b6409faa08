"""Search for the VM of an inventory that an export of loads means."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence

from cluster.files.importers.inventory import Vm
from cluster.files.importers.names import is_same_host, short, vm_name
from cluster.files.importers.tables.cells import text

#: Letters that were lost when a program wrote ASCII.
_LOST = re.compile("[?\N{REPLACEMENT CHARACTER}]")

#: Endings of names after a point that are no domains.
_VERSION = re.compile(r"\.([0-9]+|old|new|bak|backup|copy|test|tmp)$", re.ASCII | re.IGNORECASE)

#: Share of VMs found by identity and name alike from which identities are those of this inventory.
_MOST = 0.9


class VmFinder:
    """Finder of VMs by the names and identities that other programs have for them.

    ``pairs`` are all names with their identities in one export. Identities are unique within one
    vCenter only, so they count if names confirm most of them.
    """

    def __init__(self, vms: Sequence[Vm], pairs: Iterable[tuple[str, str]] = ()) -> None:
        self._by_identity = _index(vms, lambda vm: vm.identity)
        self._by_name = _index(vms, lambda vm: vm.name)
        self._by_letters = _index(vms, lambda vm: vm.name.casefold())
        self._by_short_name = _index(vms, lambda vm: short(vm.name))
        self._by_guest = _index(vms, lambda vm: vm.guest_name.casefold())
        self._by_short_guest = _index(vms, lambda vm: short(vm.guest_name))
        self._by_length = _index(vms, lambda vm: len(vm.name))
        self._by_new_name = _index(vms, lambda vm: vm_name(vm.name).casefold())
        self._trusts_identities = self._are_confirmed(pairs)

    def find(self, name: str, identity: str) -> Sequence[Vm]:
        """Return the VM that is meant: none if there is none, several if it is not certain."""
        if self._trusts_identities and (found := self._by_identity.get(_plain(identity), ())):
            if len(found) == 1:
                return found
            return [vm for vm in found if vm in self._named(name)] or found
        return self._named(name)

    def _are_confirmed(self, pairs: Iterable[tuple[str, str]]) -> bool:
        confirmed = compared = 0
        pairs = list(pairs)
        if not any(name for name, _ in pairs):
            return True
        for name, identity in pairs:
            by_identity = self._by_identity.get(_plain(identity), ())
            by_name = self._named(name) if by_identity else ()
            compared += bool(by_name)
            confirmed += any(vm in by_identity for vm in by_name)
        return confirmed > 0 and confirmed >= _MOST * compared

    def _named(self, name: str) -> Sequence[Vm]:
        """Return the VMs with the first form of ``name`` that any has."""
        name = text(name)  # with accents and blanks as the inventory has them
        folded = name.casefold()
        return (
            self._by_name.get(name)
            or self._by_letters.get(folded)
            or [vm for vm in self._by_short_name.get(short(name), ()) if _are_same(vm.name, name)]
            or self._by_guest.get(folded)
            or [
                vm
                for vm in self._by_short_guest.get(short(name), ())
                if _are_same(vm.guest_name, name)
            ]
            or self._with_lost_letters(folded)
            or self._by_new_name.get(vm_name(name).casefold())
            or self._by_identity.get(_plain(name), ())  # Proxmox has files by number
        )

    def _with_lost_letters(self, name: str) -> Sequence[Vm]:
        if not has_lost_letters(name):
            return ()
        pattern = re.compile(".".join(map(re.escape, _LOST.split(name))))
        return [
            vm for vm in self._by_length.get(len(name), ()) if pattern.fullmatch(vm.name.casefold())
        ]


def _are_same(one: str, other: str) -> bool:
    """Return whether two names differ in a domain only, which ``app.old`` and ``app.2`` lack."""
    return is_same_host(one, other) and not any(map(_VERSION.search, (one, other)))


def has_lost_letters(name: str) -> bool:
    return _LOST.search(name) is not None


def _plain(identity: str) -> str:
    """Return an identity without its kind: ``VirtualMachine-vm-1001``, ``qemu/101``."""
    return identity.removeprefix("VirtualMachine-").rpartition("/")[2]


def _index[Key: (str, int)](
    vms: Sequence[Vm], key: Callable[[Vm], Key]
) -> Mapping[Key, Sequence[Vm]]:
    found: dict[Key, list[Vm]] = {}
    for vm in vms:
        if written := key(vm):
            found.setdefault(written, []).append(vm)
    return found
