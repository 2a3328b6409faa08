"""Bodies as they arrive, in parts."""

import asyncio
from typing import Any

import pytest
from starlette.requests import Request

from cluster.frontends.http.bodies import LIMIT_BYTES, parse_body, read_body
from cluster.frontends.http.errors import HttpError

END = {"type": "http.disconnect"}


def received(*parts: bytes, headers: dict[str, str] | None = None, end: Any = None) -> bytes:
    messages = [{"type": "http.request", "body": part, "more_body": True} for part in parts]
    messages.append(end or {"type": "http.request", "body": b"", "more_body": False})

    async def receive() -> dict[str, Any]:
        return messages.pop(0)

    given = [(name.encode(), value.encode()) for name, value in (headers or {}).items()]
    return asyncio.run(read_body(Request({"type": "http", "headers": given}, receive)))


def test_a_body_in_parts_is_joined():
    assert parse_body(received(b'{"Name": ', b'"web"}')) == {"Name": "web"}
    assert parse_body(received()) == {}


@pytest.mark.parametrize(
    ("parts", "headers", "end", "status"),
    [
        ([b"x" * LIMIT_BYTES, b"x"], {}, None, 413),
        ([], {"content-length": str(1 << 40)}, END, 413),
        ([], {"content-length": str(LIMIT_BYTES + 1), "expect": "100-continue"}, END, 413),
        ([b'{"mode":'], {}, END, 400),
    ],
)
def test_too_large_and_broken_bodies_are_refused(parts: list, headers: dict, end: Any, status: int):
    with pytest.raises(HttpError) as refused:
        received(*parts, headers=headers, end=end)
    assert refused.value.status == status


def test_json_may_have_other_encodings():
    for encoding in ("utf-8-sig", "utf-16", "utf-32"):
        assert parse_body('{"name": "é"}'.encode(encoding)) == {"name": "é"}
