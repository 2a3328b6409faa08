"""``volume limit`` and ``volume load``: what guests may do on a volume, and what they want to."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import volume_limits as operations
from cluster.api.operations.volume_limits import LEAST_WEIGHT, MOST_IOPS, MOST_WEIGHT
from cluster.cli.resources.volume_orders import Volume, submit_order
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from cluster.rpc.convert import qos_from_message
from cluster.rpc.v1 import volumes_pb2 as pb
from fusion.storage.load_spec import DISK_PROFILES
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
            min=LEAST_WEIGHT,
            max=MOST_WEIGHT,
            help="Its share where the array is overloaded. Default: as it is.",
        ),
    ] = None,
) -> None:
    """Replace the load limits of a volume, also while its VM runs; without options, it has none."""
    limits = operations.volume_limits(
        read_iops=read_iops,
        write_iops=write_iops,
        total_iops=total_iops,
        read_rate=read_rate or None,
        write_rate=write_rate or None,
        total_rate=total_rate or None,
        weight=weight,
    )
    order = partial(operations.limit_volume, limits=limits)
    submit_order(volume, order, "has other load limits", options)


@submits_tasks
def load_volume(
    volume: Volume,
    options: SubmitOptions,
    *,
    iops: Annotated[
        float | None,
        typer.Option("--iops", metavar="N", min=0, max=MOST_IOPS, help="Operations a second."),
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
    load = operations.volume_load(iops=iops, rate=rate or None, reads=reads, profile=profile)
    order = partial(operations.load_volume, load=load)
    submit_order(volume, order, "has another disk load", options)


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
