"""Network of the live world: gRPC over TCP."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

import grpc

from cluster.live.network.addresses import is_loopback
from cluster.live.network.limited_call import LimitedCall, LimitedReply, LimitedStream
from cluster.live.network.tls import COMMON_NAME, Tls
from cluster.live.network.vrm_requests import is_answering_question
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.patience import patience_of
from cluster.rpc.callers import Identity, identity_of
from cluster.rpc.wrapped_channel import WrappedChannel
from cluster.runtime.clock import Clock
from cluster.runtime.embedding import is_embedded
from cluster.runtime.network import Plane, Registration
from fusion.errors import FusionError

if TYPE_CHECKING:  # the command line needs none of them
    from cluster.live.network.fault_watch import FaultWatch
    from cluster.live.network.links import ProcessLinks
    from cluster.live.network.owner_only import OwnerOnly
    from cluster.live.network.server import LiveServer
    from cluster.live.run.cabling import Cabling

#: A restarted peer is reconnected within half a second. ``min_reconnect_backoff`` limits the time
#: for a new connection, including the TLS and HTTP/2 handshakes on a slow link.
#:
#: An idle connection is pinged after 6 s and closed 8 s later, within ``KEEPALIVE_S``. For
#: pings, gRPC uses ``ping_timeout`` only, and by default sends few of them after the second one
#: without data. ``keepalive_timeout`` is the time in which the peer's kernel has to acknowledge
#: sent data.
CHANNEL_OPTIONS = (
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.min_reconnect_backoff_ms", 5_000),
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.keepalive_time_ms", 6_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 8_000),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.keepalive_permit_without_calls", 1),
    ("grpc.max_receive_message_length", 64 << 20),
    ("grpc.enable_http_proxy", 0),
)


@dataclass(frozen=True, slots=True)
class NetworkFaults:
    """Links of one process, and the watch that applies recorded faults to them."""

    links: ProcessLinks
    watch: FaultWatch


class _OwnChannel(WrappedChannel):
    """Channel whose calls send ``identity``, and whose time limits are those of ``clock``."""

    def __init__(self, plain: grpc.aio.Channel, clock: Clock | None, identity: Identity) -> None:
        super().__init__(plain)
        self._clock = clock
        self._identity = identity

    def unary_unary(self, *args: Any, **kwargs: Any) -> Any:
        return partial(self._call, LimitedReply, self._plain.unary_unary(*args, **kwargs))

    def unary_stream(self, *args: Any, **kwargs: Any) -> Any:
        return partial(self._call, LimitedStream, self._plain.unary_stream(*args, **kwargs))

    def stream_unary(self, *args: Any, **kwargs: Any) -> Any:
        return partial(self._call, LimitedReply, self._plain.stream_unary(*args, **kwargs))

    def stream_stream(self, *args: Any, **kwargs: Any) -> Any:
        return partial(self._call, LimitedStream, self._plain.stream_stream(*args, **kwargs))

    def _call(
        self,
        limited: type[LimitedCall],
        method: Any,
        *args: Any,
        timeout: float | None = None,
        **kwargs: Any,
    ) -> Any:
        if self._identity:
            kwargs["metadata"] = (*self._identity, *(kwargs.get("metadata") or ()))
        if timeout is not None and self._clock is None and is_embedded():
            # gRPC adds a time limit to ``time.time``, which a user's test may have frozen.
            return limited(method(*args, **kwargs), timeout, LiveClock.of_wall())
        if timeout is None or self._clock is None:
            return method(*args, timeout=timeout, **kwargs)
        if is_answering_question() and isinstance(self._clock, LiveClock):
            wall_s = timeout / min(self._clock.speed, 1.0)
            return limited(method(*args, **kwargs), wall_s, patience_of(self._clock))
        call = method(*args, **kwargs)
        if limited is LimitedReply and isinstance(self._clock, LiveClock):
            self._clock.hold_for(call, timeout)
        return limited(call, timeout, self._clock)


class LiveNetwork:
    """Channels and servers over TCP.

    ``address_of`` returns the ``host:port`` of a name; it is called for every channel, so that a
    peer with a new address is found. Time limits of calls are kept by ``clock``; without one, they
    are deadlines of gRPC in wall seconds. Addresses beyond 127.0.0.1 require ``tls``.
    ``public_address`` is a second address of this party, in the namespaces of ``cabling``.
    Outgoing calls are subject to ``faults``, whose watch starts with the first
    server. With ``names``, they send these as those of their caller. Servers listen at the host
    ``behind_relay`` alone if there is one: its relay forwards their ports of loopback.
    """

    def __init__(
        self,
        address_of: Callable[[str], str],
        clock: Clock | None = None,
        tls: Tls | None = None,
        public_address: str = "",
        faults: NetworkFaults | None = None,
        *,
        cabling: Cabling | None = None,
        names: Sequence[str] = (),
        behind_relay: str = "",
    ) -> None:
        self._behind_relay = behind_relay
        self._cabling = cabling
        self._names = tuple(names)
        self._address_of = address_of
        self._clock = clock
        self._tls = tls
        self._public_address = public_address
        self._faults = faults
        self._channels: dict[tuple[str, Plane], grpc.aio.Channel] = {}

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        address = self._address_of(peer)
        channel = self._channels.get((address, plane))
        if channel is None:
            channel = self._made(address, peer, plane)
            self._channels[address, plane] = channel
        return channel

    def _made(self, address: str, peer: str, plane: Plane) -> grpc.aio.Channel:
        channel = self._connect(address)
        if self._faults is not None:
            from cluster.live.network.faulty_channel import FaultyChannel

            link = self._faults.links.link(peer, plane)
            channel = FaultyChannel(channel, partial(self._connect, address), link)
        identity = identity_of(self._names, plane) if self._names else ()
        return _OwnChannel(channel, self._clock, identity)

    def _connect(self, address: str, *interceptors: grpc.aio.ClientInterceptor) -> grpc.aio.Channel:
        # Planes do not share connections, so that each can be cut separately.
        options: tuple[tuple[str, Any], ...] = (
            *CHANNEL_OPTIONS,
            ("grpc.use_local_subchannel_pool", 1),
        )
        if self._tls is None or is_loopback(address):
            return grpc.aio.insecure_channel(address, options, interceptors=interceptors)
        options = (*options, ("grpc.ssl_target_name_override", COMMON_NAME))
        credentials = self._tls.channel_credentials()
        return grpc.aio.secure_channel(address, credentials, options, interceptors=interceptors)

    async def serve(
        self, name: str, register: Registration, plane: Plane = Plane.MANAGEMENT
    ) -> LiveServer:
        if self._faults is not None:
            self._faults.watch.start()
        # Clients start faster without what only servers need.
        from cluster.live.network.owner_only import OwnerOnly
        from cluster.live.network.server import start_server

        guard = OwnerOnly(self._is_in_namespace)

        def listen(server: grpc.aio.Server) -> None:
            own = at_host(self._address_of(name), self._behind_relay)
            for address in filter(None, (own, self._public_address)):
                self._listen(server, name, address, guard)

        return await start_server(register, listen, self._clock, name=name, guard=guard)

    def _is_in_namespace(self, address: str) -> bool:
        return self._cabling is not None and self._cabling.has(address)

    def _listen(self, server: grpc.aio.Server, name: str, address: str, guard: OwnerOnly) -> None:
        try:
            if is_loopback(address) or self._is_in_namespace(address):  # within this machine
                with nullcontext() if self._cabling is None else self._cabling.at(address):
                    port = server.add_insecure_port(address)
                    if is_loopback(address):
                        guard.protect(port)
            elif self._tls is not None:
                server.add_secure_port(address, self._tls.server_credentials())
            else:
                raise FusionError(f"{name} needs mutual TLS to listen on {address}")
        except RuntimeError as error:
            raise FusionError(
                f"{name} cannot listen on {address}: the port is in use; free it up, or choose "
                "other ports with 'first_port' in the datacenter file"
            ) from error

    async def close(self) -> None:
        """Close every channel."""
        for channel in self._channels.values():
            await channel.close()
        self._channels.clear()


def at_host(address: str, host: str) -> str:
    """Return the port of ``address`` at ``host``; without a host, ``address`` itself."""
    return f"{host}:{address.rpartition(':')[2]}" if host else address
