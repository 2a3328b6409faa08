"""Forms of HTTP that clients need besides the usual ones, for all routes."""

from __future__ import annotations

import re

from starlette.types import ASGIApp, Message, Receive, Scope, Send

_TOKEN = b"x-auth-token"

_SCHEME_AND_HOST = re.compile(r"https?://[^/]*", re.IGNORECASE)


class HttpForms:
    """Accepts targets with a scheme and a host (RFC 9112, 3.2.2), and names the server in answers.

    Huawei's SDK for Python takes the token from the third header. In Python 2, that is the third in
    the order of a dictionary, which is the token only if there is a header ``Server``.
    """

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http" and (found := _SCHEME_AND_HOST.match(scope["path"])):
            path = scope["path"][found.end() :] or "/"
            scope = {**scope, "path": path, "raw_path": path.encode()}

        async def send_named(message: Message) -> None:
            if message["type"] == "http.response.start":
                others = sorted(message["headers"], key=lambda each: each[0].lower() != _TOKEN)
                message["headers"] = [(b"server", b"fusion"), *others]
            await send(message)

        await self._app(scope, receive, send_named)
