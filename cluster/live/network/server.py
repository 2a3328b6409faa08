"""gRPC servers of the live world, which clients do not need."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import grpc
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection

from cluster.live.network.owner_only import OwnerOnly
from cluster.live.network.scaled_time import ScaledTime
from cluster.live.network.vrm_requests import VrmRequests
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.delays import DelayWatch
from cluster.live.timing.shared_clock import SharedClock
from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1.time_pb2 import DelayList, ListDelaysRequest
from cluster.rpc.v1.time_pb2_grpc import DelaysServicer
from cluster.runtime.clock import Clock
from cluster.runtime.network import Registration
from cluster.runtime.parties import GATEWAY, VRM

#: Without so_reuseport=0, two servers could share a port without an error. With ping strikes, a
#: server would close idle connections that clients ping, and fail the next call.
SERVER_OPTIONS = (
    ("grpc.so_reuseport", 0),
    ("grpc.http2.max_ping_strikes", 0),
    ("grpc.keepalive_permit_without_calls", 1),
    ("grpc.max_receive_message_length", 64 << 20),
    # By default, calls that wait for the event loop are cancelled after 30 s of wall time, and
    # refused at random once there are 1,000.
    ("grpc.server_max_unrequested_time_in_server", 1_000_000),
    ("grpc.server.max_pending_requests", 1_000_000),
    ("grpc.server.max_pending_requests_hard_limit", 1_000_000),
)


class _Services:
    """Forwards registrations to a server, and records the names of the services."""

    def __init__(self, server: grpc.aio.Server) -> None:
        self._server = server
        self.names: list[str] = []

    def add_generic_rpc_handlers(self, handlers: Any) -> None:
        self.names += [handler.service_name() for handler in handlers]
        self._server.add_generic_rpc_handlers(handlers)

    def add_registered_method_handlers(self, service: str, handlers: Any) -> None:
        self._server.add_registered_method_handlers(service, handlers)


class _DelaysService(DelaysServicer):
    """Answers with the delays of this process."""

    def __init__(self, watch: DelayWatch) -> None:
        self._watch = watch

    @unary
    async def ListDelays(self, request: ListDelaysRequest) -> DelayList:
        found = self._watch.delays
        return DelayList(delays=[DelayList.Delay(until_s=at, late_s=late) for at, late in found])


class LiveServer:
    """gRPC server with health checks and reflection besides its own services."""

    def __init__(self, server: grpc.aio.Server, guard: OwnerOnly) -> None:
        self._server = server
        self._guard = guard

    async def stop(self) -> None:
        await self._server.stop(None)
        self._guard.close()


async def start_server(
    register: Registration,
    listen: Callable[[grpc.aio.Server], None],
    clock: Clock | None,
    *,
    name: str,
    guard: OwnerOnly,
) -> LiveServer:
    """Start a server with the services that ``register`` adds; ``listen`` adds its ports.

    ``name`` is that of its party.
    """
    own = clock if isinstance(clock, LiveClock) else None
    interceptors: list[grpc.aio.ServerInterceptor] = [guard]
    if own is not None and name == GATEWAY:  # it alone reads the deadlines of its callers
        interceptors.append(ScaledTime(own))
    if isinstance(own, SharedClock) and name == VRM:
        from cluster.roles.vrm.request_log.methods import CHANGES, QUESTIONS

        interceptors.append(VrmRequests(QUESTIONS, CHANGES, own.page.run))
    server = grpc.aio.server(options=SERVER_OPTIONS, interceptors=interceptors)
    services = _Services(server)
    register(services)  # type: ignore[arg-type]
    if own is not None and own.watch is not None:
        add_services(server, _DelaysService(own.watch))
    checks = health.aio.HealthServicer()
    health_pb2_grpc.add_HealthServicer_to_server(checks, server)
    for service in ("", *services.names):
        await checks.set(service, health_pb2.HealthCheckResponse.SERVING)
    reflection.enable_server_reflection(
        (*services.names, health.SERVICE_NAME, reflection.SERVICE_NAME), server
    )
    listen(server)
    await server.start()
    return LiveServer(server, guard)
