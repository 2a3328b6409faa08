"""Names for the datacenter file, made from those of an export."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from itertools import count

from cluster.files.importers.inventory import Datastore, Entry, ImportedInventory
from fusion.base.valid_names import (
    MAX_NAME_LENGTH,
    composed,
    cut_to_size,
    usable,
    usable_in_any_script,
)
from fusion.storage.pool_spec import LOCAL_ROLE

_ADDRESS = re.compile(r"[0-9.]+", re.ASCII)
#: Names with a meaning of their own, for hosts and for VMs.
_RESERVED = re.compile(r"vrm|bmc|launcher|arbiter|gateway|all|chassis-[0-9]+|i-[0-9]{8}", re.ASCII)
#: Characters that the name of a host leaves for that of a local datastore, and a dot.
_LOCAL_ROOM = 8
#: Unicode has only Latin letters, and signs that go with them, before this character.
_FIRST_GREEK = "\u0370"


class Names:
    """Unique names with the characters that the datacenter file allows.

    ``noun`` begins the names of entries that have no usable character. ``spell`` returns the name
    for a text, which is cut to ``length`` bytes.
    """

    def __init__(
        self, noun: str, length: int = MAX_NAME_LENGTH, spell: Callable[[str], str] = usable
    ) -> None:
        self._noun = noun
        self._length = length
        self._spell = spell
        self._taken: set[str] = set()
        self._found: dict[Hashable, str] = {}
        self._last: dict[str, int] = {}  # numbers given to equal names

    def keep_valid[Key: Hashable](self, written_by_key: Mapping[Key, str]) -> None:
        """Give entries their own names, if these are valid, before any entry is renamed."""
        for key, written in written_by_key.items():
            name = self._spelled(written)
            if name and name == composed(written) and self._is_free(name):
                self.of(written, key)

    def of(self, written: str, key: Hashable = None, group: str = "") -> str:
        """Return the name for ``written``, the same each time for one ``key``.

        Of entries with equal names, the second gets the name of its ``group``, or a number.
        """
        key = written if key is None else key
        if key not in self._found:
            name = self._spelled(written)
            self._found[key] = self._free(name, usable(group)) if name else self._numbered("")
            self._taken.add(self._found[key])
        return self._found[key]

    def of_entries[Named: Entry](self, entries: Sequence[Named]) -> dict[Named, str]:
        """Return the name of each of ``entries``. The order of unequal names does not matter."""
        self.keep_valid({entry: entry.name for entry in entries})
        for entry in sorted(entries, key=lambda entry: entry.name):
            self.of(entry.name, entry, entry.group)
        return {entry: self._found[entry] for entry in entries}

    def reserve(self, names: Iterable[str]) -> None:
        """Keep further entries from getting ``names``."""
        self._taken.update(names)

    def changed(self) -> dict[str, str]:
        """Return the new names of entries by the written ones, where these differ."""
        return {str(key): name for key, name in self._found.items() if key != name}

    def _spelled(self, written: str) -> str:
        return cut_to_size(self._spell(written), self._length)

    def _is_free(self, name: str) -> bool:
        return name not in self._taken and not _RESERVED.fullmatch(name)

    def _free(self, name: str, group: str) -> str:
        if self._is_free(name):
            return name
        first = group.partition(".")[0][: self._length - 2]
        if first and (named := self._joined(name, f".{first}")) not in self._taken:
            return named
        return self._numbered(name)

    def _numbered(self, name: str) -> str:
        """Return ``name`` with the next free number; without one, the noun, counted from 1."""
        while True:
            self._last[name] = self._last.get(name, 1 if name else 0) + 1
            numbered = self._joined(name or self._noun, f"-{self._last[name]}")
            if numbered not in self._taken:
                return numbered

    def _joined(self, name: str, ending: str) -> str:
        return (cut_to_size(name, self._length - len(ending)) or self._noun[0]) + ending


def vm_name(written: str) -> str:
    """Return the name of a VM or a service: in ASCII if it is Latin, and else in its own script."""
    is_latin = not any(map(_is_of_other_script, written))
    return usable(written) if is_latin else usable_in_any_script(written)


def _is_of_other_script(character: str) -> bool:
    """Return whether ``character`` is a letter or a digit that has no spelling in ASCII."""
    if character < _FIRST_GREEK or not (character.isalpha() or character.isdecimal()):
        return False
    return not usable(character) and "LATIN" not in unicodedata.name(character, "")


def short(name: str) -> str:
    """Return the name of a host without its domain; an address has none."""
    return name.casefold() if _ADDRESS.fullmatch(name) else name.casefold().partition(".")[0]


def is_same_host(one: str, other: str) -> bool:
    """Return whether two names are equal but for a domain that one of them lacks."""
    one, other = one.casefold(), other.casefold()
    return one == other or (short(one) == short(other) and ("." not in one or "." not in other))


def rename(inventory: ImportedInventory) -> dict[str, dict[str, str]]:
    """Give all entries names that the file allows, with remarks on those that had others.

    Returns the new names by the old ones, for each key of the file.
    """
    inventory.name = usable(inventory.name) or "imported"
    # Before hosts lose the names with which those of their datastores may end.
    local = {each: local_name(each) for each in inventory.datastores if each.is_local}
    hosts = Names("host", MAX_NAME_LENGTH - _LOCAL_ROOM * bool(local))
    hosts.reserve([LOCAL_ROLE] if local else [])
    spelled = {vm: cut_to_size(vm_name(vm.name), MAX_NAME_LENGTH) for vm in inventory.vms}
    renamed = {
        "clusters": _renamed(inventory.clusters, Names("cluster")),
        "hosts": _renamed(inventory.hosts, hosts),
        "vms": _renamed(inventory.vms, Names("vm", spell=vm_name)),
        "datastores": _renamed_datastores(inventory, hosts, local),
    }
    racks, networks = Names("rack"), Names("network")
    racks.keep_valid({host.rack: host.rack for host in inventory.hosts})
    networks.keep_valid({each: each for vm in inventory.vms for each in vm.networks})
    for host in inventory.hosts:
        host.rack = racks.of(host.rack) if host.rack else ""
    for vm in inventory.vms:
        vm.has_made_up_name = vm.name != spelled[vm]
        vm.networks = tuple(networks.of(network) for network in vm.networks)
    renamed |= {"racks": racks.changed(), "networks": networks.changed()}
    return {kind: names for kind, names in renamed.items() if names}


def local_name(datastore: Datastore) -> str:
    """Return the name of a local datastore without that of its host, which the file appends."""
    return datastore.name.removesuffix(f".{datastore.hosts[0].name}")


def _renamed_datastores(
    inventory: ImportedInventory, parties: Names, local: Mapping[Datastore, str]
) -> dict[str, str]:
    """Rename datastores and arrays. Arrays and pools are ``parties`` of the network, like hosts."""
    found: dict[str, str] = {}
    taken: set[str] = set()
    valid_first = sorted(local.items(), key=lambda pair: usable(pair[1]) != pair[1])
    for datastore, written in valid_first:
        ending = f".{datastore.hosts[0].name}"
        first, room = usable(written) or "local", MAX_NAME_LENGTH - len(ending)
        numbers = (f"-{number}" if number > 1 else "" for number in count(1))
        choices = (first[: room - len(number)] + number + ending for number in numbers)
        found |= _given(datastore, next(name for name in choices if name not in taken))
        taken.add(datastore.name)
    on_arrays = [each for each in inventory.datastores if each.is_on_array]
    parties.keep_valid({each.array: each.array for each in on_arrays})
    for datastore in on_arrays:
        datastore.array = parties.of(datastore.array or "san-1")
    names = Names("datastore")
    names.reserve(taken)
    of_parties = {LOCAL_ROLE, *(it.name for it in inventory.hosts), *(it.array for it in on_arrays)}
    shared = [each for each in inventory.datastores if not each.is_local]
    names.keep_valid({each: each.name for each in shared if each.name not in of_parties})
    for datastore in shared:
        if datastore.product is not None:
            names.reserve(of_parties)
        found |= _given(datastore, names.of(datastore.name, datastore, datastore.group))
    return found


def _renamed(entries: Sequence[Entry], names: Names) -> dict[str, str]:
    found: dict[str, str] = {}
    for entry, name in names.of_entries(entries).items():
        found |= _given(entry, name)
    return found


def _given(entry: Entry, name: str) -> dict[str, str]:
    """Give ``entry`` a name, and return it by the old one if that differs."""
    old, entry.name = entry.name, name
    if composed(old) == name:
        return {}
    entry.remarks.insert(0, f"{old!r} in the export")
    return {old: name}
