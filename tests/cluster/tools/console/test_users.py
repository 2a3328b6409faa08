"""Logins of users that the VRM stores, and how long they last."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from functools import wraps
from pathlib import Path
from typing import Any

import pytest

from cluster.frontends.accounts.rights import Right
from cluster.frontends.accounts.users import Accounts, set_password
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.tools.console.access import Access, place_of
from cluster.tools.console.app import build
from cluster.tools.console.sessions import IDLE_S, Sessions
from cluster.tools.console.users import FREE_ATTEMPTS, LONGEST_WAIT_S, LoggedIn, WrongLogin
from fusion.errors import FusionError
from tests.browser.server import Server
from tests.cluster.tools.console.requests import ask, post


def in_loop(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    @wraps(test)
    def run(*args: Any, **kwargs: Any) -> None:
        asyncio.run(test(*args, **kwargs))

    return run


class Vrm:
    """Stand-in for the VRM's service for accounts, and for a clock."""

    def __init__(self) -> None:
        self.accounts = pb.ListAccountsResponse()
        self.away = False
        self.now_s = 0.0

    async def read(self) -> pb.ListAccountsResponse | None:
        return None if self.away else self.accounts

    def elapsed_s(self) -> float:
        return self.now_s

    def add(self, name: str, password: str, *roles: str) -> None:
        user = pb.User(name=name, roles=roles)
        set_password(user, password, b"salt")
        self.accounts.users.append(user)


class Site:
    """Users of one datacenter; ``restarted`` are those after a restart of the console."""

    def __init__(self, folder: Path) -> None:
        self.vrm = Vrm()
        self.vrm.add("eva", "right", "viewer")
        self._file = folder / "sessions.json"
        self.users = self.restarted()

    def restarted(self) -> LoggedIn:
        clock = self.vrm.elapsed_s
        accounts = Accounts("admin", "first")
        return LoggedIn(self.vrm.read, accounts, Sessions(self._file, clock), clock)


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path)


@in_loop
async def test_a_user_has_the_rights_of_its_roles(site: Site) -> None:
    session = await site.users.log_in("eva", "right", "client")
    visitor = await site.users.visitor(session)
    assert visitor is not None
    assert (visitor.user, visitor.rights) == ("eva", {Right.VIEW})
    site.vrm.accounts.users[0].roles[:] = ["operator"]
    visitor = await site.users.visitor(session, now=True)
    assert visitor is not None
    assert Right.USE_VMS in visitor.rights


@pytest.mark.parametrize("change", ["deleted", "password", "logout", "idle"])
@in_loop
async def test_a_session_ends(site: Site, change: str) -> None:
    session = await site.users.log_in("eva", "right", "client")
    if change == "idle":
        site.vrm.now_s += IDLE_S + 1
    elif change == "logout":
        site.users.log_out(session)
    else:
        del site.vrm.accounts.users[:]
        if change == "password":
            site.vrm.add("eva", "new", "viewer")
    assert await site.users.visitor(session, now=True) is None
    assert await site.restarted().visitor(session, now=True) is None


@in_loop
async def test_sessions_outlive_the_console_and_the_vrm(site: Site) -> None:
    session = await site.users.log_in("eva", "right", "client")
    users = site.restarted()
    site.vrm.away = True
    assert await users.visitor(session) is None  # nobody knows the account yet
    site.vrm.away, site.vrm.now_s = False, 10.0
    assert await users.visitor(session) is not None
    site.vrm.away, site.vrm.now_s = True, 20.0
    assert await users.visitor(session) is not None
    stored = (site._file).read_text()
    assert session not in stored
    assert site._file.stat().st_mode & 0o077 == 0


@in_loop
async def test_without_the_vrm_only_the_first_user_can_log_in(site: Site) -> None:
    site.vrm.away = True
    with pytest.raises(FusionError, match="VRM is not responding"):
        await site.users.log_in("eva", "right", "client")
    visitor = await site.users.visitor(await site.users.log_in("admin", "first", "client"))
    assert visitor is not None
    assert visitor.rights == frozenset(Right)


@in_loop
async def test_wrong_passwords_are_slowed_down(site: Site) -> None:
    async def refusal(client: str = "client", password: str = "wrong") -> float:
        with pytest.raises(WrongLogin) as refused:
            await site.users.log_in("eva", password, client)
        return refused.value.wait_s

    # Attempts at the same time count as well.
    assert await asyncio.gather(*(refusal() for _ in range(FREE_ATTEMPTS))) == [0] * FREE_ATTEMPTS
    assert await refusal() > 0
    assert await refusal(password="right") > 0
    assert await refusal("another client") == 0
    waits = []
    for _ in range(10):
        site.vrm.now_s += LONGEST_WAIT_S
        await refusal()
        waits.append(await refusal())
    assert waits == sorted(waits)
    assert waits[-1] == LONGEST_WAIT_S
    site.vrm.now_s += LONGEST_WAIT_S
    await site.users.log_in("eva", "right", "client")
    assert await refusal() == 0


def test_the_page_logs_in_and_out(site: Site) -> None:
    server = Server(
        lambda access: build(
            None, Access("", int(access.cookie[7:]), users=site.users), users=site.users
        )
    )
    try:
        port = server.port
        assert post(port, "/login", {"user": "eva", "password": "wrong"}).status == 401
        assert post(port, "/login", ["eva"]).status == 400
        assert ask(port, "/login", method="POST", body={}).status == 403  # from another page
        answer = post(port, "/login", {"user": "eva", "password": "right"})
        session = answer.headers["set-cookie"].partition("=")[2].partition(";")[0]
        assert answer.json["page"] == place_of(session)
        assert f"Path={place_of(session)};" in answer.headers["set-cookie"]
        assert ask(port, "/session", cookie=session).json == {"user": "eva", "rights": ["view"]}
        assert ask(port, "/?token=", cookie="").status == 401  # no token opens this server
        post(port, "/logout", cookie=session)
        assert ask(port, "/session", cookie=session).status == 401
        statuses = [
            post(port, "/login", {"user": "eva", "password": "no"})
            for _ in range(FREE_ATTEMPTS + 1)
        ]
        assert statuses[-1].status == 429
        assert int(statuses[-1].headers["retry-after"]) >= 1
    finally:
        server.close()
