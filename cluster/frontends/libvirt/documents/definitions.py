"""VMs that clients define with XML."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from xml.etree.ElementTree import Element

from cluster.frontends.libvirt.documents.elements import bad_document, parsed, text_of
from cluster.frontends.libvirt.documents.guests import ARCHITECTURE
from cluster.frontends.libvirt.documents.sizes import size_bytes, whole_number
from cluster.frontends.libvirt.machines import Pool, Wanted, WantedCard
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError, no_volume
from cluster.frontends.libvirt.uuids import uuid_from

#: libvirt has more responses, which also end the guest or keep it.
_ON_CRASH = {
    "restart": "restart",
    "rename-restart": "restart",
    "coredump-restart": "restart",
    "destroy": "destroy",
    "coredump-destroy": "destroy",
    "preserve": "preserve",
}


def wanted(xml: str, pools: Sequence[Pool]) -> Wanted:
    """Return the VM that a client describes. Elements without a use here are ignored.

    ``pools`` are those whose volumes it may name. Raises ``LibvirtError``.
    """
    root = parsed(xml)
    if root.tag != "domain":
        raise bad_document(f"unexpected root element <{root.tag}>, expecting <domain>")
    if len(root.findall("devices")) > 1:
        raise bad_document("more than one element <devices>")
    name, uuid = text_of(root, "name"), text_of(root, "uuid")
    if not name:
        raise bad_document("missing domain name")
    _check_kind(root)
    on_crash = text_of(root, "on_crash") or ""
    if on_crash and on_crash not in _ON_CRASH:
        raise bad_document(f"unsupported value {on_crash!r} of <on_crash>")
    try:
        identity = uuid_from(uuid) if uuid else None
    except ValueError as error:
        raise bad_document(str(error)) from error
    return Wanted(
        name=name,
        uuid=identity,
        vcpus=_vcpus(root.find("vcpu")),
        memory_kib=_memory_kib(root.find("memory")),
        disks=list(_disks(root, pools)),
        emulated_disks=any(map(_is_emulated, disk_elements(root))),
        cards=[_card(each) for each in root.findall("devices/interface")],
        on_crash=_ON_CRASH.get(on_crash, ""),
        definition=xml,
    )


def _check_kind(root: Element) -> None:
    """Refuse guests that no host of the emulator runs."""
    kind, system = root.get("type", "kvm"), root.find("os/type")
    if kind not in ("kvm", "qemu"):
        raise _unsupported(f"domains of type {kind!r}")
    if system is None:
        return
    if (system.text or "").strip() != "hvm":
        raise _unsupported(f"guests of type {(system.text or '').strip()!r}")
    if system.get("arch", ARCHITECTURE) != ARCHITECTURE:
        raise _unsupported(f"guests of architecture {system.get('arch')!r}")


def _unsupported(what: str) -> LibvirtError:
    return LibvirtError(
        Code.CONFIG_UNSUPPORTED, f"unsupported configuration: this host has no {what}"
    )


def _vcpus(element: Element | None) -> int:
    """Return the vCPUs at the start; a client can name more, to plug them in later."""
    if element is None:
        return 1
    most = whole_number(element.text, "vcpu", 1 << 16)
    return whole_number(element.get("current", str(most)), "current vcpu", most)


def _memory_kib(element: Element | None) -> int:
    if element is None:
        raise bad_document("missing element <memory>")
    return -(-size_bytes(element, usual_unit="KiB") // 1024)


def disk_elements(root: Element) -> list[Element]:
    """Return the disks of a VM without its drives for CDs and floppies, which it does not have."""
    return [
        each
        for each in root.findall("devices/disk")
        if each.get("device", "disk") in ("disk", "lun")
    ]


def _disks(root: Element, pools: Sequence[Pool]) -> Iterator[str]:
    """Yield the paths of volumes, which a client names by them or by their pools and names."""
    paths = {(pool.name, volume.name): volume.path for pool in pools for volume in pool.volumes}
    for number, element in enumerate(disk_elements(root), start=1):
        source = element.find("source")
        names = {} if source is None else source.attrib
        if "pool" in names:
            key = names["pool"], names.get("volume", "")
            if key not in paths:
                raise no_volume(f"{key[1]!r} in pool {key[0]!r}")
            yield paths[key]
        elif path := names.get("file") or names.get("dev"):
            yield path
        else:
            raise bad_document(f"disk {number} doesn't specify a file or volume")


def _is_emulated(disk: Element) -> bool:
    target = disk.find("target")
    return target is not None and target.get("bus", "virtio") != "virtio"


def _card(element: Element) -> WantedCard:
    kind = element.get("type", "network")
    if kind not in ("network", "bridge", "user"):
        raise _unsupported(f"interfaces of type {kind!r}")
    source, mac = element.find("source"), element.find("mac")
    names = {} if source is None else source.attrib
    return WantedCard(
        names.get("network") or names.get("bridge") or "",
        "" if mac is None else mac.get("address", "").strip().lower(),
    )
