"""A client of the REST API of a launched datacenter."""

from __future__ import annotations

import json
import ssl
from http.client import HTTPSConnection
from pathlib import Path
from urllib.parse import urlsplit

from cluster.live.run.run_state import RunState
from cluster.live.servers import login


class Client:
    """A client that sends one request after the other, over one connection."""

    def __init__(self, state: RunState) -> None:
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self._connection = HTTPSConnection(urlsplit(state.api_url).netloc, context=context)
        user = login.read(Path(state.folder))
        self._connection.request(
            "POST",
            "/service/session",
            headers={"X-Auth-User": user.user, "X-Auth-Key": user.password},
        )
        answer = self._connection.getresponse()
        answer.read()
        self._headers = {"X-Auth-Token": answer.headers["X-Auth-Token"]}
        self.site = json.loads(self.read("/service/sites"))["sites"][0]["uri"]

    def read(self, address: str) -> bytes:
        """Return the body of the answer."""
        return self.send("GET", address)

    def send(self, method: str, address: str, content: object = None) -> bytes:
        text = None if content is None else json.dumps(content)
        self._connection.request(method, address, text, self._headers)
        answer = self._connection.getresponse()
        body = answer.read()
        assert answer.status == 200, (address, body)
        return body

    def close(self) -> None:
        self._connection.close()
