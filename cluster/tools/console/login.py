"""Routes for users: the first request with a token, login, logout, and present rights."""

from __future__ import annotations

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.bodies import parse_body, read_body
from cluster.tools.console.access import Access, Visitor, place_of
from cluster.tools.console.guard import Guard
from cluster.tools.console.users import LoggedIn
from fusion.errors import InvalidInput, NotFound


def login_routes(
    guard: Guard, access: Access, users: LoggedIn | None, *, changeable: bool
) -> list[Route]:
    """Return the routes. Nobody has rights to change a run that is over."""

    async def session(_: Request, visitor: Visitor) -> Response:
        rights = visitor.rights if changeable else visitor.rights & {Right.VIEW}
        return JSONResponse({"user": visitor.user, "rights": sorted(rights)})

    async def log_in(request: Request) -> Response:
        given = parse_body(await read_body(request))
        if not isinstance(given, dict):
            raise InvalidInput("send an object with 'user' and 'password'")
        if users is None:
            raise NotFound(
                "recorded runs have no user accounts; open the address that 'fusion console' prints"
            )
        name, password = str(given.get("user", "")), str(given.get("password", ""))
        secret = await users.log_in(name, password, request.client.host if request.client else "")
        answer = JSONResponse({"user": name, "page": place_of(secret)})
        access.remember(request, answer, secret)
        return answer

    async def log_out(request: Request) -> Response:
        if users is not None:
            users.log_out(request.cookies.get(access.cookie, ""))
        answer = JSONResponse({})
        access.forget(request, answer)
        return answer

    return [
        Route("/session", guard.for_users(session)),
        Route("/login", guard.for_all(log_in), methods=["POST"]),
        Route("/logout", guard.for_all(log_out), methods=["POST"]),
    ]
