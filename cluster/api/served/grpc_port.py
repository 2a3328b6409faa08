"""gRPC server of one party of a simulation.

It is gRPC's server with threads. The one for asyncio shares a poller with all loops of a process,
and logs errors in those of the program that uses the library.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from typing import Any

import grpc
from google.protobuf.descriptor import MethodDescriptor
from google.protobuf.message import DecodeError
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection

from cluster.api.served.entrance import SiteEntrance
from cluster.api.served.pacer import STEP_S
from cluster.api.served.questions import described, request_of
from cluster.api.served.threads import Threads
from cluster.api.served.time_service import PacerService
from cluster.live.network.owner_only import REFUSAL, OwnerPort
from cluster.live.network.server import SERVER_OPTIONS
from cluster.live.run.ports import LOOPBACK, is_free
from cluster.rpc.v1.time_pb2_grpc import add_TimeServicer_to_server
from cluster.runtime import wall_clock
from cluster.runtime.parties import BMC, GATEWAY
from cluster.simulated.network.serving import Handlers
from cluster.simulated.runs.changes import CallHead
from cluster.simulated.runs.outside_calls import Answer
from fusion.errors import FusionError

#: gRPC gives a call without a deadline more wall time than this.
_NO_DEADLINE_S = 1e9

_BEHAVIOURS = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


class GrpcPort(grpc.GenericRpcHandler):
    """Passes the calls to ``party`` as bytes: on the wire, every call is a stream each way.

    Health, reflection and time are answered here. Raises ``FusionError`` if the port is taken.
    """

    def __init__(self, entrance: SiteEntrance, threads: Threads, party: str, port: int) -> None:
        self._entrance, self._threads, self._party = entrance, threads, party
        self._inside = set(entrance.site.fabric.services[party].handlers.methods)
        self._beside = self._own_services()
        if not is_free(port):  # gRPC would also write that to the terminal
            raise _taken(party, port)
        pool: Any = threads
        self._server = grpc.server(pool, handlers=[self], options=SERVER_OPTIONS)
        try:
            self._server.add_insecure_port(f"{LOOPBACK}:{port}")
        except RuntimeError as error:
            raise _taken(party, port) from error
        self._port = OwnerPort(port)
        with threads.adopting("_serve"):
            self._server.start()

    def close(self) -> None:
        if self._entrance.simulation.closed:  # no thread can be started at the exit of Python
            self._server.stop(None)
        else:
            with self._threads.adopting("cancel_all_calls_after_grace"):
                self._server.stop(0)  # the caller holds the world, for which handlers may wait
        self._port.close()

    def _own_services(self) -> Handlers:
        handlers: Any = Handlers()
        if self._party == BMC:
            service: Any = PacerService(self._entrance.pacer)
            add_TimeServicer_to_server(service, handlers)
        names = sorted({method.split("/")[1] for method in (*self._inside, *handlers.methods)})
        checks = health.HealthServicer(experimental_non_blocking=False)
        health_pb2_grpc.add_HealthServicer_to_server(checks, handlers)
        for name in names:
            checks.set(name, health_pb2.HealthCheckResponse.SERVING)
        reflection.enable_server_reflection(
            (*names, health.SERVICE_NAME, reflection.SERVICE_NAME), handlers
        )
        found: Handlers = handlers
        return found

    def service(self, handler_call_details: Any) -> Any:
        name = handler_call_details.method
        if name in self._inside:
            carry = partial(self._carry, name)
            return grpc.stream_stream_rpc_method_handler(partial(self._for_owner, carry))
        handler: Any = self._beside.methods.get(name) or self._beside.find(name, ())
        if handler is None:
            return None
        kind = next(each for each in _BEHAVIOURS if getattr(handler, each))
        answer = partial(self._once_awake, getattr(handler, kind))
        return handler._replace(**{kind: partial(self._for_owner, answer)})

    def _for_owner(
        self, behaviour: Callable[..., Any], request: Any, context: grpc.ServicerContext
    ) -> Any:
        if not self._port.admits(context):
            context.abort(*REFUSAL)
        return behaviour(request, context)

    def _once_awake(
        self, behaviour: Callable[..., Any], request: Any, context: grpc.ServicerContext
    ) -> Any:
        while self._entrance.hangs(self._party) and context.is_active():
            wall_clock.sleep(STEP_S)
        return behaviour(request, context)

    def _carry(
        self, name: str, requests: Iterator[bytes], context: grpc.ServicerContext
    ) -> Iterator[bytes]:
        method, first = described(name), None
        assert method is not None
        if not method.client_streaming:
            first = next(requests, None)
            if first is None or not _is_request(method, first):
                context.abort(grpc.StatusCode.INTERNAL, "Exception deserializing request!")
        answers = SimpleQueue[Answer]()
        call = self._entrance.open(self._head(name, context), first, answers.put)

        def end() -> None:
            self._entrance.cancel(call)
            answers.put(None)

        if not context.add_callback(end):
            end()
        if method.client_streaming:
            self._threads.submit(self._forward, method, requests, call, context)
        while isinstance(answer := answers.get(), bytes):
            yield answer
        if answer is not None:
            context.set_trailing_metadata(tuple(answer.trailing_metadata()))
            context.abort(answer.code(), answer.details() or "")

    def _head(self, name: str, context: grpc.ServicerContext) -> CallHead:
        """Return the beginning of a call. Its deadline is wall time, and gRPC cancels it then."""
        metadata = tuple(
            (key, value)
            for key, value in context.invocation_metadata()
            if isinstance(value, str) and key != "user-agent"
        )
        limit_s, left_s = None, context.time_remaining()
        if self._party == GATEWAY and left_s is not None and left_s < _NO_DEADLINE_S:
            limit_s = (
                left_s * self._entrance.pacer.speed
            )  # it alone reads the deadlines of its callers
        return CallHead(self._party, name, limit_s, metadata)

    def _forward(
        self,
        method: MethodDescriptor,
        requests: Iterator[bytes],
        call: int,
        context: grpc.ServicerContext,
    ) -> None:
        with suppress(grpc.RpcError):  # the call has ended
            for message in requests:
                if not _is_request(method, message):
                    context.cancel()
                    return
                self._entrance.send(call, message)
            if context.is_active():
                self._entrance.send(call, None)


def _is_request(method: MethodDescriptor, message: bytes) -> bool:
    """Return whether a message can be read. Within the world, one that cannot fails the run."""
    try:
        request_of(method, message)
    except DecodeError:
        return False
    return True


def _taken(party: str, port: int) -> FusionError:
    return FusionError(f"{party} cannot listen on {LOOPBACK}:{port}: the port is in use")
