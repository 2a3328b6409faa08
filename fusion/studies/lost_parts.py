"""Parts of a datacenter that fail in a study: ``host:cna-01``, ``host:any+rack:r1``.

Parts that are joined by ``+`` fail at the same time. ``any`` stands for each part of its kind, one
after the other, and a pattern such as ``host:web-*`` for all that match, at once.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import combinations, product
from math import comb, prod

from fusion.base.host_names import HostNames
from fusion.base.names import WILDCARD
from fusion.base.not_modelled import SINGLE_DISKS
from fusion.errors import InvalidInput
from fusion.spec import Datacenter

ANY = "any"

#: Losses that one request may stand for; each takes up to some milliseconds.
MOST_LOSSES = 20_000


@dataclass(frozen=True, slots=True)
class LostPart:
    """A part that fails: the rows of ``hosts``, and the arrays and datastores ``disks``."""

    name: str
    hosts: frozenset[int] = frozenset()
    disks: frozenset[str] = frozenset()
    by_rack: bool = False


def lost_parts(written: str, datacenter: Datacenter) -> list[LostPart]:
    """Return the losses for which ``written`` stands. Raises ``InvalidInput``."""
    words = [each.strip() for each in written.split("+")]
    several = [_parts_of(each, datacenter) for each in words]
    alike = len(set(words)) == 1  # any two hosts: each pair once
    number = comb(len(several[0]), len(words)) if alike else prod(map(len, several))
    if number > MOST_LOSSES:
        raise InvalidInput(
            f"{written} expands to {number:,} failures, but the limit is {MOST_LOSSES:,}; specify "
            "one of the parts by name"
        )
    chosen = combinations(several[0], len(words)) if alike else product(*several)
    found = [_joined(each) for each in chosen if len(set(each)) == len(each)]
    if not found:
        raise InvalidInput(
            f"{written}: the datacenter doesn't have that many; remove one of the parts"
        )
    return found


def _joined(parts: Sequence[LostPart]) -> LostPart:
    return LostPart(
        " + ".join(part.name for part in parts),
        frozenset().union(*(part.hosts for part in parts)),
        frozenset().union(*(part.disks for part in parts)),
        any(part.by_rack for part in parts),
    )


def _parts_of(written: str, datacenter: Datacenter) -> list[LostPart]:
    kind, colon, name = written.partition(":")
    known = _known(datacenter)
    if kind in _SINGLE_DISKS:
        raise InvalidInput(f"{written}: {SINGLE_DISKS}, host:any")
    if not colon or not name or kind not in known:
        raise InvalidInput(
            f"{written!r} is not a valid part; use "
            f"{', '.join(f'{each}:NAME' for each in known)}, or any instead of the name"
        )
    parts = known[kind]
    on_hosts = [each.name for each in datacenter.arrays if each.on_hosts]
    if kind == "array" and on_hosts and (name in on_hosts or not parts):
        raise InvalidInput(
            f"{written}: pools and local datastores aren't arrays, and go down with their hosts; "
            "use host:any, or datastore:NAME for the VMs that depend on one"
        )
    if not parts:
        raise InvalidInput(
            f"{written}: the datacenter doesn't have any {kind}s{_REMEDY.get(kind, '')}"
        )
    if name == ANY and ANY not in parts:
        return list(parts.values())
    hosts = [host.name for host in datacenter.hosts] if kind in _WITH_DOMAINS else []
    matching = [parts[each] for each in HostNames(hosts).among(parts).select(name)]
    if not matching:
        first = ", ".join(list(parts)[:3])
        raise InvalidInput(f"{written}: {kind} {name!r} not found; try {first}, for example")
    return [replace(_joined(matching), name=written)] if WILDCARD.search(name) else matching


#: Kinds whose names are or contain those of hosts.
_WITH_DOMAINS = ("host", "datastore")

_SINGLE_DISKS = ("disk", "disks", "osd", "drive", "ssd", "nvme")

_REMEDY = {"rack": "; give its hosts a 'rack' in the datacenter file"}


def _known(datacenter: Datacenter) -> dict[str, dict[str, LostPart]]:
    """Return all parts of the datacenter by kind and name."""
    by_kind: dict[str, dict[str, set[int]]] = {"host": {}, "rack": {}, "cluster": {}}
    for row, host in enumerate(datacenter.hosts):
        for kind, name in (("host", host.name), ("rack", host.rack), ("cluster", host.cluster)):
            if name:
                by_kind[kind].setdefault(name, set()).add(row)
    known = {
        kind: {
            name: LostPart(f"{kind} {name}", hosts=frozenset(rows), by_rack=kind == "rack")
            for name, rows in parts.items()
        }
        for kind, parts in by_kind.items()
    }
    arrays = datacenter.arrays
    for array in (it for it in arrays if len(set(it.racks)) == 1):  # a pair needs only one node
        if rack := known["rack"].get(array.racks[0]):
            known["rack"][array.racks[0]] = replace(rack, disks=rack.disks | {array.name})
    stores = [store.name for array in arrays for store in array.datastores]
    known["array"] = {
        array.name: LostPart(f"array {array.name}", disks=frozenset({array.name}))
        for array in arrays
        if not array.on_hosts
    }
    known["datastore"] = {
        name: LostPart(f"datastore {name}", disks=frozenset({name})) for name in stores
    }
    return known
