"""An agent does not report that a VM stopped, and repeats its previous state."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.reporting import messages
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.v1 import registry_pb2
from fusion.vms.states import VmState
from tests.simulated.bugs.replacing import replaced

SEEDS = 3

STOPPED, RUNNING = VM_STATES[VmState.STOPPED], VM_STATES[VmState.RUNNING]


def _as_before(true: Any) -> Any:
    def report_request(*told: Any, **more: Any) -> registry_pb2.ReportRequest:
        request: registry_pb2.ReportRequest = true(*told, **more)
        states = [RUNNING if state == STOPPED else state for state in request.vms.state]
        request.vms.state[:] = states
        return request

    return report_request


@contextmanager
def planted() -> Iterator[None]:
    keep = replaced(HostGroup, "forget_stopped", lambda _: lambda *told: None)
    with keep, replaced(messages, "report_request", _as_before):
        yield
