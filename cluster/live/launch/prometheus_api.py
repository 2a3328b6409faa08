"""Client of the HTTP API of a Prometheus on loopback."""

from __future__ import annotations

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode

from cluster.live.network.loopback_http import HttpAnswer, NoAnswer, request
from fusion.errors import FusionError

#: A query over all samples of a replay can take minutes.
_ANSWER_S = 600.0

_FORM = {"Content-Type": "application/x-www-form-urlencoded"}
_REMOTE_WRITE = {
    "Content-Type": "application/x-protobuf",
    "Content-Encoding": "snappy",
    "X-Prometheus-Remote-Write-Version": "0.1.0",
}


class QueryFailed(FusionError):
    """A valid query cannot be evaluated on the data."""


class PrometheusServer:
    """Its methods raise ``FusionError`` where Prometheus does not answer, or refuses."""

    def __init__(self, url: str, timeout_s: float = _ANSWER_S) -> None:
        self._url = url
        self._timeout_s = timeout_s

    def write(self, body: bytes) -> None:
        """Send a request of the remote-write protocol."""
        self._post("/api/v1/write", body, _REMOTE_WRITE)

    def query(self, expression: str, at: float | None = None) -> list[dict[str, Any]]:
        """Return the series of ``expression`` at a Unix time, by default now."""
        time = {} if at is None else {"time": f"{at:.3f}"}
        result: list[dict[str, Any]] = self._data("query", "result", query=expression, **time)
        return result

    def query_range(
        self, expression: str, from_ms: int, to_ms: int, step_ms: int
    ) -> list[dict[str, Any]]:
        """Return the series of ``expression``, with their values at all steps."""
        times = {"start": f"{from_ms / 1000:.3f}", "end": f"{to_ms / 1000:.3f}"}
        result: list[dict[str, Any]] = self._data(
            "query_range", "result", query=expression, step=f"{step_ms}ms", **times
        )
        return result

    def snapshot(self) -> str:
        """Write all samples as blocks, and return the name of their folder in ``snapshots``."""
        return str(self._data("admin/tsdb/snapshot", "name"))

    def reload(self) -> None:
        """Have it read its configuration again; it needs the option ``--web.enable-lifecycle``."""
        self._post("/-/reload", b"", _FORM)

    def _data(self, endpoint: str, key: str, **form: str) -> Any:
        """Return the value of ``key`` in the data of an answer."""
        path = f"/api/v1/{endpoint}"
        answer = self._post(path, urlencode(form).encode(), _FORM)
        data = answer.document().get("data")
        if not isinstance(data, dict) or data.get(key) is None:
            raise FusionError(f"Prometheus's response to {path} has no {key} ({answer.summary()})")
        return data[key]

    def _post(self, path: str, body: bytes, headers: Mapping[str, str]) -> HttpAnswer:
        try:
            answer = request(
                self._url + path, timeout_s=self._timeout_s, body=body, headers=headers
            )
        except NoAnswer as error:
            raise FusionError(f"Prometheus is not responding: {error}") from error
        has_wrong_type = (
            answer.status == HTTPStatus.BAD_REQUEST and "expression type" in answer.summary()
        )
        if answer.status == HTTPStatus.UNPROCESSABLE_ENTITY or has_wrong_type:
            raise QueryFailed(answer.document().get("error") or answer.summary())
        if answer.status >= HTTPStatus.MULTIPLE_CHOICES:
            raise FusionError(f"Prometheus rejected {path} ({answer.summary()})")
        return answer
