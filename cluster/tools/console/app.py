"""HTTP application of the console."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from pathlib import Path

from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import (
    HTMLResponse,
    RedirectResponse,
    Response,
    StreamingResponse,
)
from starlette.routing import Mount, Route

from cluster.tools.console.access import PLACES, Access, Visitor, place_of
from cluster.tools.console.guard import Guard, Handler, UserHandler, problem
from cluster.tools.console.live import LiveState
from cluster.tools.console.login import login_routes
from cluster.tools.console.modules import preloads
from cluster.tools.console.users import LoggedIn

PAGE = Path(__file__).parent / "page"
TYPES = {".js": "text/javascript", ".css": "text/css", ".html": "text/html"}

#: Files of the page for those who have yet to log in.
OPEN = ("login.js", "page.css", "place.js")


def build(
    live: LiveState | None,
    access: Access,
    more: Mapping[str, Handler] | None = None,
    *,
    users: LoggedIn | None = None,
    orders: Mapping[str, UserHandler] | None = None,
) -> Starlette:
    """Return the application that shows ``live``, or recorded runs, which ``more`` answers for.

    ``more`` has handlers by path, for those who may see the console. ``orders`` has those of POST
    requests, which check the rights of their visitor, and can raise ``FusionError`` or errors of
    gRPC as the reason of a refusal.
    """
    guard = Guard(access)

    async def page(request: Request) -> Response:
        token = request.query_params.get("token")
        if token is not None and access.accepts(token):
            answer = RedirectResponse(place_of(token), status_code=303)  # without the token
            access.remember(request, answer, token)
            return answer
        if token is not None or await access.visitor(request) is None:
            return HTMLResponse(_text("login.html"), 401)
        text, script = _text("index.html"), '<script type="module"'
        return HTMLResponse(text.replace(script, preloads(PAGE, "main.js") + script))

    def _text(name: str) -> str:
        text = (PAGE / name).read_text("utf-8")
        return text if live else text.replace('data-source="live"', 'data-source="recorded"')

    async def open_file(request: Request) -> Response:
        return _file(request.url.path.rpartition("/")[2])

    async def file(request: Request) -> Response:
        return _file(request.path_params["path"])

    posts = [
        Route(path, guard.for_users(handler), methods=["POST"])
        for path, handler in (orders or {}).items()
    ]
    routes = [
        Route("/", guard.for_all(page)),
        *login_routes(guard, access, users, changeable=live is not None),
        *(_live_routes(guard, access, live) if live else ()),
        *(Route(path, guard.for_viewers(each)) for path, each in (more or {}).items()),
        *posts,
        *(Route(f"/{name}", guard.for_all(open_file)) for name in OPEN),
        Route("/{path:path}", guard.for_viewers(file)),
    ]
    # Programs send the cookie by themselves, and need no place.
    return Starlette(routes=[Mount(f"{PLACES}/{{place}}", routes=routes), *routes])


def _live_routes(guard: Guard, access: Access, live: LiveState) -> list[Route]:
    async def stream(request: Request, visitor: Visitor) -> Response:
        async def updates() -> AsyncIterator[bytes]:
            async for update in live.pages.follow(live.whole()):
                yield update
                if await access.visitor(request) != visitor:
                    return  # the page connects again, and gets its present rights

        if request.method == "HEAD":
            return Response()
        return StreamingResponse(updates(), media_type="application/octet-stream")

    async def chunk(request: Request) -> Response:
        data = live.history.chunk(request.path_params["number"])
        if data is None:
            return problem(404, "this part of the history is no longer available")
        return Response(data, media_type="application/octet-stream")

    return [
        Route("/stream", guard.for_users(stream)),
        Route("/chunks/{number:int}", guard.for_viewers(chunk)),
    ]


def _file(name: str) -> Response:
    found = (PAGE / name).resolve()
    if not found.is_relative_to(PAGE) or found.suffix not in TYPES or not found.is_file():
        return problem(404, "page not found; open /")
    # All files are small. A response that reads them in parts takes ten times as long.
    return Response(found.read_bytes(), media_type=TYPES[found.suffix])
