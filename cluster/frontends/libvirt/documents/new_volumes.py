"""Volumes that clients define with XML."""

from __future__ import annotations

from cluster.frontends.libvirt.documents.elements import bad_document, parsed, text_of
from cluster.frontends.libvirt.documents.sizes import size_bytes
from cluster.frontends.libvirt.machines import WantedVolume


def wanted_volume(xml: str) -> WantedVolume:
    """Return the volume that a client describes. Raises ``LibvirtError``."""
    root = parsed(xml)
    if root.tag != "volume":
        raise bad_document(f"unexpected root element <{root.tag}>, expecting <volume>")
    name, capacity, allocation = (
        text_of(root, "name"),
        root.find("capacity"),
        root.find("allocation"),
    )
    if not name:
        raise bad_document("missing volume name element")
    if capacity is None:
        raise bad_document("missing capacity element")
    size = size_bytes(capacity, usual_unit="bytes")
    form, backing = root.find("target/format"), text_of(root, "backingStore/path")
    return WantedVolume(
        name=name,
        bytes=size,
        thin=allocation is not None and size_bytes(allocation, "bytes", least=0) < size,
        format="raw" if form is None else form.get("type", "raw"),
        backing=backing,
    )
