"""``datastore``: partitions of storage arrays that hold volumes."""

from __future__ import annotations

from collections.abc import Sequence

import typer

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources import datastore_orders
from cluster.cli.resources.datastore_evacuation import evacuate_datastore
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.datastores_pb2 import ArrayLayout, ListLayoutsAnswer, ListLayoutsQuery
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from fusion.units import format_size

datastores = typer.Typer(help="Datastores of the storage arrays.", no_args_is_help=True)


@datastores.command("list")
def list_datastores(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List the datastores with their used and provisioned space."""
    rows = [datastore_row(each) for each in ask(datacenter, lambda client: client.datastores())]
    if json:
        output.document({"datastores": rows})
    else:
        tables.show(output.console(), _columns(rows), "There are no datastores.")


@datastores.command("devices")
def list_devices(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List the devices of the arrays, free or with their datastores."""

    async def question(client: RemoteConnection) -> ListLayoutsAnswer:
        return await client.call(DatastoresStub(client.channel).ListLayouts, ListLayoutsQuery())

    rows = [row for array in ask(datacenter, question).arrays for row in _device_rows(array)]
    if json:
        output.document({"devices": rows})
        return
    columns = [
        Column("DEVICE", [row["name"] for row in rows]),
        Column("ARRAY", [row["array"] for row in rows]),
        Column("SIZE", [format_size(row["size_bytes"]) for row in rows], right=True),
        Column("DATASTORE", [row["datastore"] or "(free)" for row in rows]),
    ]
    none = "The datacenter file lists no devices; datastores are created and expanded with --size."
    tables.show(output.console(), columns, none)


datastores.command("create")(datastore_orders.create_datastore)
datastores.command("expand")(datastore_orders.expand_datastore)
datastores.command("evacuate")(evacuate_datastore)
datastores.command("reopen")(datastore_orders.reopen_datastore)
datastores.command("delete")(datastore_orders.delete_datastore)


def _device_rows(array: ArrayLayout) -> list[Row]:
    users = {device: each.name for each in array.datastores for device in each.devices}
    return [
        {
            "name": each.name,
            "array": array.array,
            "size_bytes": each.size_bytes,
            "datastore": users.get(each.name),
        }
        for each in array.devices
    ]


def datastore_row(datastore: vrm.Datastore) -> Row:
    """Return a datastore as ``--json`` prints it, with the last figures that its array reported."""
    return {
        "name": datastore.name,
        "array": datastore.array,
        "reachable": datastore.reachable,
        "capacity_bytes": datastore.capacity_bytes,
        "allocated_bytes": datastore.allocated_bytes,
        "provisioned_bytes": datastore.provisioned_bytes,
        "volumes": datastore.volumes,
        "swap_bytes": datastore.swap_bytes,
        "devices": list(datastore.devices),
        "expansions": datastore.expansions,
        "admits_volumes": not datastore.closed,
    }


def _columns(rows: Sequence[Row]) -> list[Column]:
    columns = [
        Column("DATASTORE", [row["name"] for row in rows]),
        Column("ARRAY", [row["array"] for row in rows]),
        Column("REACHABLE", ["yes" if row["reachable"] else "no" for row in rows]),
        Column("VOLUMES", [str(row["volumes"]) for row in rows], right=True),
        Column("CAPACITY", [format_size(row["capacity_bytes"]) for row in rows], right=True),
        Column("USED", [_share(row, "allocated_bytes") for row in rows], right=True),
        Column("PROVISIONED", [_share(row, "provisioned_bytes") for row in rows], right=True),
    ]
    if any(row["swap_bytes"] for row in rows):
        columns.append(Column("SWAP", [format_size(row["swap_bytes"]) for row in rows], right=True))
    if any(row["devices"] for row in rows):
        devices = [",".join(row["devices"]) or "-" for row in rows]
        columns.append(Column("DEVICES", devices, dispensable=1))
    if not all(row["admits_volumes"] for row in rows):
        columns.append(Column("ADMITS", ["yes" if row["admits_volumes"] else "no" for row in rows]))
    return columns


def _share(row: Row, figure: str) -> str:
    capacity_bytes = row["capacity_bytes"]
    return f"{100 * row[figure] / capacity_bytes:.0f} %" if capacity_bytes else "-"
