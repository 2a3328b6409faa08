"""Definitions of clients, brought up to date.

Clients compare what they read with what they have written. So elements that the emulator does not
use stay as they are, and only its own values are replaced.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Protocol
from xml.etree.ElementTree import Element

from cluster.frontends.libvirt.documents.definitions import disk_elements

#: Elements with values of the emulator.
_REPLACED = ("name", "uuid", "memory", "currentMemory", "vcpu", "on_crash")


class SetValues(Protocol):
    """Sets the values of a device, which may have been another one."""

    def __call__(self, own: Element, present: Element, *, same: bool) -> None: ...


#: Paths of volumes by their pools and names.
Paths = Mapping[str, str]


def set_present_values(root: Element, present: Element, paths: Paths) -> None:
    """Give ``root``, which a client has defined, the values of the document ``present``.

    Its disks may be given by ``paths`` or by their names.
    """
    root.attrib.pop("id", None)
    root.attrib |= present.attrib
    for element in present:
        own = root.find(element.tag)
        if own is None:
            root.append(element)
        elif element.tag in _REPLACED:
            own.text = element.text
            if "unit" in element.attrib:
                own.set("unit", element.attrib["unit"])
    _set_type(root, present)
    _set_devices(root, _part(present, "devices"), paths)


def _part(root: Element, tag: str) -> Element:
    part = root.find(tag)
    if part is None:
        raise LookupError(f"no element <{tag}>")
    return part


def _set_type(root: Element, present: Element) -> None:
    """Add what a client leaves to the host: the architecture, and the model of the machine."""
    system, kind = _part(root, "os"), _part(_part(present, "os"), "type")
    own = system.find("type")
    if own is None:
        system.insert(0, kind)
    else:
        own.attrib = kind.attrib | own.attrib


def _set_devices(root: Element, present: Element, paths: Paths) -> None:
    devices = _part(root, "devices")
    for tag in ("emulator", "memballoon"):
        if devices.find(tag) is None:
            devices.append(_part(present, tag))
    path_of = partial(_path, paths=paths)
    _match(devices, disk_elements(root), present.findall("disk"), path_of, _set_disk)
    _match(devices, devices.findall("interface"), present.findall("interface"), _mac, _set_card)


def _match(
    devices: Element,
    own: list[Element],
    present: list[Element],
    key: Callable[[Element], str],
    set_values: SetValues,
) -> None:
    """Pair devices by ``key``, others by their order, and remove or add those that are left."""
    pairs = []
    for element in present:
        same = next((each for each in own if key(each) == key(element)), None)
        if same is not None:
            own.remove(same)
        pairs.append((same, element))
    for same, element in pairs:
        if same is None and not own:
            devices.append(element)
        else:
            set_values(own.pop(0) if same is None else same, element, same=same is not None)
    for gone in own:
        devices.remove(gone)


def _attributes(element: Element, tag: str) -> dict[str, str]:
    found = element.find(tag)
    return {} if found is None else found.attrib


def _path(disk: Element, paths: Paths) -> str:
    source = _attributes(disk, "source")
    if "pool" in source:
        return paths.get(f"{source['pool']}/{source.get('volume')}", "")
    return source.get("file") or source.get("dev") or ""


def _set_disk(own: Element, present: Element, *, same: bool) -> None:
    if not same:
        own.set("type", "file")
        _replace(own, present, "source")
    target = own.find("target")
    if target is None:
        _replace(own, present, "target")
    else:
        target.set("dev", _attributes(present, "target")["dev"])


def _mac(card: Element) -> str:
    return _attributes(card, "mac").get("address", "").lower()


def _set_card(own: Element, present: Element, *, same: bool) -> None:
    network = _attributes(present, "source")["bridge"]
    if network not in _attributes(own, "source").values():
        own.set("type", "bridge")
        _replace(own, present, "source")
    _replace(own, present, "mac")
    _replace(own, present, "target")


def _replace(own: Element, present: Element, tag: str) -> None:
    """Make the element ``tag`` of ``own`` that of ``present``, or remove it."""
    new, old = present.find(tag), own.find(tag)
    if old is not None:
        own.remove(old)
    if new is not None:
        own.append(new)
