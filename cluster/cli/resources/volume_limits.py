"""``volume limit`` and ``volume load``: what guests may do on a volume, and what they want to."""

from __future__ import annotations

import math
from typing import Annotated

import typer

from cluster.api import values
from cluster.api.operations.rows import Row
from cluster.cli.resources.volume_orders import Volume, submit_order
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from cluster.rpc.convert import disk_from_message, disk_to_message, qos_from_message
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import volumes_pb2 as pb
from fusion.base.names import suggestion
from fusion.errors import InvalidInput
from fusion.storage.load_spec import DISK_PROFILES, LIMITS, DiskLoad, DiskRate
from fusion.storage.volume_audit import limits_text

_RATE = "For example 20MiB/s."


@submits_tasks
def limit_volume(
    volume: Volume,
    options: SubmitOptions,
    *,
    read_iops: Annotated[
        float | None, typer.Option("--read-iops", metavar="N", min=1, help="Reads a second.")
    ] = None,
    write_iops: Annotated[
        float | None, typer.Option("--write-iops", metavar="N", min=1, help="Writes a second.")
    ] = None,
    total_iops: Annotated[
        float | None, typer.Option("--total-iops", metavar="N", min=1, help="Both together.")
    ] = None,
    read_rate: Annotated[str, typer.Option("--read-rate", metavar="RATE", help=_RATE)] = "",
    write_rate: Annotated[str, typer.Option("--write-rate", metavar="RATE", help=_RATE)] = "",
    total_rate: Annotated[
        str, typer.Option("--total-rate", metavar="RATE", help="Both together.")
    ] = "",
    weight: Annotated[
        float | None,
        typer.Option(
            "--weight",
            metavar="N",
            min=0.01,
            max=100,
            help="Its share where the array is overloaded. Default: as it is.",
        ),
    ] = None,
) -> None:
    """Replace the load limits of a volume, also while its VM runs; without options, it has none."""
    qos = common_pb2.VolumeQos(
        read_iops=read_iops or 0.0,
        write_iops=write_iops or 0.0,
        total_iops=total_iops or 0.0,
        read_bytes_s=_rate(read_rate, "--read-rate") or 0.0,
        write_bytes_s=_rate(write_rate, "--write-rate") or 0.0,
        total_bytes_s=_rate(total_rate, "--total-rate") or 0.0,
        weight=weight or 0.0,
    )
    order = pb.LimitVolumeOrder(volume=volume, qos=qos)
    submit_order(lambda stub: stub.LimitVolume, volume, order, "has other load limits", options)


@submits_tasks
def load_volume(
    volume: Volume,
    options: SubmitOptions,
    *,
    iops: Annotated[
        float | None,
        typer.Option("--iops", metavar="N", min=0, max=1e9, help="Operations a second."),
    ] = None,
    rate: Annotated[
        str, typer.Option("--rate", metavar="RATE", help="Default: 4 KiB for each operation.")
    ] = "",
    reads: Annotated[
        float | None,
        typer.Option(
            "--reads", metavar="PERCENT", min=0, max=100, help="Share of reads. Default: 50."
        ),
    ] = None,
    profile: Annotated[
        str, typer.Option("--profile", help=f"In place of these: {', '.join(DISK_PROFILES)}.")
    ] = "",
) -> None:
    """Replace the disk load that guests put on a volume; without options, it has none.

    On a first volume it takes the place of the load of the VM.
    """
    load = _load(iops, rate, reads, profile)
    order = pb.LoadVolumeOrder(volume=volume, disk=disk_to_message(load) if load else None)
    submit_order(lambda stub: stub.LoadVolume, volume, order, "has another disk load", options)


def _load(iops: float | None, rate: str, reads: float | None, profile: str) -> DiskLoad | None:
    sized = iops is not None or bool(rate)
    if profile:
        if sized or reads is not None:
            raise InvalidInput("--profile: a profile has its own figures; give either")
        if profile not in DISK_PROFILES:
            hint = suggestion(profile, DISK_PROFILES, f"there are {', '.join(DISK_PROFILES)}")
            raise InvalidInput(f"--profile: {profile!r} is not a disk load; {hint}")
        return DISK_PROFILES[profile].load
    if sized:
        read_share = 0.5 if reads is None else reads / 100.0
        return DiskLoad(DiskRate.of(iops or 0.0, read_share, _rate(rate, "--rate")))
    if reads is not None:
        raise InvalidInput("--reads: this is a share of a load; give --iops or --rate too")
    return None


def _rate(text: str, option: str) -> float | None:
    return values.byte_rate(text, option) if text else None


def load_fields(volume: pb.VolumeEntry) -> Row:
    """Return limits and load of a volume as ``--json`` prints them; null stands for none."""
    qos = qos_from_message(volume.qos)
    limits = {name: getattr(qos, name) for name in LIMITS}
    load = None
    if volume.HasField("disk"):
        works = disk_from_message(volume.disk).works
        load = {
            "iops": works.iops,
            "bytes_s": works.bytes_s,
            "read_share": works.read_share,
            "wanted_iops": volume.wanted_iops,
            "served_iops": volume.served_iops,
        }
    return {
        "limits": {name: most if most < math.inf else None for name, most in limits.items()},
        "weight": qos.weight,
        "load": load,
    }


def load_columns(volumes: list[pb.VolumeEntry]) -> list[Column]:
    """Return the columns of operations and limits, as far as any volume has them."""
    columns = []
    if any(each.HasField("disk") for each in volumes):
        served = [f"{each.served_iops:.0f}" if each.HasField("disk") else "-" for each in volumes]
        columns.append(Column("IOPS", served, right=True))
    if any(each.HasField("qos") for each in volumes):
        limits = [
            limits_text(qos_from_message(each.qos)) if each.HasField("qos") else "-"
            for each in volumes
        ]
        columns.append(Column("LIMITS", limits))
    return columns
