"""Names of the values of enumerations in messages."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NoReturn

from cluster.rpc.v1 import common_pb2 as pb
from fusion.errors import InvalidInput
from fusion.hosts.states import HostState
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.hibernation import WakeOnRequest
from fusion.settings.migration import Compression, NoConvergence
from fusion.settings.vnics import VnicKind
from fusion.vms.states import VmState


class Members[Member](dict[int, Member]):
    """Members of an enumeration by number.

    An unknown number, as newer or faulty clients may send it, raises ``InvalidInput`` that names
    the ``field``.
    """

    def __init__(self, field: str, members: Mapping[int, Member]) -> None:
        super().__init__(members)
        self._field = field

    def __missing__(self, number: int) -> NoReturn:
        known = ", ".join(map(str, sorted(self)))
        raise InvalidInput(f"{self._field}: {number} is not a valid value; choose from {known}")


VM_STATES: dict[VmState, pb.VmState.ValueType] = {
    state: pb.VmState.Value("VM_STATE_" + state.name) for state in VmState
}

VM_STATE_OF = Members("state", {number: state for state, number in VM_STATES.items()})

HOST_STATES: dict[HostState, pb.HostState.ValueType] = {
    state: pb.HostState.Value("HOST_STATE_" + state.name) for state in HostState
}

HOST_STATE_OF = Members("state", {number: state for state, number in HOST_STATES.items()})

GUEST_FAULT_RESPONSES: dict[GuestFaultResponse, pb.GuestFaultResponse.ValueType] = {
    one: pb.GuestFaultResponse.Value("GUEST_FAULT_RESPONSE_" + one.name)
    for one in GuestFaultResponse
}

GUEST_FAULT_RESPONSE_OF = Members(
    "on_guest_fault", {number: one for one, number in GUEST_FAULT_RESPONSES.items()}
)

WAKES_ON_REQUEST: dict[WakeOnRequest, pb.WakeOnRequest.ValueType] = {
    one: pb.WakeOnRequest.Value("WAKE_ON_REQUEST_" + one.name) for one in WakeOnRequest
}

WAKE_ON_REQUEST_OF = Members(
    "hibernation.wake_on_request", {number: one for one, number in WAKES_ON_REQUEST.items()}
)

VNIC_KINDS: dict[VnicKind, pb.VnicKind.ValueType] = {
    kind: pb.VnicKind.Value("VNIC_KIND_" + kind.name) for kind in VnicKind
}

VNIC_KIND_OF = Members("vnics.kind", {number: kind for kind, number in VNIC_KINDS.items()})

COMPRESSIONS: dict[Compression, pb.Compression.ValueType] = {
    one: pb.Compression.Value("COMPRESSION_" + one.name) for one in Compression
}
COMPRESSION_OF = {number: one for one, number in COMPRESSIONS.items()}

NO_CONVERGENCES: dict[NoConvergence, pb.NoConvergence.ValueType] = {
    one: pb.NoConvergence.Value("NO_CONVERGENCE_" + one.name) for one in NoConvergence
}
NO_CONVERGENCE_OF = {number: one for one, number in NO_CONVERGENCES.items()}
