"""VMs, volumes and ports of the emulator in the form in which clients of libvirt get them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.frontends.identities import Urns, uuid_of
from cluster.frontends.libvirt.machines import Card, Disk, Machine, Network
from cluster.frontends.libvirt.uuids import uuid_from, uuid_named
from cluster.rpc.convert import vm_from_message
from cluster.rpc.v1.common_pb2 import VM_STATE_HIBERNATED
from cluster.rpc.v1.network_pb2 import Port
from cluster.rpc.v1.vrm_pb2 import Vm
from fusion.base.volume_id import VolumeId
from fusion.networks.port_totals import key_of
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.spec import VmSpec, VolumeSpec, indexed
from fusion.vms.states import vm_id

_ON_CRASH = {
    GuestFaultResponse.RESTART: "restart",
    GuestFaultResponse.STOP: "destroy",
    GuestFaultResponse.LEAVE: "preserve",
    GuestFaultResponse.FAILOVER: "restart",
}


def machine_of(number: int, spec: VmSpec, ports: Iterable[Port], urns: Urns) -> Machine:
    """Return VM ``number``, which is off."""
    emulated = spec.disk_device is DiskDevice.EMULATED
    return Machine(
        spec.name,
        _uuid(urns.of("vms", vm_id(number)), dict(spec.labels)),
        spec.vcpus,
        spec.memory_bytes >> 10,
        disks=disks_of(number, spec.volumes, "sd" if emulated else "vd"),
        cards=[card_of(number, port) for port in ports],
        autostart=spec.ha,
        on_crash=_ON_CRASH[spec.on_guest_fault],
    )


def stopped_machine(number: int, vm: Vm, ports: Iterable[Port], urns: Urns) -> Machine:
    """Return a VM that is on no host, as the VRM has it."""
    machine = machine_of(number, vm_from_message(vm.spec), ports, urns)
    machine.saved = vm.state == VM_STATE_HIBERNATED
    machine.definition = vm.definition
    return machine


def network_of(name: str, urns: Urns) -> Network:
    return Network(name, uuid_named(urns.of("portgroups", name)))


def disks_of(number: int, volumes: Sequence[VolumeSpec], kind: str) -> list[Disk]:
    return [
        Disk(
            f"{kind}{letters(place)}",
            path_of(number, index, volume),
            volume.size_bytes,
            0 if volume.thin else volume.size_bytes,  # only the array has the use of a thin one
            volume=volume.name,
            place=index,
        )
        for place, (index, volume) in enumerate(indexed(volumes))
    ]


def letters(place: int) -> str:
    """Return how devices are named in their order: a to z, then aa, ab and so on."""
    rest, last = divmod(place, 26)
    return (letters(rest - 1) if rest else "") + chr(ord("a") + last)


def path_of(vm: int, index: int, volume: VolumeSpec) -> str:
    return volume_path(volume.datastore, str(volume.id or VolumeId(vm, index)))


def volume_path(datastore: str, volume: str) -> str:
    return f"/fusion/{datastore}/{volume}"


def card_of(number: int, port: Port) -> Card:
    """Return a network card, whose name on the host is unique in the whole datacenter."""
    address = port.addresses[0] if port.addresses else ""
    return Card(f"vnet{key_of(number, port.vnic)}", port.mac, port.group, address)


def _uuid(urn: str, labels: dict[str, str]) -> bytes:
    """Return the UUID that the REST interface shows, if it is one: clients can write any text."""
    try:
        return uuid_from(uuid_of(urn, labels))
    except ValueError:
        return uuid_named(urn)
