"""Racks and arrays that a file only assumes, so that their failure may say nothing of reality."""

from __future__ import annotations

from cluster.files.datacenter.schema.host_schema import HostGroup
from cluster.files.datacenter.schema.storage_schema import Storage
from cluster.tools.survey.analysis.failures import Part
from fusion.availability.written_keys import RACK_KEY, written_key
from fusion.settings.unknowns import UnknownKind
from fusion.spec import ArraySpec, Datacenter


def is_assumed(datacenter: Datacenter, part: Part) -> bool:
    """Return whether ``part`` is a rack, an array or an array node that is only an assumption.

    Either the file marks it as unknown, or it is a default that the file never names.
    """
    match part.role:
        case "rack":
            return _is_assumed_rack(datacenter, part.name)
        case "array" | "array node":
            arrays = (each for each in datacenter.arrays if part.name in (each.name, *each.nodes))
            return any(_is_assumed_array(datacenter, each) for each in arrays)
    return False


def has_only_default_rack(datacenter: Datacenter) -> bool:
    """Return whether several hosts share the rack of a file that names none."""
    hosts = datacenter.hosts
    return len(hosts) > 1 and all(host.rack == HostGroup.rack for host in hosts)


def _is_assumed_rack(datacenter: Datacenter, rack: str) -> bool:
    hosts = {host.name for host in datacenter.hosts if host.rack == rack}
    written = frozenset(datacenter.written_keys)
    with_rack = {it.name for it in datacenter.hosts if written_key(RACK_KEY, it.name) in written}
    is_only_unnamed_one = bool(with_rack) and hosts.isdisjoint(with_rack) and rack == HostGroup.rack
    is_marked = hosts <= _marked(datacenter, UnknownKind.RACK)
    return has_only_default_rack(datacenter) or is_only_unnamed_one or is_marked


def _is_assumed_array(datacenter: Datacenter, array: ArraySpec) -> bool:
    datastores = {store.name for store in array.datastores}
    is_marked = not datastores.isdisjoint(_marked(datacenter, UnknownKind.ARRAY))
    return is_marked or _has_only_default_array(datacenter)


def _has_only_default_array(datacenter: Datacenter) -> bool:
    """Return whether the storage is that of a file that names no array."""
    own = [(it.name, store.name) for it in datacenter.arrays for store in it.datastores]
    default = [(it.name, store.name) for it in Storage().arrays for store in it.datastores]
    return own == default


def _marked(datacenter: Datacenter, kind: UnknownKind) -> set[str]:
    return {each.name for each in datacenter.unknowns if each.kind is kind}
