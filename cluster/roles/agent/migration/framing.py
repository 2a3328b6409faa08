"""Wire format of messages with page data: copied once when sent, and not at all on arrival."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

import grpc

from cluster.rpc.v1 import migration_pb2 as pb

#: Function that opens a call of ``Migration.Receive``.
Receive = Callable[[], grpc.aio.StreamStreamCall[pb.Outgoing | bytes, pb.Incoming]]

_SERVICE = pb.DESCRIPTOR.services_by_name["Migration"].full_name

#: Key of the data field on the wire, whose type has a length.
_DATA = bytes((pb.Outgoing.DATA_FIELD_NUMBER << 3 | 2,))


class Data(NamedTuple):
    """Bytes of ``inside`` from ``start`` on, without a copy."""

    inside: bytes
    start: int

    @property
    def size_bytes(self) -> int:
        return len(self.inside) - self.start

    @property
    def view(self) -> memoryview:
        return memoryview(self.inside)[self.start :]


def framed(pieces: Sequence[bytes | memoryview]) -> bytes:
    """Return a serialised ``Outgoing`` with ``pieces``, views of single bytes, as its data.

    Setting them as a field would copy them three times.
    """
    size_bytes = sum(map(len, pieces))
    return b"".join((_DATA, _varint(size_bytes), *pieces))


def unframed(serialised: bytes) -> pb.Outgoing | Data:
    """Return the data of a message from ``framed``, or any other ``Outgoing`` as it is.

    Raises ``google.protobuf.message.DecodeError``.
    """
    if serialised.startswith(_DATA):
        size_bytes, start = _read_varint(serialised, len(_DATA))
        if start + size_bytes == len(serialised):
            return Data(serialised, start)
    message = pb.Outgoing.FromString(serialised)
    return Data(message.data, 0) if message.HasField("data") else message


def receive_over(channel: grpc.aio.Channel) -> Receive:
    """Return a function that opens the call over ``channel``; it also sends serialised messages."""
    return stream_over(channel, _SERVICE, "Receive")


def stream_over(channel: grpc.aio.Channel, service: str, method: str) -> Receive:
    """Return a function that opens a call of ``method``, for the messages of a migration."""
    call: Receive = channel.stream_stream(
        f"/{service}/{method}",
        request_serializer=_serialised,
        response_deserializer=pb.Incoming.FromString,
    )
    return call


def add_to_server(
    receive: Callable[..., object],
    server: grpc.aio.Server,
    service: str = _SERVICE,
    method: str = "Receive",
) -> None:
    """Let ``receive`` answer ``Migration.Receive``, or another such method, on ``server``.

    It reads results of ``unframed``.
    """
    handler = grpc.stream_stream_rpc_method_handler(
        receive,
        request_deserializer=unframed,
        response_serializer=pb.Incoming.SerializeToString,
    )
    server.add_generic_rpc_handlers(
        (grpc.method_handlers_generic_handler(service, {method: handler}),)
    )


def _serialised(message: pb.Outgoing | bytes) -> bytes:
    return message if isinstance(message, bytes) else message.SerializeToString()


def _varint(value: int) -> bytes:
    """Return ``value`` in base 128, lowest digits first."""
    digits = bytearray()
    while value > 0x7F:
        digits.append(value & 0x7F | 0x80)
        value >>= 7
    digits.append(value)
    return bytes(digits)


def _read_varint(serialised: bytes, at: int) -> tuple[int, int]:
    """Return the number that begins at ``at``, and its end; (-1, 0) if it has no end."""
    value = shift = 0
    for place in range(at, min(at + 5, len(serialised))):
        value |= (serialised[place] & 0x7F) << shift
        shift += 7
        if serialised[place] < 0x80:
            return value, place + 1
    return -1, 0
