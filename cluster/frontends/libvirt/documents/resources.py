"""XML of storage and networks."""

from __future__ import annotations

from xml.etree.ElementTree import Element

from cluster.frontends.libvirt.documents.elements import add, written
from cluster.frontends.libvirt.machines import Network, Pool, Volume
from cluster.frontends.libvirt.uuids import uuid_text


def pool(one: Pool) -> str:
    root = Element("pool", {"type": "dir"})
    add(root, "name", one.name)
    add(root, "uuid", uuid_text(one.uuid))
    add(root, "capacity", one.bytes, unit="bytes")
    add(root, "allocation", one.allocated_bytes, unit="bytes")
    add(root, "available", one.bytes - one.allocated_bytes, unit="bytes")
    add(add(root, "target"), "path", one.path)
    return written(root)


def volume(one: Volume, backing: Volume | None = None) -> str:
    """Return the XML of a volume, whose content begins with that of ``backing``."""
    root = Element("volume", {"type": "file"})
    add(root, "name", one.name)
    add(root, "key", one.path)
    add(root, "capacity", one.bytes, unit="bytes")
    add(root, "allocation", one.allocated_bytes, unit="bytes")
    target = add(root, "target")
    add(target, "path", one.path)
    add(target, "format", type=one.format)
    if one.backing:
        store = add(root, "backingStore")
        add(store, "path", one.backing)
        if backing is not None:
            add(store, "format", type=backing.format)
    return written(root)


def network(one: Network) -> str:
    root = Element("network")
    add(root, "name", one.name)
    add(root, "uuid", uuid_text(one.uuid))
    add(root, "forward", mode="bridge")
    add(root, "bridge", name=one.name)
    return written(root)
