"""Requests that are answered, and those that are refused with what to do."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from cluster.frontends.accounts.rights import Right
from cluster.tools.console.access import Visitor, place_of
from cluster.tools.console.app import build
from tests.browser.server import TOKEN, VIEWER, Server
from tests.cluster.tools.console.requests import ask, post


async def _secret(_: Request) -> Response:
    return JSONResponse("secret")


async def _order(_: Request, visitor: Visitor) -> Response:
    visitor.need(Right.USE_VMS)
    return JSONResponse({"done": True})


@pytest.fixture(scope="module")
def port() -> Iterator[int]:
    server = Server(
        lambda access: build(None, access, {"/data": _secret}, orders={"/orders": _order})
    )
    try:
        yield server.port
    finally:
        server.close()


def test_the_token_moves_from_the_address_into_a_cookie(port: int) -> None:
    answer = ask(port, f"/?token={TOKEN}")
    assert (answer.status, answer.headers["location"]) == (303, place_of(TOKEN))
    name, *attributes = answer.headers["set-cookie"].split("; ")
    assert name == f"fusion-{port}={TOKEN}"
    assert {"HttpOnly", "SameSite=lax", f"Path={place_of(TOKEN)}"} <= set(attributes)
    assert answer.headers["referrer-policy"] == "no-referrer"
    assert ask(port, place_of(TOKEN), cookie=TOKEN).status == 200


def test_the_place_of_the_cookie_is_told_to_nobody_and_opens_nothing(port: int) -> None:
    place = place_of(TOKEN)
    assert place != place_of(VIEWER["value"])
    for path in ("/", "/?token=wrong", "/s/", "/s/other/", "/data", f"{place}data", place):
        answer = ask(port, path)
        assert answer.status == 401
        assert place not in f"{answer.headers}{answer.body!r}"
    assert ask(port, f"{place}data", cookie=TOKEN).json == "secret"


@pytest.mark.parametrize("path", ["/data", f"/data?token={TOKEN}", "/data?token=", "/main.js"])
def test_data_need_the_cookie(port: int, path: str) -> None:
    answer = ask(port, path)
    assert answer.status == 401
    assert "fusion console" in answer.json["problem"]


def test_an_old_address_says_what_to_do(port: int) -> None:
    answer = ask(port, "/?token=of-yesterday")
    assert answer.status == 401
    assert b"fusion console" in answer.body


@pytest.mark.parametrize(
    "headers",
    [
        {"Host": "datacenter.example"},
        {"Host": "datacenter.example:7480"},
        {"Host": "127.0.0.1.datacenter.example"},
        {"Host": "["},
        {"Host": ""},
        {"Origin": "http://datacenter.example"},
        {"Origin": "http://127.0.0.1:1"},
        {"Origin": "null"},
        {"Sec_Fetch_Site": "cross-site", "Sec_Fetch_Mode": "no-cors"},
        {"Sec_Fetch_Site": "same-site", "Sec_Fetch_Mode": "cors"},
    ],
)
def test_other_names_and_other_pages_are_refused(port: int, headers: dict[str, str]) -> None:
    answer = ask(port, "/data", cookie=TOKEN, **headers)
    assert answer.status == 403
    assert answer.json["problem"]


@pytest.mark.parametrize("host", ["localhost:9999", "[::1]:7480", "LOCALHOST"])
def test_tunnels_lead_here(port: int, host: str) -> None:
    assert ask(port, "/data", cookie=TOKEN, Host=host).status == 200


def test_links_of_other_pages_lead_here(port: int) -> None:
    headers = {"Sec_Fetch_Site": "cross-site", "Sec_Fetch_Mode": "navigate"}
    assert ask(port, cookie=TOKEN, **headers).status == 200


def test_only_posts_of_the_page_itself_change_anything(port: int) -> None:
    assert post(port, "/orders", cookie=TOKEN).json == {"done": True}
    assert ask(port, "/orders", method="POST", cookie=TOKEN).status == 403  # without an origin
    assert ask(port, "/orders", cookie=TOKEN).status == 404


def test_a_viewer_is_told_which_right_is_missing(port: int) -> None:
    answer = post(port, "/orders", cookie=VIEWER["value"])
    assert answer.status == 403
    assert "guest doesn't have the vm.use permission" in answer.json["problem"]


def test_nothing_but_files_of_the_page_is_served(port: int) -> None:
    for path in ("/../app.py", "/%2e%2e/app.py", "/..%2fapp.py", "//etc/passwd", "/nothing.js"):
        assert ask(port, path, cookie=TOKEN).status == 404


def test_every_answer_has_a_strict_policy(port: int) -> None:
    for path in ("/", "/data", "/nothing", "/main.js"):
        for cookie in ("", TOKEN):
            policy = ask(port, path, cookie=cookie).headers["content-security-policy"]
            assert "default-src 'none'" in policy
            assert "unsafe" not in policy
