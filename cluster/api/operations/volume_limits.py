"""Limits and loads of volumes: what guests may do on one, and what they want to."""

from __future__ import annotations

import math

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.quantities import number
from cluster.rpc.convert import disk_to_message
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.base.names import suggestion
from fusion.errors import InvalidInput
from fusion.settings.disk_loads import DISK_PROFILES, DiskLoad, DiskRate

LEAST_WEIGHT, MOST_WEIGHT = 0.01, 100
MOST_IOPS = 1e9


def volume_limits(
    *,
    read_iops: float | None = None,
    write_iops: float | None = None,
    total_iops: float | None = None,
    read_rate: float | str | None = None,
    write_rate: float | str | None = None,
    total_rate: float | str | None = None,
    weight: float | None = None,
) -> common.VolumeQos:
    """Return the given limits, for ``limit_volume``. Raises ``InvalidInput``."""
    return common.VolumeQos(
        read_iops=_iops(read_iops, "--read-iops"),
        write_iops=_iops(write_iops, "--write-iops"),
        total_iops=_iops(total_iops, "--total-iops"),
        read_bytes_s=_rate(read_rate, "--read-rate") or 0.0,
        write_bytes_s=_rate(write_rate, "--write-rate") or 0.0,
        total_bytes_s=_rate(total_rate, "--total-rate") or 0.0,
        weight=0.0 if weight is None else number(weight, "--weight", LEAST_WEIGHT, MOST_WEIGHT),
    )


async def limit_volume(connection: Connection, volume: str, limits: common.VolumeQos) -> vrm.Task:
    """Replace the limits of a volume; without a weight, it keeps its own."""
    order = pb.LimitVolumeOrder(request_id=connection.request_id(), volume=volume, qos=limits)
    return await connection.call(VolumesStub(connection.channel).LimitVolume, order)


def volume_load(
    *,
    iops: float | None = None,
    rate: float | str | None = None,
    reads: float | None = None,
    profile: str = "",
) -> DiskLoad | None:
    """Return the load for ``load_volume``; ``reads`` is in per cent. Raises ``InvalidInput``."""
    sized = iops is not None or rate is not None
    if profile:
        if sized or reads is not None:
            raise InvalidInput("--profile: can't be combined with --iops, --rate or --reads")
        if profile not in DISK_PROFILES:
            hint = suggestion(profile, DISK_PROFILES, f"choose from {', '.join(DISK_PROFILES)}")
            raise InvalidInput(f"--profile: {profile!r} is not a disk load; {hint}")
        return DISK_PROFILES[profile].load
    if sized:
        read_share = 0.5 if reads is None else number(reads, "--reads", 0, 100) / 100.0
        operations = 0.0 if iops is None else number(iops, "--iops", 0, MOST_IOPS)
        return DiskLoad(DiskRate.of(operations, read_share, _rate(rate, "--rate")))
    if reads is not None:
        raise InvalidInput("--reads: requires --iops or --rate")
    return None


async def load_volume(connection: Connection, volume: str, load: DiskLoad | None) -> vrm.Task:
    """Replace the disk load that guests put on a volume."""
    order = pb.LoadVolumeOrder(
        request_id=connection.request_id(),
        volume=volume,
        disk=disk_to_message(load) if load else None,
    )
    return await connection.call(VolumesStub(connection.channel).LoadVolume, order)


def _iops(given: float | None, option: str) -> float:
    return 0.0 if given is None else number(given, option, 1, math.inf)


def _rate(given: float | str | None, option: str) -> float | None:
    return None if given is None else values.byte_rate(given, option)
