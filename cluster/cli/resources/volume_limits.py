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
from fusion.settings.disk_loads import DISK_PROFILES
from fusion.storage.volume_audit import limits_text


@submits_tasks
def limit_volume(
    volume: Volume,
    options: SubmitOptions,
    *,
    read_iops: Annotated[
        float | None,
        typer.Option("--read-iops", metavar="N", min=1, help="Maximum read operations per second."),
    ] = None,
    write_iops: Annotated[
        float | None,
        typer.Option(
            "--write-iops", metavar="N", min=1, help="Maximum write operations per second."
        ),
    ] = None,
    total_iops: Annotated[
        float | None,
        typer.Option(
            "--total-iops",
            metavar="N",
            min=1,
            help="Maximum combined read and write operations per second.",
        ),
    ] = None,
    read_rate: Annotated[
        str,
        typer.Option(
            "--read-rate", metavar="RATE", help="Maximum read throughput, such as 20MiB/s."
        ),
    ] = "",
    write_rate: Annotated[
        str,
        typer.Option(
            "--write-rate", metavar="RATE", help="Maximum write throughput, such as 20MiB/s."
        ),
    ] = "",
    total_rate: Annotated[
        str,
        typer.Option(
            "--total-rate", metavar="RATE", help="Maximum combined read and write throughput."
        ),
    ] = "",
    weight: Annotated[
        float | None,
        typer.Option(
            "--weight",
            metavar="N",
            min=LEAST_WEIGHT,
            max=MOST_WEIGHT,
            help="I/O shares: the volume's relative weight when the array is overloaded. Default: "
            "unchanged.",
        ),
    ] = None,
) -> None:
    """Set a volume's IOPS and throughput limits (QoS), even while its VM is running.

    The new limits replace all existing ones. With no options, all limits are removed.
    """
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
    submit_order(volume, order, "I/O limits changed", options)


@submits_tasks
def load_volume(
    volume: Volume,
    options: SubmitOptions,
    *,
    iops: Annotated[
        float | None,
        typer.Option(
            "--iops", metavar="N", min=0, max=MOST_IOPS, help="I/O operations per second."
        ),
    ] = None,
    rate: Annotated[
        str,
        typer.Option(
            "--rate",
            metavar="RATE",
            help="Throughput, such as 20MiB/s; default: 4 KiB per operation.",
        ),
    ] = "",
    reads: Annotated[
        float | None,
        typer.Option(
            "--reads",
            metavar="PERCENT",
            min=0,
            max=100,
            help="Percentage of operations that are reads; default: 50.",
        ),
    ] = None,
    profile: Annotated[
        str,
        typer.Option(
            "--profile",
            help=f"Use a predefined load instead: {', '.join(DISK_PROFILES)}.",
            metavar="PROFILE",
        ),
    ] = "",
) -> None:
    """Set the guest I/O load on a volume; with no options, the load is removed.

    On a VM's first volume, this overrides the VM's own disk load.
    """
    load = operations.volume_load(iops=iops, rate=rate or None, reads=reads, profile=profile)
    order = partial(operations.load_volume, load=load)
    submit_order(volume, order, "disk load changed", options)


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
