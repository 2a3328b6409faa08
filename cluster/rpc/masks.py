"""Field masks of requests: fields of one message that replace those of another."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from google.protobuf.field_mask_pb2 import FieldMask

from fusion.errors import InvalidInput


def merged[M](present: M, values: M, mask: FieldMask) -> M:
    """Return the message ``present`` with the fields of ``values`` that ``mask`` names.

    Fields that are not set in ``values`` are cleared. Raises ``InvalidInput`` for unknown ones.
    """
    result: Any = type(present)()
    result.CopyFrom(present)
    check_paths(mask, [field.name for field in result.DESCRIPTOR.fields])
    for path in mask.paths:
        _copy(values, result, path.split("."))
    found: M = result
    return found


def check_paths(mask: FieldMask, known: Sequence[str]) -> None:
    """Raise ``InvalidInput`` if ``mask`` has a field that is not ``known``."""
    for path in mask.paths:
        if path.partition(".")[0] not in known:
            raise InvalidInput(f"mask: {path!r} is not valid; choose from {', '.join(known)}")


def _copy(source: Any, target: Any, path: Sequence[str]) -> None:
    name, *rest = path
    field = source.DESCRIPTOR.fields_by_name.get(name)
    if field is None:
        raise InvalidInput(f"mask: field {name!r} not found; remove it")
    if rest:
        _copy(getattr(source, name), getattr(target, name), rest)
        return
    target.ClearField(name)
    part = type(source)()
    part.CopyFrom(source)
    for other in source.DESCRIPTOR.fields:
        if other.name != name:
            part.ClearField(other.name)
    target.MergeFrom(part)
