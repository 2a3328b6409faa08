"""Comparison of the volumes that the VRM has stored with those of hosts and arrays."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import astuple
from functools import lru_cache
from typing import NamedTuple

from fusion.base.volume_id import VolumeId
from fusion.settings.disk_loads import DiskLoad, VolumeQos
from fusion.spec import VolumeSpec, indexed
from fusion.storage.attached_volumes import id_of
from fusion.storage.swap_files import SwapFile
from fusion.units import distinct_sizes, format_size

_DIGESTS = 1 << 64


class Difference(NamedTuple):
    """Aspect in which a party has a volume of a VM otherwise than the VRM has ``stored`` it.

    ``vm_number`` is 0 for a volume that is not attached; ``volume`` is ``None`` for a swap file.
    """

    vm_number: int
    volume: VolumeId | None
    aspect: str
    stored: str
    found: str


class Placed(NamedTuple):
    """Volume on an array, with one of its attachments; ``vm_number`` is 0 if it has none."""

    volume: VolumeId
    vm_number: int
    at: int  # its index in the VM
    attachment: int
    size_bytes: int
    datastore: str


def digest(vms: Iterable[tuple[int, tuple[VolumeSpec, ...]]]) -> int:
    """Return a digest of the volumes of VMs, each after its number, in any order; 0 without any."""
    return sum((2 * number + 1) * _digest_of(volumes) for number, volumes in vms) % _DIGESTS


@lru_cache(1024)  # VMs of a group have equal volumes
def _digest_of(volumes: tuple[VolumeSpec, ...]) -> int:
    if not volumes:
        return 0
    figures: list[float] = []
    for index, each in indexed(volumes):
        figures += (index, each.attachment, each.size_bytes, *astuple(each.qos))
        if each.disk is not None:
            works, boots, scaled = astuple(each.disk)
            figures += (-1, *works, *boots, scaled)
    text = repr([float(figure) for figure in figures])  # messages turn whole numbers into floats
    return int.from_bytes(hashlib.blake2b(text.encode(), digest_size=8).digest())


def on_host(
    vm_number: int, stored: Sequence[VolumeSpec], found: Sequence[VolumeSpec]
) -> Iterator[Difference]:
    """Yield the differences of the volumes that a host has for a VM."""
    ours, theirs = dict(indexed(stored)), dict(indexed(found))
    for index in sorted(ours.keys() | theirs.keys()):
        one, other = ours.get(index), theirs.get(index)
        volume = id_of(vm_number, index, one or theirs[index])
        if one is None or other is None or one.attachment != other.attachment:
            texts = (_attached(index, each.attachment if each else None) for each in (one, other))
            yield Difference(vm_number, volume, "attachment", *texts)
            continue
        if one.size_bytes != other.size_bytes:
            sizes = distinct_sizes(one.size_bytes, other.size_bytes)
            yield Difference(vm_number, volume, "size", *sizes)
        if one.qos != other.qos:
            yield Difference(vm_number, volume, "limits", *map(limits_text, (one.qos, other.qos)))
        if one.disk != other.disk:
            yield Difference(vm_number, volume, "load", *map(load_text, (one.disk, other.disk)))


def on_array(stored: Iterable[Placed], found: Iterable[Placed]) -> Iterator[Difference]:
    """Yield the differences of the volumes on an array."""
    ours, theirs = ({each[:2]: each for each in side} for side in (stored, found))
    there = {each.volume for each in theirs.values()}
    for key in sorted(ours.keys() | theirs.keys()):
        one, other = ours.get(key), theirs.get(key)
        volume, vm_number = (one or theirs[key])[:2]
        if one is not None and volume not in there:
            yield Difference(vm_number, volume, "datastore", one.datastore, "none")
        elif vm_number and _place(one) != _place(other):
            texts = (_attached(*_place(each)) for each in (one, other))
            yield Difference(vm_number, volume, "attachment", *texts)
        elif one is not None and other is not None:
            if one.size_bytes != other.size_bytes:
                sizes = distinct_sizes(one.size_bytes, other.size_bytes)
                yield Difference(vm_number, volume, "size", *sizes)
            if one.datastore != other.datastore:
                yield Difference(vm_number, volume, "datastore", one.datastore, other.datastore)


def of_swap_files(
    stored: Mapping[int, SwapFile], found: Mapping[int, SwapFile]
) -> Iterator[Difference]:
    """Yield the differences of the swap files on an array, by the numbers of their VMs."""
    for vm_number in sorted(stored.keys() | found.keys()):
        files = stored.get(vm_number), found.get(vm_number)
        if files[0] != files[1]:
            texts = (
                f"{format_size(each.size_bytes)} on {each.datastore}" if each else "none"
                for each in files
            )
            yield Difference(vm_number, None, "swap file", *texts)


def _place(volume: Placed | None) -> tuple[int, int | None]:
    return (0, None) if volume is None else (volume.at, volume.attachment)


def _attached(index: int, attachment: int | None) -> str:
    return "none" if attachment is None else f"number {attachment} as volume {index}"


def limits_text(qos: VolumeQos) -> str:
    """Return limits and weight in a few words: ``500 reads/s, 20 MiB/s written``."""
    counts = {"reads/s": qos.read_iops, "writes/s": qos.write_iops, "IOPS": qos.total_iops}
    rates = {" read": qos.read_bytes_s, " written": qos.write_bytes_s, "": qos.total_bytes_s}
    parts = [f"{most:.10g} {unit}" for unit, most in counts.items() if most < math.inf]
    parts += [f"{format_size(round(n))}/s{what}" for what, n in rates.items() if n < math.inf]
    if qos.weight != 1.0:
        parts.append(f"weight {qos.weight:g}")
    return ", ".join(parts) or "none"


def load_text(load: DiskLoad | None) -> str:
    """Return a load at work in a few words: ``800 IOPS, 70 % reads``."""
    if load is None:
        return "none"
    return f"{load.works.operations_s:.10g} IOPS, {100 * load.works.read_share:.3g} % reads"
