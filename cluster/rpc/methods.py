"""Methods of gRPC by their full names, such as ``/fusion.v1.Vrm/MigrateVm``."""

from __future__ import annotations

from typing import NamedTuple

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.message import Message

from fusion.errors import InvalidInput


class Method(NamedTuple):
    """A method with one request and one response, and their types."""

    name: str
    request: type[Message]
    response: type[Message]


def method_of(name: str) -> Method:
    """Return the method of that full name. Raises ``InvalidInput`` where there is none.

    Its service must have been imported.
    """
    service, _, short = name.removeprefix("/").partition("/")
    try:
        found = descriptor_pool.Default().FindServiceByName(service).methods_by_name[short]
    except KeyError:
        raise InvalidInput(f"{name!r} is not a VRM method") from None
    if found.client_streaming or found.server_streaming:
        raise InvalidInput(f"{name} is a streaming call, so it can't be replayed")
    return Method(
        name,
        message_factory.GetMessageClass(found.input_type),
        message_factory.GetMessageClass(found.output_type),
    )
