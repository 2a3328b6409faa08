"""Sizes and devices of VMs in requests, as specifications of the emulator."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Iterable, Sequence
from itertools import product

import grpc

from cluster.frontends.http.errors import invalid, unsupported
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.labels import emulator_name, given_labels, label_messages
from cluster.frontends.rest.network_queries import is_switched
from cluster.frontends.rest.views.vms import FAULT_RESPONSES
from cluster.frontends.rest.vm_queries import location
from cluster.frontends.usual_vm import usual_vm
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.base.plausible import CPU_LIMIT
from fusion.networks.switching.addressing import is_mac_address
from fusion.units import GIB, MIB

#: Keys of clients for fields of the emulator that have other names.
_KEYS = {
    "memory_bytes": "memory.quantityMB",
    "memory_reservation_bytes": "memory.reservation",
    "cpu.shares": "cpu.weight",
    "cpu.limit_mhz": "cpu.limit",
    "cpu.reservation_mhz": "cpu.reservation",
}

_SYSTEMS = {"linux": "linux", "windows": "windows", "other": "other"}


def given_name(body: Fields) -> str:
    """Return the name in the body of a request that needs one."""
    name = body.name()
    if name is None:
        raise invalid("name: missing; the VM needs a name")
    return name


def starts(body: Fields) -> bool:
    """Return whether a new VM starts at once, which it does unless the client refuses."""
    return body.boolean("autoBoot") is not False


async def new_vm(call: Call) -> common_pb2.VmSpec:
    """Return the specification of the VM that the body describes, bound to the host it names."""
    body = call.body
    name, config = given_name(body), body.fields("vmConfig")
    cluster, host = await location(call, body.text("location"))
    spec = usual_vm(emulator_name(name), cluster)
    spec.pinned_to = host
    spec.guest_system = system_of(body)
    changed_size(spec, config)
    spec.volumes.extend(await _new_volumes(call, config))
    labels = given_labels(body, config)
    if "nics" in config:
        cards, names = await network_cards(call)
        spec.vnics.extend(cards)
        labels |= names
    spec.labels.extend(label_messages(labels))
    return spec


def system_of(body: Fields) -> str:
    options = body.fields("osOptions" if "osOptions" in body else "osOption")
    return _SYSTEMS.get((options.text("osType") or "linux").lower(), "other")


def changed_size(spec: common_pb2.VmSpec, config: Fields) -> list[str]:
    """Change ``spec`` to the processors, memory and properties in ``config``; return the fields."""
    cpu, memory, properties = (config.fields(name) for name in ("cpu", "memory", "properties"))
    changed: list[str] = []

    def put(path: str, value: float | None, put_in: Callable[[float], None]) -> None:
        if value is not None:
            if value < 0:
                raise invalid(f"{_KEYS.get(path, path)}: cannot be negative")
            put_in(value)
            changed.append(path)

    quantity = cpu.integer("quantity")
    if quantity is not None and not 0 < quantity < 1 << 16:
        raise invalid(f"cpu.quantity: {quantity} is not a valid number of vCPUs")
    put("vcpus", quantity, lambda value: setattr(spec, "vcpus", int(value)))
    put("memory_bytes", _bytes(memory, "quantityMB"), lambda v: setattr(spec, "memory_bytes", v))
    put(
        "memory_reservation_bytes",
        _bytes(memory, "reservation"),
        lambda value: setattr(spec, "memory_reservation_bytes", value),
    )
    weight = cpu.integer("weight") or None
    if weight is not None and weight >= 1 << 32:
        raise invalid("cpu.weight: too large")
    put("cpu.shares", weight, lambda value: setattr(spec.cpu, "shares", int(value)))
    put("cpu.limit_mhz", cpu.number("limit"), lambda v: setattr(spec.cpu, "limit_mhz", v))
    put(
        "cpu.reservation_mhz",
        cpu.number("reservation"),
        lambda value: setattr(
            # The Terraform provider writes the number of vCPUs here, which reserves nothing.
            spec.cpu,
            "reservation_mhz",
            value if value >= CPU_LIMIT.least else 0.0,
        ),
    )
    ha = properties.boolean("isEnableHa")
    if ha is not None:
        spec.ha = ha
        changed.append("ha")
    response = (properties.text("vmFaultProcess") or "").lower()
    for kind, name in FAULT_RESPONSES.items():
        if name == response:
            spec.on_guest_fault, spec.on_guest_fault_given = kind, True
            changed.append("on_guest_fault")
    return changed


def _bytes(memory: Fields, name: str) -> int | None:
    size_mb = memory.integer(name)
    if size_mb is not None and size_mb >= 1 << 40:
        raise invalid(f"memory.{name}: too large")
    return None if size_mb is None else size_mb * MIB


async def _new_volumes(call: Call, config: Fields) -> list[common_pb2.Volume]:
    """Return the disks that are created with a VM: those without a ``volumeUrn``."""
    disks = [disk for disk in config.objects("disks") if disk.text("volumeUrn") is None]
    if not disks:
        return []
    if any(disk.text("datastoreUrn") is None for disk in disks):
        request = vrm_pb2.ListDatastoresQuery()
        stores = (await call.ask(call.vrm.ListDatastores, request)).datastores
        if not stores:
            raise unsupported("this datacenter has no storage arrays, so its VMs have no disks")
    disks.sort(key=lambda disk: disk.integer("sequenceNum") or 0)
    return [
        common_pb2.Volume(
            datastore=datastore_of(call, disk),
            size_bytes=size_of(disk),
            thin=disk.boolean("isThin") is not False,
        )
        for disk in disks
    ]


def has_no_disks(body: Fields) -> bool:
    """Return whether the body says that a VM has no disks, instead of nothing about them."""
    config = body.fields("vmConfig")
    return "disks" in map(str.lower, config.given()) and not config.objects("disks")


def datastore_of(call: Call, disk: Fields) -> str:
    urn = disk.text("datastoreUrn")
    return "" if urn is None else call.urns.identity(urn, "datastores")


def size_of(disk: Fields) -> int:
    """Return the bytes of a disk or volume."""
    size_gb = disk.number("quantityGB")
    if size_gb is None or not 0 < size_gb < math.ldexp(1, 32):
        raise invalid("quantityGB: specify a size in GB")
    return round(size_gb * GIB)


async def network_cards(call: Call) -> tuple[list[common_pb2.Vnic], dict[str, str]]:
    """Return the network cards in the body, and labels with the names that clients give them.

    Without a distributed switch, cards have no port group.
    """
    cards = call.body.fields("vmConfig").objects("nics")
    cards.sort(key=lambda card: card.integer("sequenceNum") or 0)
    switched = await is_switched(call)
    messages = [network_card(call, card, switched=switched) for card in cards]
    address_cards(call.body, messages)
    names: dict[str, str] = {}
    for index, card in enumerate(cards):
        names |= card_labels(card, index, switched=switched)
    return messages, names | ({} if switched else address_labels(messages))


def address_labels(cards: Iterable[common_pb2.Vnic]) -> dict[str, str]:
    """Return labels with the addresses of ``cards``, which then have none themselves.

    Without a distributed switch, VMs have no addresses, but clients wait for theirs.
    """
    labels = {f"nics.{index}.ip": card.address for index, card in enumerate(cards)}
    for card in cards:
        card.ClearField("address")
    return {name: address for name, address in labels.items() if address}


def address_cards(body: Fields, cards: Sequence[common_pb2.Vnic]) -> bool:
    """Give ``cards`` the addresses in the customization of the guest, and return if it has any."""
    specifications = body.fields("vmCustomization").objects("nicSpecification")
    for one in specifications:
        place = (one.integer("sequenceNum") or 1) - 1  # counted from 1, unlike network cards
        if 0 <= place < len(cards):
            cards[place].address = one.text("ip") or ""
    return any(one.text("ip") for one in specifications)


def network_card(call: Call, card: Fields, *, switched: bool) -> common_pb2.Vnic:
    group = card.text("portGroupUrn")
    ip = card.text("ip")
    return common_pb2.Vnic(
        port_group=call.urns.identity(group, "portgroups") if group and switched else "",
        address=ip if ip and ip != "0.0.0.0" else "",
        mac=_mac(card) if switched else "",
    )


def _mac(card: Fields) -> str:
    """Return the MAC address that a client gives a network card, or "" if it can have none."""
    written = (card.text("mac") or "").lower().replace("-", ":")
    return written if is_mac_address(written) else ""


async def with_possible_addresses(
    cards: Iterable[common_pb2.Vnic], send: Callable[[], Awaitable[vrm_pb2.Task]]
) -> vrm_pb2.Task:
    """Send an order for a VM with ``cards``, or again without addresses that it cannot have.

    Clients write addresses of real networks, or those of another VM. The VM then has free ones, as
    its JSON shows.
    """
    written = [(card, card.address, card.mac) for card in cards]

    def keep(*, addresses: bool, macs: bool) -> None:
        for card, address, mac in written:
            card.address = address if addresses else ""
            card.mac = mac if macs else ""

    address_choices = (True, False) if any(address for _, address, _ in written) else (True,)
    mac_choices = (True, False) if any(mac for _, _, mac in written) else (True,)
    refusals = []
    for macs, addresses in product(mac_choices, address_choices):
        keep(addresses=addresses, macs=macs)
        try:
            return await send()
        except grpc.aio.AioRpcError as failure:
            refusals.append(failure)
            if failure.code() is not grpc.StatusCode.INVALID_ARGUMENT:
                break
    keep(addresses=True, macs=True)  # the caller may send the order again, with another name
    raise refusals[-1]


def card_labels(card: Fields, index: int, *, switched: bool) -> dict[str, str]:
    """Return the labels by which a client finds the network card at ``index`` again.

    Without a distributed switch, one of them has its port group.
    """
    given = {name: card.text(name) for name in ("name", "portId")}
    if not switched:
        given["mac"] = _mac(card)
        given["portGroup"] = (card.text("portGroupUrn") or "").rpartition(":")[2]
    return {f"nics.{index}.{name}": value for name, value in given.items() if value}
