"""Interfaces to the states of services."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.services.alarms import ServiceAlarms
from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.roles.vrm.vms import deployment
from cluster.rpc.errors import unary
from cluster.rpc.service_states import (
    STATES,
    changes_to_message,
    states_from_message,
    states_to_message,
)
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServiceReportsServicer, ServicesServicer
from cluster.runtime.clock import Clock
from fusion.availability.services.history import HistoryPart
from fusion.availability.services.states import ServiceState, State
from fusion.base.names import narrowed
from fusion.errors import InvalidInput, Refused


class ServicesService(ServicesServicer):
    """Answers operators."""

    def __init__(self, watch: ServiceWatch, alarms: ServiceAlarms, clock: Clock) -> None:
        self._watch = watch
        self._alarms = alarms
        self._clock = clock

    @unary
    async def ListServices(self, request: pb.ListServicesRequest) -> pb.ListServicesResponse:
        return self.listed(request.only)

    @unary
    async def ListServiceChanges(self, request: pb.ListServicesRequest) -> pb.ServiceChanges:
        measured_s = self._watch.measured_s
        return changes_to_message(HistoryPart(0.0, measured_s, measured_s, self._watch.history()))

    def listed(self, only: str = "") -> pb.ListServicesResponse:
        return pb.ListServicesResponse(
            services=self.present(only),
            now_s=self._clock.now(),
            awaits_answers=not only and self._watch.awaits_answers,
        )

    def present(self, only: str = "") -> list[pb.Service]:
        """Return all services as they are now, in the order of the file, or ``only`` one."""
        names = narrowed(self._watch.services, only)
        states = self._watch.states()
        return [self._message(name, states[name]) for name in names]

    @property
    def changes(self) -> int:
        """Number that differs after each change; 0 without services."""
        return self._watch.changes if self._watch.services else 0

    def _with_hosts(self, vms: Sequence[str]) -> list[pb.Service.SilentVm]:
        return [pb.Service.SilentVm(vm=vm, host=self._alarms.host_of(vm)) for vm in vms]

    def _message(self, name: str, one: ServiceState) -> pb.Service:
        return pb.Service(
            name=name,
            state=STATES[one.state],
            since_s=one.since_s,
            reason=one.reason,
            silent=self._with_hosts(one.silent),
            cut_off=self._with_hosts(one.cut_off),
            answered_share=one.share,
            lost_s=one.lost_s,
            objective=self._watch.services[name].objective,
            unmeasured_s=one.unmeasured_s,
            leaders=[
                pb.Service.Leader(group=str(group), vm=vm, host=self._alarms.host_of(vm))
                for group, vm in one.leading(self._watch.services[name])
                if one.state is not State.UNKNOWN
            ],
        )


class ServiceReportsService(ServiceReportsServicer):
    """Receives the states that the gateway has measured."""

    def __init__(self, core: Core, watch: ServiceWatch, alarms: ServiceAlarms) -> None:
        self._core = core
        self._watch = watch
        self._alarms = alarms

    @unary
    async def ReadReport(self, request: pb.ReadReportRequest) -> pb.ServiceChanges:
        now_s = self._core.clock.now()
        if 0.0 < now_s <= self._core.resume.last_active_s():
            raise Refused("the datacenter is still resuming; try again")
        return states_to_message(self._watch.after_last_report(), self._watch.measured_s)

    @unary
    async def ReportServices(self, request: pb.ReportServicesRequest) -> pb.ReportServicesResponse:
        watch, changed = self._watch, states_from_message(request.states)
        if unknown := sorted(changed.keys() - watch.services.keys()):
            raise InvalidInput(f"states: service {unknown[0]!r} not found")
        if not watch.has_report and len(changed) < len(watch.services):
            return pb.ReportServicesResponse(needs_all=True)
        watch.apply(changed, request.states.now_s, list(request.awaited_vms))
        self._alarms.check(watch.states(), watch.measured_s)
        deploys = any(task.kind == deployment.KIND for task in self._core.tasks.under_way())
        return pb.ReportServicesResponse(is_launched=not deploys)
