"""Schema of storage, availability and clients in a datacenter file."""

from __future__ import annotations

from typing import Annotated, Literal

from cluster.files.datacenter.schema.disk_schema import DiskLoadOrProfile, Qos
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Before, ChosenBy, Limits
from cluster.files.datacenter.schema.values import (
    Capacity,
    Duration,
    Name,
    Number,
    Percent,
    Size,
    VolumeSize,
    Whole,
    listed,
)
from fusion import spec
from fusion.errors import InvalidInput
from fusion.units import GIB

#: Size of the volume of a VM whose entry has no ``volumes``.
DEFAULT_VOLUME_BYTES = spec.DEFAULT_VOLUME_BYTES


class Device(Entry):
    name: Name
    size: Capacity


class Datastore(Entry):
    name: Name
    capacity: Capacity | None = None
    devices: Annotated[list[Name], Before(listed), Limits(1)] = []

    def check(self) -> None:
        if self.capacity is None and not self.devices:
            raise InvalidInput(
                "capacity is missing; write for example capacity: 10TiB, or devices: [lun-1]"
            )
        if self.capacity is not None and self.devices:
            raise InvalidInput("a datastore on devices has their size; leave out capacity")


class Array(Entry):
    name: Name = "san-1"
    iops: Annotated[Number, Limits(above=0)] = spec.ArraySpec("", ()).iops
    service_time: Duration = spec.ArraySpec("", ()).service_s
    standby: bool | None = None
    devices: Annotated[list[Device], Limits(0, 4_096)] = []
    datastores: Annotated[list[Datastore], Limits(1)]


class Storage(Entry):
    lease: Duration | None = None
    renewal: Duration | None = None
    standby: bool = False
    arrays: Annotated[list[Array], Limits(1)] = [
        Array(datastores=[Datastore(name="ds-1", capacity=1024 * 1024 * GIB)])
    ]


class Volume(Entry):
    size: VolumeSize
    datastore: Name | None = None
    thin: bool = True
    qos: Qos = Qos()
    disk: DiskLoadOrProfile | None = None


class SlotAdmission(Entry):
    policy: Literal["slots"]
    tolerated_hosts: Annotated[Whole, Limits(1, 100_000)] = 1


class PercentageAdmission(Entry):
    policy: Literal["percentage"]
    cpu: Percent = 25.0
    memory: Percent = 25.0


class SpareHostsAdmission(Entry):
    policy: Literal["spare-hosts"]
    hosts: Annotated[list[Name], Before(listed), Limits(1)]


def _admission(value: object) -> object:
    if value == "none":
        return None
    if not isinstance(value, dict):
        raise InvalidInput(
            f"{shown(value)} is not an admission control; write none, or a mapping such as "
            "{policy: slots, tolerated_hosts: 1}"
        )
    return value


Admission = Annotated[
    Annotated[SlotAdmission | PercentageAdmission | SpareHostsAdmission, ChosenBy("policy")] | None,
    Before(_admission),
]


def _volume(written: object) -> str:
    """Return an index or a name as text; the first volume is an empty one."""
    index = isinstance(written, int) and not isinstance(written, bool) and written >= 0
    if not index and not (isinstance(written, str) and written):
        raise InvalidInput(
            f"{shown(written)} is not a volume; write its index, for example 1, or name"
        )
    return "" if written in (0, "0") else str(written)


class Client(Entry):
    name: Name = "client"
    vms: Annotated[list[str], Before(listed), Limits(1)] = []
    guest_cluster: Name | None = None
    every: Duration = spec.ClientSpec("", "").every_s
    time_limit: Duration = spec.ClientSpec("", "").time_limit_s
    size: Size = spec.ClientSpec("", "").size_bytes
    durability: Literal["ram", "disk"] = "disk"
    port: Annotated[Whole, Limits(1, 65535)] = spec.SERVICE_PORT
    volume: Annotated[str, Before(_volume)] = ""  # index or name; empty: the first
    overwrites: bool = False

    def check(self) -> None:
        if bool(self.vms) == (self.guest_cluster is not None):
            found = "vms and guest_cluster exclude each other" if self.vms else "vms is missing"
            raise InvalidInput(f"{found}; write for example vms: [web-01], or guest_cluster: db")
