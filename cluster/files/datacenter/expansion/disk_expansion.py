"""Expansion of disk loads and of the limits of volumes to their specifications."""

from __future__ import annotations

import math

from cluster.files.datacenter.schema import disk_schema as shape
from fusion.settings.disk_loads import DiskLoad, DiskRate, VolumeQos


def disk_load(entry: shape.DiskLoad | None) -> DiskLoad | None:
    if entry is None:
        return None
    return DiskLoad(
        works=DiskRate.of(entry.iops, entry.reads, entry.rate),
        boots=DiskRate.of(entry.boot_iops, entry.boot_reads),
        scaled=entry.follows == "cpu",
    )


def qos(entry: shape.Qos) -> VolumeQos:
    return VolumeQos(
        read_iops=entry.read_iops or math.inf,
        write_iops=entry.write_iops or math.inf,
        read_bytes_s=entry.read_rate or math.inf,
        write_bytes_s=entry.write_rate or math.inf,
        weight=entry.weight,
        total_iops=entry.total_iops or math.inf,
        total_bytes_s=entry.total_rate or math.inf,
    )
