"""Requests of operators that name the fields that they change."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from cluster.rpc.masks import check_paths, merged
from cluster.rpc.v1 import network_pb2 as pb

#: Fields of ``SetPortRequest``, with functions that read their values.
_PORT_FIELDS: Mapping[str, Callable[[pb.SetPortRequest], object]] = {
    "down": lambda request: not request.down,
    "port_group": lambda request: request.port_group,
    "security_groups": lambda request: tuple(request.security_groups),
    "address": lambda request: request.address,
    "ip_mac_binding": lambda request: (
        request.ip_mac_binding if request.HasField("ip_mac_binding") else None
    ),
}


def port_changes(request: pb.SetPortRequest) -> dict[str, object]:
    """Return the changes of a port: ``up``, and fields of its network card by name."""
    if not request.HasField("mask"):
        return {"up": not request.down}
    check_paths(request.mask, [*_PORT_FIELDS])
    return {
        "up" if path == "down" else path: _PORT_FIELDS[path](request) for path in request.mask.paths
    }


def whole[M, T](
    request: Any, values: M, present: Mapping[str, T], to_message: Callable[[T], M]
) -> M:
    """Return the object that ``request`` puts in place of a ``present`` one: its ``values``, or
    only those of them that its mask names.
    """
    old = present.get(getattr(values, "name", "")) if request.replace else None
    if old is None or not request.HasField("mask"):
        return values
    return merged(to_message(old), values, request.mask)
