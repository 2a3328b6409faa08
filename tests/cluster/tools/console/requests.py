"""Requests to a server of the console, with headers as a browser or an attacker sends them."""

from __future__ import annotations

import json
import socket
from dataclasses import dataclass
from http.client import HTTPConnection
from typing import Any


@dataclass(frozen=True)
class Answer:
    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)


def ask(
    port: int,
    path: str = "/",
    *,
    method: str = "GET",
    cookie: str = "",
    body: Any = None,
    **headers: str,
) -> Answer:
    """Return the answer. Underscores in names of ``headers`` are hyphens."""
    sent = {name.replace("_", "-"): value for name, value in headers.items()}
    if cookie:
        sent["Cookie"] = f"fusion-{port}={cookie}"
    connection = HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.request(method, path, None if body is None else json.dumps(body), sent)
        answer = connection.getresponse()
        found = {name.lower(): value for name, value in answer.getheaders()}
        return Answer(answer.status, found, answer.read())
    finally:
        connection.close()


def post(port: int, path: str, body: Any = None, *, cookie: str = "") -> Answer:
    """Send ``body`` as the page itself does."""
    origin = f"http://127.0.0.1:{port}"
    return ask(port, path, method="POST", cookie=cookie, body=body or {}, Origin=origin)


def stream(port: int, cookie: str) -> socket.socket:
    """Return a connection that has asked for the stream and read nothing of it."""
    reader = socket.socket()
    reader.settimeout(30)
    reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)  # the system would keep megabytes
    reader.connect(("127.0.0.1", port))
    head = f"GET /stream HTTP/1.1\r\nHost: 127.0.0.1\r\nCookie: fusion-{port}={cookie}\r\n\r\n"
    reader.sendall(head.encode())
    return reader
