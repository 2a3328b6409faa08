"""Additions and removals of hosts as messages, and back."""

from __future__ import annotations

from dataclasses import asdict

from cluster.rpc.v1 import common_pb2 as pb
from fusion.hosts.changes import HostChange


def change_to_message(change: HostChange) -> pb.HostChange:
    return pb.HostChange(**asdict(change))


def change_from_message(message: pb.HostChange) -> HostChange:
    given = {field.name: value for field, value in message.ListFields()}
    return HostChange(**{"name": "", **given})
