"""Refusal of gRPC calls without credentials that come from another user of this machine."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

import grpc

from cluster.live.network.handlers import with_context
from cluster.live.run.ports import LOOPBACK
from cluster.system.peers import OwnerCheck

REFUSAL = (
    grpc.StatusCode.PERMISSION_DENIED,
    "only root and the user who launched this datacenter can use this port",
)


class OwnerPort:
    """A gRPC port on loopback. gRPC doesn't show connections, so each call is checked."""

    def __init__(self, port: int) -> None:
        self._address = LOOPBACK, port
        self._check = OwnerCheck()

    def admits(self, context: Any) -> bool:
        host, _, port = _peer_of(context).rpartition(":")
        return port.isdecimal() and self._check.admits((host, int(port)), self._address)

    def close(self) -> None:
        self._check.close()


class OwnerOnly(grpc.aio.ServerInterceptor):
    """Guards the loopback port of a server.

    Its other ports need mutual TLS, or are in network namespaces that only root can enter.
    ``is_in_namespace`` says whether a ``host:port`` is there.
    """

    def __init__(self, is_in_namespace: Callable[[str], bool]) -> None:
        self._is_in_namespace = is_in_namespace
        self._port: OwnerPort | None = None

    def protect(self, port: int) -> None:
        """Guard ``port``, which is in the network namespace of this thread."""
        self._port = OwnerPort(port)

    async def intercept_service(
        self,
        continuation: Callable[[grpc.HandlerCallDetails], Awaitable[Any]],
        handler_call_details: grpc.HandlerCallDetails,
    ) -> Any:
        handler = await continuation(handler_call_details)
        return handler and with_context(handler, self._checked)

    async def _checked(self, context: Any) -> Any:
        if not (
            self._port is None
            or self._port.admits(context)
            or self._is_in_namespace(_peer_of(context))
            or context.peer_identities()
        ):
            await context.abort(*REFUSAL)
        return context

    def close(self) -> None:
        if self._port is not None:
            self._port.close()


def _peer_of(context: Any) -> str:
    return str(context.peer()).removeprefix("ipv4:")
