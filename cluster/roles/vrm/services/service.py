"""Interfaces to the states of services."""

from __future__ import annotations

import math

from cluster.roles.vrm.services.alarms import ServiceAlarms
from cluster.roles.vrm.services.requests import RequestSilences
from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.rpc.errors import unary
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServiceReportsServicer, ServicesServicer
from cluster.runtime.clock import Clock
from fusion.availability.services.outages import Periods
from fusion.availability.services.present import ServiceState, State
from fusion.errors import InvalidInput

STATES = {state: pb.ServiceState.Value("SERVICE_STATE_" + state.name) for state in State}


class ServicesService(ServicesServicer):
    """Answers operators."""

    def __init__(self, watch: ServiceWatch, alarms: ServiceAlarms, clock: Clock) -> None:
        self._watch = watch
        self._alarms = alarms
        self._clock = clock

    @unary
    async def ListServices(self, request: pb.ListServicesRequest) -> pb.ListServicesResponse:
        return pb.ListServicesResponse(services=self.present(), now_s=self._clock.now())

    def present(self) -> list[pb.Service]:
        """Return all services as they are now, in the order of the file."""
        states = self._watch.states()
        return [self._message(name, states[name]) for name in self._watch.services]

    @property
    def changes(self) -> int:
        """Number that differs after each change; 0 without services."""
        return self._watch.changes if self._watch.services else 0

    def _message(self, name: str, one: ServiceState) -> pb.Service:
        return pb.Service(
            name=name,
            state=STATES[one.state],
            since_s=one.since_s,
            reason=one.reason,
            silent=[pb.Service.SilentVm(vm=vm, host=self._alarms.host_of(vm)) for vm in one.silent],
            answered_share=one.share,
            lost_s=one.lost_s,
            objective=self._watch.services[name].objective,
        )


class ServiceReportsService(ServiceReportsServicer):
    """Receives the silences that the gateway has measured."""

    def __init__(self, watch: ServiceWatch, requests: RequestSilences, clock: Clock) -> None:
        self._watch = watch
        self._requests = requests
        self._clock = clock

    @unary
    async def ReportSilences(self, request: pb.ReportSilencesRequest) -> pb.ReportSilencesResponse:
        now_s = self._clock.now()
        silences = _silences(request, now_s)
        silences |= await self._requests.read(silences, self._watch.settled_s)
        self._watch.apply(
            silences,
            known_from_s=now_s - request.known_s,
            settled_s=now_s - max(request.delay_s, self._requests.delay_s),
        )
        return pb.ReportSilencesResponse()


def _silences(request: pb.ReportSilencesRequest, now_s: float) -> dict[tuple[str, str], Periods]:
    """Return the silences in a report. Raises ``InvalidInput``."""
    if not len(request.vm) == len(request.began_ago_s) == len(request.ended_ago_s):
        raise InvalidInput("vm, began_ago_s, ended_ago_s: these are no columns of one table")
    ages_s = (*request.began_ago_s, request.known_s, request.delay_s)
    if not all(0.0 <= age_s < math.inf for age_s in ages_s):
        raise InvalidInput("began_ago_s, known_s, delay_s: these are no ages")
    found: dict[tuple[str, str], list[tuple[float, float]]] = {}
    rows = zip(request.vm, request.began_ago_s, request.ended_ago_s, strict=True)
    for vm, began_ago_s, ended_ago_s in rows:
        until_s = float("inf") if ended_ago_s < 0.0 else now_s - ended_ago_s
        found.setdefault((vm, ""), []).append((now_s - began_ago_s, until_s))
    return dict(found)
