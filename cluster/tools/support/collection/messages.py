"""Stored and received messages as JSON, with their included fields."""

from __future__ import annotations

import pkgutil
from collections.abc import Mapping
from functools import cache
from importlib import import_module
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.message import DecodeError, Message

from cluster.rpc import networks, v1
from cluster.tools.support.collection import included
from cluster.tools.support.collection.redaction import REMOVED


def document_of(message: Message) -> dict[str, Any]:
    """Return the fields that are set; those that are not are 0, false or empty."""
    found: dict[str, Any] = {}
    for field, value in message.ListFields():
        if field.name in included.LEFT_OUT_TEXTS:
            found[field.name] = REMOVED
        elif isinstance(value, Mapping):
            assert field.message_type is not None
            inner = field.message_type.fields_by_name["value"]
            found[field.name] = {str(key): _value(inner, item) for key, item in value.items()}
        elif isinstance(value, Message | str | bytes | int | float):
            found[field.name] = _value(field, value)
        else:
            found[field.name] = [_value(field, item) for item in value]
    return found


def _value(field: Any, value: Any) -> Any:
    if isinstance(value, Message):
        return document_of(value)
    if isinstance(value, bytes):
        return f"[{len(value)} bytes]"
    if isinstance(value, str):
        return value if field.name in included.TEXTS else REMOVED
    if field.type == FieldDescriptor.TYPE_ENUM and value in field.enum_type.values_by_number:
        return field.enum_type.values_by_number[value].name
    return value


def decoded(raw: bytes, kind: str, row: Mapping[str, Any]) -> Any:
    """Return the message of type ``kind`` in ``raw``. For some, the ``row`` names the type."""
    try:
        if kind == "kind":
            return document_of(networks.KINDS[row["kind"]].message.FromString(raw))
        if kind in ("request", "answer"):
            method = all_types().FindMethodByName(str(row["method"]).strip("/").replace("/", "."))
            described = method.input_type if kind == "request" else method.output_type
        else:
            described = all_types().FindMessageTypeByName(f"fusion.v1.{kind}")
        return document_of(message_factory.GetMessageClass(described).FromString(raw))
    except KeyError, DecodeError:
        return f"[{len(raw)} bytes that cannot be decoded]"


@cache
def all_types() -> Any:
    """Return the types of all messages, which exist once their modules are imported."""
    for module in pkgutil.iter_modules(v1.__path__):
        if module.name.endswith("_pb2"):
            import_module(f"{v1.__name__}.{module.name}")
    return descriptor_pool.Default()
