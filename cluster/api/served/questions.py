"""Questions that a party answers from its own records, without a step of the world.

Consoles and tools send them all the time. They are not recorded, and leave the digest as it is.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor import MethodDescriptor
from google.protobuf.message import Message

from cluster.roles.vrm.request_log.methods import QUESTIONS

#: Questions for which the VRM waits, calls other parties, or asks a policy.
_NEVER = frozenset(
    f"/fusion.v1.{name}"
    for name in (
        "Alarms/WatchAlarms",
        "Annotations/WaitForStates",
        "BlackBoxes/ReadBlackBoxes",
        "FaultTolerance/PlanProtection",
        "Pools/ListUnserved",
        "PortTraffic/CapturePort",
        "RollingMaintenance/PlanRoll",
        "Traffic/ReadTraffic",
        "VmTransfers/ExportVm",
        "VolumeAudit/AuditVolumes",
        "Volumes/CheckMoves",
        "Vrm/GetHostMemory",
        "Vrm/GetHostNuma",
        "Vrm/GetHostProcessors",
        "Vrm/PlanMigration",
        "Vrm/QueryVms",
        "Vrm/WatchTask",
    )
)

#: Questions of which only some requests need nobody else.
_SOMETIMES: Mapping[str, Callable[[Any], bool]] = {
    "/fusion.v1.Gateway/ReadClients": lambda it: not it.verify,
    "/fusion.v1.Sites/GetSites": lambda it: not it.ask,
    "/fusion.v1.Vrm/ListHosts": lambda it: not it.shared_memory,
    "/fusion.v1.Vrm/ListVms": lambda it: not it.shared_memory,
    "/fusion.v1.Vrm/WatchEvents": lambda it: not it.follow,
    "/fusion.v1.VrmNode/GetRole": lambda it: not it.ask_witness,
}

#: Methods of which some or all requests are answered at once.
AT_ONCE = (QUESTIONS - _NEVER) | {
    *_SOMETIMES,
    "/fusion.v1.Faults/ListFaults",
    "/fusion.v1.Faults/ListRecentFaults",
    "/fusion.v1.Gateway/ReadAttempts",
    "/fusion.v1.PowerLog/ListOff",
    "/fusion.v1.PowerLog/ReadSitePower",
    "/fusion.v1.ServiceMeasurements/ReadServiceHistory",
}


def is_answered_at_once(method: str, request: Message) -> bool:
    return method in AT_ONCE and (method not in _SOMETIMES or _SOMETIMES[method](request))


def described(method: str) -> MethodDescriptor | None:
    """Return the method with a full name such as ``/fusion.v1.Vrm/ListVms``, if there is one."""
    service, _, name = method.removeprefix("/").partition("/")
    try:
        found: MethodDescriptor = (
            descriptor_pool.Default().FindServiceByName(service).methods_by_name[name]
        )
    except KeyError:
        return None
    return found


def request_of(method: MethodDescriptor, message: bytes) -> Message:
    """Return a request of ``method``. Raises ``DecodeError``."""
    return message_factory.GetMessageClass(method.input_type).FromString(message)
