"""Layouts of arrays and their changes as messages, and back."""

from __future__ import annotations

from dataclasses import replace

from cluster.rpc.v1 import datastores_pb2 as pb
from fusion.spec import ArraySpec, DatastoreSpec, DeviceSpec, Expansion
from fusion.storage.growth import ChangeKind, LayoutChange


def layout_to_message(array: ArraySpec) -> pb.ArrayLayout:
    layout = pb.ArrayLayout(array=array.name)
    for device in array.devices:
        layout.devices.add(name=device.name, size_bytes=device.size_bytes)
    for each in array.datastores:
        store = layout.datastores.add(
            name=each.name,
            capacity_bytes=each.capacity_bytes,
            devices=each.devices,
            other_bytes=each.other_bytes,
            not_modelled=each.not_modelled,
            is_full_at_launch=each.is_full_at_launch,
        )
        for expansion in each.expansions:
            store.expansions.add(at_s=expansion.at_s, before_bytes=expansion.before_bytes)
    return layout


def with_layout(array: ArraySpec, layout: pb.ArrayLayout) -> ArraySpec:
    """Return ``array`` with the devices and datastores of ``layout``."""
    if array.on_hosts:  # its layout never changes
        return array
    return replace(
        array,
        devices=tuple(DeviceSpec(each.name, each.size_bytes) for each in layout.devices),
        datastores=tuple(
            DatastoreSpec(
                store.name,
                store.capacity_bytes,
                tuple(store.devices),
                tuple(Expansion(each.at_s, each.before_bytes) for each in store.expansions),
                store.other_bytes,
                not_modelled=tuple(store.not_modelled),
                is_full_at_launch=store.is_full_at_launch,
            )
            for store in layout.datastores
        ),
    )


def change_to_message(change: LayoutChange, number: int) -> pb.ChangeLayoutRequest:
    return pb.ChangeLayoutRequest(
        number=number,
        kind=change.kind.value,
        datastore=change.datastore,
        devices=change.devices,
        size_bytes=change.size_bytes,
        at_s=change.at_s,
    )


def change_from_message(request: pb.ChangeLayoutRequest) -> LayoutChange:
    kind, devices = ChangeKind(request.kind), tuple(request.devices)
    return LayoutChange(kind, request.datastore, devices, request.size_bytes, request.at_s)
