"""Client of the HTTP API of a Prometheus on loopback."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any
from urllib.parse import urlencode, urlsplit

from cluster.tools.observe import remote_write
from fusion.errors import FusionError

_ANSWER_S = 600.0
_FORM = {"Content-Type": "application/x-www-form-urlencoded"}


class QueryFailed(FusionError):
    """A valid query cannot be evaluated on the data."""


class PrometheusServer:
    """Its methods raise ``FusionError`` where Prometheus does not answer, or refuses."""

    def __init__(self, url: str) -> None:
        self._address = urlsplit(url).netloc

    def write(self, body: bytes) -> None:
        """Send a request of the remote-write protocol."""
        self._post("write", body, remote_write.HEADERS)

    def query(self, expression: str) -> list[dict[str, Any]]:
        """Return the series of ``expression`` now."""
        return self._result("query", query=expression)

    def query_range(
        self, expression: str, from_ms: int, to_ms: int, step_ms: int
    ) -> list[dict[str, Any]]:
        """Return the series of ``expression``, with their values at all steps."""
        times = {"start": f"{from_ms / 1000:.3f}", "end": f"{to_ms / 1000:.3f}"}
        return self._result("query_range", query=expression, step=f"{step_ms}ms", **times)

    def snapshot(self) -> str:
        """Write all samples as blocks, and return the name of their folder in ``snapshots``."""
        return str(json.loads(self._post("admin/tsdb/snapshot", b"", _FORM))["data"]["name"])

    def _result(self, path: str, **form: str) -> list[dict[str, Any]]:
        answer = self._post(path, urlencode(form).encode(), _FORM)
        result: list[dict[str, Any]] = json.loads(answer)["data"]["result"]
        return result

    def _post(self, path: str, body: bytes, headers: Mapping[str, str]) -> bytes:
        # Unlike urllib, this never uses the proxy of the environment.
        try:
            with closing(HTTPConnection(self._address, timeout=_ANSWER_S)) as connection:
                connection.request("POST", f"/api/v1/{path}", body, headers)
                answer = connection.getresponse()
                content = answer.read()
        except (OSError, HTTPException) as error:
            raise FusionError(f"Prometheus does not answer: {error}") from error
        if answer.status == HTTPStatus.UNPROCESSABLE_ENTITY:
            raise QueryFailed(json.loads(content)["error"])
        if answer.status >= HTTPStatus.MULTIPLE_CHOICES:
            reason = content.decode(errors="replace").strip()[:300]
            raise FusionError(f"Prometheus refuses /api/v1/{path}: {reason}")
        return content
