"""Server of the page for recorded runs, in the process of the command."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Mapping

import uvicorn
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, PlainTextResponse, Response

from cluster.live.console.program import choose_port, console_url
from cluster.live.run.ports import LOOPBACK
from cluster.live.servers.http_server import SETTINGS
from cluster.tools.console.access import Access
from cluster.tools.console.app import build
from cluster.tools.console.catalog import RunCatalog
from cluster.tools.console.guard import Handler
from cluster.tools.console.single_file import page_of
from fusion.errors import InvalidInput


def serve(catalog: RunCatalog, ready: Callable[[str], None]) -> None:
    """Serve the runs of ``catalog`` until a signal; call ``ready`` with the address."""
    port, token = choose_port([]), secrets.token_urlsafe(18)
    config = uvicorn.Config(
        build(None, Access(token, port), routes(catalog)),
        host=LOOPBACK,
        port=port,
        **SETTINGS,
    )
    ready(console_url(port, token))
    uvicorn.Server(config).run()


def routes(catalog: RunCatalog) -> Mapping[str, Handler]:
    """Return handlers for the list of runs, and for each with its number in that list."""
    runs = catalog.list()

    async def everything(_: Request) -> Response:
        return JSONResponse({"runs": runs, "shown": catalog.shown})

    def of_run(answer: Callable[[Request, str], Response]) -> Handler:
        async def handler(request: Request) -> Response:
            number = int(request.path_params["run"])
            if number >= len(runs):
                return PlainTextResponse("no such run", 404)
            try:
                return answer(request, runs[number]["key"])
            except InvalidInput as error:
                return PlainTextResponse(str(error), 409)

        return handler

    def tables(_: Request, key: str) -> Response:
        return JSONResponse(catalog.run(key).document)

    def chunk(request: Request, key: str) -> Response:
        data = catalog.run(key).chunk(int(request.path_params["number"]))
        if data is None:
            return PlainTextResponse("not found", 404)
        return Response(data, media_type="application/octet-stream")

    async def one_file(request: Request) -> Response:
        numbers = [number for number in request.query_params.getlist("run") if number.isdecimal()]
        chosen = [runs[int(number)]["key"] for number in numbers if int(number) < len(runs)][:2]
        try:
            return HTMLResponse(page_of({key: catalog.run(key) for key in chosen or catalog.shown}))
        except InvalidInput as error:
            return PlainTextResponse(str(error), 409)

    return {
        "/run.html": one_file,
        "/runs.json": everything,
        "/runs/{run:int}/picture.json": of_run(tables),
        "/runs/{run:int}/chunks/{number:int}": of_run(chunk),
    }
