"""XML of a VM, with the elements that clients read."""

from __future__ import annotations

from pathlib import PurePosixPath
from xml.etree.ElementTree import Element

from cluster.frontends.libvirt.documents.elements import add, parsed, written
from cluster.frontends.libvirt.documents.guests import ARCHITECTURE, EMULATOR, MACHINE_TYPE
from cluster.frontends.libvirt.documents.present_values import set_present_values
from cluster.frontends.libvirt.machines import Card, Disk, Machine
from cluster.frontends.libvirt.uuids import uuid_text

#: Buses of disks by the first letters of their devices in the guest.
_BUSES = {"vd": "virtio", "sd": "sata", "hd": "ide"}


def domain(machine: Machine, live: bool = True, *, secure: bool = True) -> str:
    """Return the XML by which a client has defined ``machine``, with its present values.

    A VM that the emulator has defined gets one with all that it has. Without ``live`` it is what
    the next start will be like. Only a ``secure`` one has the passwords of screens.
    """
    present = _present(machine, live and machine.active)
    if not machine.definition:
        return written(present)
    root = parsed(machine.definition)
    set_present_values(root, present, dict(map(_named_path, machine.disks)))
    for screen in () if secure else root.findall("devices/graphics"):
        screen.attrib.pop("passwd", None)
    return written(root)


def _named_path(disk: Disk) -> tuple[str, str]:
    """Return pool and name of a disk's volume, with its path."""
    path = PurePosixPath(disk.path)
    return f"{path.parent.name}/{disk.volume or path.name}", disk.path


def _present(machine: Machine, running: bool) -> Element:
    root = Element("domain", {"type": "kvm"})
    if running:
        root.set("id", str(machine.id))
    add(root, "name", machine.name)
    add(root, "uuid", uuid_text(machine.uuid))
    add(root, "memory", machine.memory_kib, unit="KiB")
    add(root, "currentMemory", machine.current_kib, unit="KiB")
    add(root, "vcpu", machine.vcpus, placement="static")
    system = add(root, "os")
    add(system, "type", "hvm", arch=ARCHITECTURE, machine=MACHINE_TYPE)
    add(system, "boot", dev="hd")
    features = add(root, "features")
    add(features, "acpi")
    add(features, "apic")
    add(root, "cpu", mode="host-model", check="partial")
    add(root, "clock", offset="utc")
    add(root, "on_poweroff", "destroy")
    add(root, "on_reboot", "restart")
    add(root, "on_crash", machine.on_crash)
    devices = add(root, "devices")
    add(devices, "emulator", EMULATOR)
    for disk in machine.disks:
        _add_disk(devices, disk)
    for index, card in enumerate(machine.cards):
        _add_card(devices, card, index, running)
    add(devices, "memballoon", model="virtio")
    return root


def _add_disk(devices: Element, disk: Disk) -> None:
    element = add(devices, "disk", type="file", device="disk")
    add(element, "driver", name="qemu", type="raw")
    add(element, "source", file=disk.path)
    add(element, "target", dev=disk.target, bus=_BUSES.get(disk.target[:2], "virtio"))


def _add_card(devices: Element, card: Card, index: int, running: bool) -> None:
    element = add(devices, "interface", type="bridge")
    add(element, "mac", address=card.mac)
    add(element, "source", bridge=card.network)
    if running:
        add(element, "target", dev=card.target)
    add(element, "model", type="virtio")
    if running:
        add(element, "alias", name=f"net{index}")
