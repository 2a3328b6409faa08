"""Checks that every request of the console passes, and errors as answers with a reason."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import grpc
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import HttpError
from cluster.rpc.errors import error_of
from cluster.runtime.log import Logger
from cluster.tools.console.access import Access, Forbidden, Visitor
from cluster.tools.console.users import WrongLogin
from fusion.errors import FusionError, InvalidInput, NotFound

log = Logger(__name__)

#: Only files of the page itself: no content of other addresses, and no scripts within texts.
HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; img-src 'self' data:; font-src 'self'; frame-ancestors 'none'; "
    "base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cache-Control": "no-cache",
}

_STATUS = {Forbidden: 403, InvalidInput: 400, NotFound: 404}

Handler = Callable[[Request], Awaitable[Response]]
#: Answers a request of a user who may see the page.
UserHandler = Callable[[Request, Visitor], Awaitable[Response]]


class Guard:
    """Makes endpoints of handlers."""

    def __init__(self, access: Access) -> None:
        self._access = access

    def for_all(self, handler: Handler) -> Handler:
        """Return an endpoint for everyone who found the server by its own name."""

        async def answer(request: Request) -> Response:
            reason = self._access.refusal(request)
            try:
                response = problem(403, reason) if reason else await handler(request)
            except (FusionError, HttpError, grpc.aio.AioRpcError) as error:
                response = _refused(error)
            except Exception:
                log.exception("request failed", method=request.method, path=request.url.path)
                response = problem(500, "internal error in the console; see its log")
            response.headers.update(HEADERS)
            return response

        return answer

    def for_users(self, handler: UserHandler) -> Handler:
        """Return an endpoint for those who may see the page."""

        async def answer(request: Request) -> Response:
            visitor = await self._access.visitor(request, now=request.method == "POST")
            if visitor is None:
                return problem(401, "open the address that 'fusion console' prints, or log in")
            visitor.need(Right.VIEW)
            return await handler(request, visitor)

        return self.for_all(answer)

    def for_viewers(self, handler: Handler) -> Handler:
        """Return an endpoint for those who may see the page, to whom it is the same."""

        async def answer(request: Request, _: Visitor) -> Response:
            return await handler(request)

        return self.for_users(answer)


def problem(status: int, reason: str) -> Response:
    """Return an answer that says what is wrong, and what to do."""
    return JSONResponse({"problem": reason}, status)


def _refused(error: FusionError | HttpError | grpc.aio.AioRpcError) -> Response:
    if isinstance(error, HttpError):
        return problem(error.status, str(error))
    if isinstance(error, WrongLogin):
        response = problem(429 if error.wait_s else 401, str(error))
        if error.wait_s:
            response.headers["Retry-After"] = str(round(error.wait_s + 0.5))
        return response
    known = error_of(error, "the VRM") if isinstance(error, grpc.aio.AioRpcError) else error
    return problem(_STATUS.get(type(known), 409), str(known))
