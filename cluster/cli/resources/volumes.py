"""``volume``: virtual disks, which can move between VMs."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api import values
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.volume_audit import audit_volumes
from cluster.cli.resources.volume_limits import limit_volume, load_columns, load_fields, load_volume
from cluster.cli.resources.volume_orders import Volume, submit_order
from cluster.cli.resources.volume_reservations import show_reservation
from cluster.cli.resources.volume_snapshots import snapshots
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.errors import InvalidInput
from fusion.units import format_size

volumes = typer.Typer(help="Volumes, which can move between VMs.", no_args_is_help=True)
volumes.add_typer(snapshots, name="snapshot")
volumes.command("reservation")(show_reservation)


@volumes.command("list")
def list_volumes(
    vm: Annotated[str, typer.Option("--vm", help="Only those of this VM.")] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List volumes with their VMs, the space in use, their loads and limits."""

    async def question(client: RemoteConnection) -> pb.ListVolumesAnswer:
        stub = VolumesStub(client.channel)
        return await client.call(stub.ListVolumes, pb.ListVolumesQuery(vm=vm))

    found = list(ask(datacenter, question).volumes)
    rows = [_row(volume) for volume in found]
    if json:
        output.document({"volumes": rows})
        return
    columns = [
        Column("VOLUME", [row["id"] for row in rows]),
        Column("NAME", [row["name"] or "-" for row in rows], dispensable=1),
        Column("STATE", [row["state"] for row in rows]),
        Column("VM", [_place(row) for row in rows]),
        Column("DATASTORE", [row["datastore"] for row in rows]),
        Column("KIND", [_kind(row) for row in rows], dispensable=2),
        Column("SIZE", [format_size(row["size_bytes"]) for row in rows], right=True),
        Column("USED", [_size(row["allocated_bytes"]) for row in rows], right=True),
        *load_columns(found),
    ]
    tables.show(output.console(), columns, "There are no volumes.")


@volumes.command("create")
@submits_tasks
def create_volume(
    options: SubmitOptions,
    words: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[NAME] [SIZE]",
            help="Size, for example 100GiB, after a name if it is to have one. With --from, the "
            "size of the source is the default.",
        ),
    ] = None,
    *,
    source: Annotated[
        str,
        typer.Option(
            "--from",
            metavar="SOURCE",
            help="Content: VOLUME, VOLUME/SNAPSHOT, or VM or TEMPLATE for the first disk.",
        ),
    ] = "",
    datastore: Annotated[
        str, typer.Option("--datastore", help="Default: that of the source, or the first one.")
    ] = "",
    thick: Annotated[
        bool, typer.Option("--thick", help="Reserve all space now, not as it is written.")
    ] = False,
    shared: Annotated[
        bool, typer.Option("--shared", help="Several VMs can have it at once.")
    ] = False,
) -> None:
    """Create a volume that is attached to no VM, empty or with the content of another one."""
    name, size_bytes = _name_and_size(words or [], sized=not source)
    order = pb.CreateVolumeOrder(
        name=name,
        datastore=datastore,
        size_bytes=size_bytes,
        thick=thick,
        source=source,
        shared=shared,
    )
    submit_order(lambda stub: stub.CreateVolume, name or "new volume", order, "created", options)


def _name_and_size(words: list[str], *, sized: bool) -> tuple[str, int]:
    """Return name and size of a new volume; the size may be missing unless it is ``sized``."""
    *names, last = words or [""]
    if len(names) > 1:
        raise InvalidInput(f"NAME: give one name, and then the size; there are {len(names)} names")
    if sized and not last:
        raise InvalidInput("SIZE: give the size of the volume, for example 100GiB")
    if sized or names:
        return names[0] if names else "", values.size(last, "SIZE")
    try:
        return "", values.size(last, "SIZE")
    except InvalidInput:
        return last, 0


@volumes.command("attach")
@submits_tasks
def attach_volume(
    volume: Volume,
    vm: Annotated[str, typer.Argument(metavar="VM", help="Name or id.")],
    options: SubmitOptions,
) -> None:
    """Attach a volume to a running or stopped VM; a shared one also to further VMs."""
    order = pb.AttachVolumeOrder(volume=volume, vm=vm)
    submit_order(lambda stub: stub.AttachVolume, volume, order, f"attached to {vm}", options)


@volumes.command("detach")
@submits_tasks
def detach_volume(
    volume: Volume,
    options: SubmitOptions,
    vm: Annotated[
        str, typer.Argument(metavar="[VM]", help="Needed for a volume that several VMs share.")
    ] = "",
    drop_snapshots: Annotated[
        bool,
        typer.Option(
            "--drop-snapshots",
            help="Also if snapshots of the VM have the volume: it leaves them, and its earlier "
            "states are lost.",
        ),
    ] = False,
) -> None:
    """Detach a volume from its running or stopped VM; it keeps its data."""
    order = pb.DetachVolumeOrder(volume=volume, drop_snapshots=drop_snapshots, vm=vm)
    submit_order(lambda stub: stub.DetachVolume, volume, order, "detached", options)


@volumes.command("resize")
@submits_tasks
def resize_volume(
    volume: Volume,
    size: Annotated[str, typer.Argument(metavar="SIZE", help="More than it has now.")],
    options: SubmitOptions,
) -> None:
    """Enlarge a volume; a running guest sees that at once."""
    order = pb.ResizeVolumeOrder(volume=volume, size_bytes=values.size(size, "SIZE"))
    submit_order(lambda stub: stub.ResizeVolume, volume, order, f"enlarged to {size}", options)


volumes.command("limit")(limit_volume)
volumes.command("load")(load_volume)
volumes.command("audit")(audit_volumes)


@volumes.command("copy")
@submits_tasks
def copy_volume(
    source: Annotated[str, typer.Argument(metavar="SOURCE", help="As for create --from.")],
    volume: Volume,
    options: SubmitOptions,
) -> None:
    """Replace the content of a volume that no VM has by that of another one."""
    order = pb.CopyVolumeOrder(volume=volume, source=source)
    submit_order(
        lambda stub: stub.CopyVolume, volume, order, f"has the content of {source}", options
    )


@volumes.command("migrate")
@submits_tasks
def migrate_volume(
    volume: Volume,
    datastore: Annotated[str, typer.Argument(metavar="DATASTORE", help="Name.")],
    options: SubmitOptions,
) -> None:
    """Move a volume to another datastore, also on another array and while its VM runs."""
    order = pb.MigrateVolumeOrder(volume=volume, datastore=datastore)
    submit_order(lambda stub: stub.MigrateVolume, volume, order, f"moved to {datastore}", options)


@volumes.command("delete")
@submits_tasks
def delete_volume(volume: Volume, options: SubmitOptions) -> None:
    """Delete a volume that is attached to no VM, with its data."""
    order = pb.VolumeOrder(volume=volume)
    submit_order(lambda stub: stub.DeleteVolume, volume, order, "deleted", options)


def _row(volume: pb.VolumeEntry) -> Row:
    """Return a volume as ``--json`` prints it; space that is not known is null."""
    return {
        "id": volume.id,
        "name": volume.name or None,
        "state": pb.VolumeState.Name(volume.state).removeprefix("VOLUME_STATE_").lower(),
        "vm": volume.vm or None,
        "vm_id": volume.vm_id or None,
        "index": volume.index if volume.vm else None,
        "shared": volume.shared,
        "members": [
            {"vm": each.vm, "vm_id": each.vm_id, "index": each.index} for each in volume.members
        ],
        "datastore": volume.datastore,
        "array": volume.array,
        "kind": "thick" if volume.thick else "thin",
        "size_bytes": volume.size_bytes,
        "allocated_bytes": volume.allocated_bytes if volume.HasField("allocated_bytes") else None,
        **load_fields(volume),
    }


def _place(row: Row) -> str:
    places = row["members"] or ([row] if row["vm"] else [])
    return ", ".join(f"{each['vm']} ({each['index']})" for each in places) or "-"


def _kind(row: Row) -> str:
    return f"{row['kind']}, shared" if row["shared"] else row["kind"]


def _size(size_bytes: int | None) -> str:
    return "-" if size_bytes is None else format_size(size_bytes)
