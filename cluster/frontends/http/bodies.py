"""Bodies of requests: JSON of limited size."""

from __future__ import annotations

import json
from typing import Any, NoReturn

from starlette.requests import ClientDisconnect, Request

from cluster.frontends.http.errors import HttpError, invalid, too_large

LIMIT_BYTES = 1 << 20

#: A client that still sends its body reads no response. Larger bodies than this are cut off.
_DISCARDED_BYTES = 256 << 20


async def read_body(request: Request) -> bytes:
    """Return the body of ``request``. Raises ``HttpError`` where it is larger than 1 MiB.

    The rest of such a body is received, but not kept, so that the client gets the response.
    """
    announced = request.headers.get("content-length", "")
    size = int(announced) if announced.isascii() and announced.isdigit() else 0
    if size > LIMIT_BYTES and (size > _DISCARDED_BYTES or "expect" in request.headers):
        raise _too_large()
    kept, received = [], 0
    try:
        async for part in request.stream():
            received += len(part)
            if received <= LIMIT_BYTES:
                kept.append(part)
            elif received > _DISCARDED_BYTES:
                break
    except ClientDisconnect:
        raise invalid("the connection closed before the body was complete") from None
    if received > LIMIT_BYTES:
        raise _too_large()
    return b"".join(kept)


def _too_large() -> HttpError:
    return too_large(f"the body is larger than {LIMIT_BYTES >> 20} MiB")


def parse_body(body: bytes) -> Any:
    """Return the JSON value of ``body``; an empty one is an empty object."""
    if not body.strip(b"\x00 \t\r\n"):
        return {}
    try:
        value = json.loads(body, parse_constant=_refuse_constant)
        if b"\\u" in body:  # half of a surrogate pair is no character
            json.dumps(value, ensure_ascii=False).encode()
    except (ValueError, RecursionError) as error:
        reason = str(error) if isinstance(error, json.JSONDecodeError) else "unreadable text"
        raise invalid(f"the body is not JSON: {reason}") from None
    return {} if value is None else value


def _refuse_constant(name: str) -> NoReturn:
    raise json.JSONDecodeError(f"{name} is not a number", "", 0)
