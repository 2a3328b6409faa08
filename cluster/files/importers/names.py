"""Names for the datacenter file, made from those of an export."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Hashable, Sequence

from cluster.files.datacenter.schema.values import MAX_NAME_LENGTH, NAME
from cluster.files.importers.inventory import Cluster, Datastore, Host, Inventory, Vm

_LETTERS = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "Ä": "Ae", "Ö": "Oe", "Ü": "Ue", "ß": "ss", "æ": "ae"}
    | {"Æ": "Ae", "ø": "o", "Ø": "O", "ł": "l", "Ł": "L", "đ": "d", "Đ": "D"}
)
_ADDRESS = re.compile(r"[0-9.]+", re.ASCII)
_OTHERS = re.compile(r"[^A-Za-z0-9_.]+")
#: Names with a meaning of their own, for hosts and for VMs.
_RESERVED = re.compile(r"vrm|bmc|launcher|arbiter|gateway|all|chassis-[0-9]+|i-[0-9]{8}", re.ASCII)


class Names:
    """Unique names with the characters that the datacenter file allows.

    ``noun`` begins the names of entries that have no usable character.
    """

    def __init__(self, noun: str) -> None:
        self._noun = noun
        self._taken: set[str] = set()
        self._found: dict[Hashable, str] = {}
        self._last: dict[str, int] = {}  # numbers given to equal names

    def of(self, written: str, key: Hashable = None, group: str = "") -> str:
        """Return the name for ``written``, the same each time for one ``key``.

        Of entries with equal names, the second gets the name of its ``group``, or a number.
        """
        key = written if key is None else key
        if key not in self._found:
            self._found[key] = self._free(usable(written) or self._noun, usable(group))
            self._taken.add(self._found[key])
        return self._found[key]

    def changed(self) -> dict[str, str]:
        """Return the new names of entries by the written ones, where these differ."""
        return {str(key): name for key, name in self._found.items() if key != name}

    def _free(self, name: str, group: str) -> str:
        if name not in self._taken and not _RESERVED.fullmatch(name) and name != self._noun:
            return name
        first = group.partition(".")[0]
        if (
            first
            and name != self._noun
            and (named := _joined(name, f".{first}")) not in self._taken
        ):
            return named
        while True:
            self._last[name] = self._last.get(name, 0 if name == self._noun else 1) + 1
            numbered = _joined(name, f"-{self._last[name]}")
            if numbered not in self._taken:
                return numbered


def usable(written: str) -> str:
    """Return ``written`` with letters, digits, dots and underscores, and hyphens for the rest."""
    if len(written) <= MAX_NAME_LENGTH and NAME.fullmatch(written):
        return written
    plain = unicodedata.normalize("NFC", written).translate(_LETTERS)
    plain = unicodedata.normalize("NFKD", plain)
    plain = "".join(letter for letter in plain if not unicodedata.combining(letter))
    return _OTHERS.sub("-", plain).strip("-._")[:MAX_NAME_LENGTH].rstrip("-._")


def short(name: str) -> str:
    """Return the name of a host without its domain; an address has none."""
    return name.casefold() if _ADDRESS.fullmatch(name) else name.casefold().partition(".")[0]


def is_same_host(one: str, other: str) -> bool:
    """Return whether two names are equal but for a domain that one of them lacks."""
    one, other = one.casefold(), other.casefold()
    return one == other or (short(one) == short(other) and ("." not in one or "." not in other))


def _joined(name: str, ending: str) -> str:
    return name[: MAX_NAME_LENGTH - len(ending)] + ending


def rename(inventory: Inventory) -> dict[str, dict[str, str]]:
    """Give all entries names that the file allows, with remarks on those that had others.

    Returns the new names by the old ones, for each key of the file.
    """
    inventory.name = usable(inventory.name) or "imported"
    hosts = Names("host")
    renamed = {
        "clusters": _renamed(inventory.clusters, Names("cluster")),
        "hosts": _renamed(inventory.hosts, hosts),
        "vms": _renamed(inventory.vms, Names("vm")),
        "datastores": _renamed(inventory.datastores, Names("datastore")),
    }
    racks, networks = Names("rack"), Names("network")
    for host in inventory.hosts:
        host.rack = racks.of(host.rack) if host.rack else ""
    for vm in inventory.vms:
        vm.networks = tuple(networks.of(network) for network in vm.networks)
    for datastore in inventory.datastores:  # arrays are parties of the network, as hosts are
        datastore.array = hosts.of(datastore.array or "san-1")
    renamed |= {"racks": racks.changed(), "networks": networks.changed()}
    return {kind: names for kind, names in renamed.items() if names}


def _renamed(
    entries: Sequence[Cluster] | Sequence[Host] | Sequence[Vm] | Sequence[Datastore], names: Names
) -> dict[str, str]:
    found = {}
    for entry in entries:
        name = names.of(entry.name, entry, entry.group)
        if name != entry.name:
            found[entry.name] = name
            entry.remarks.insert(0, f"{entry.name!r} in the export")
            entry.name = name
    return found
