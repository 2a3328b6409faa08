"""Client for the HTTP API of a Prometheus server."""

from __future__ import annotations

import json
import math
import urllib.error
import urllib.request
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode


@dataclass(frozen=True, slots=True)
class PrometheusApi:
    """Queries of the server at ``url``."""

    url: str

    def ask(self, path: str) -> Any:
        """Return the data of a response, or None while the server does not respond yet."""
        try:
            with urllib.request.urlopen(f"{self.url}/api/v1/{path}", timeout=30) as answer:
                return json.load(answer)["data"]
        except urllib.error.URLError, ConnectionError:
            return None

    def health(self) -> dict[str, str]:
        """Return the state (up, down or unknown) by process of the datacenter."""
        data = self.ask("targets?state=active")
        return {
            target["labels"]["process"]: target["health"]
            for target in (data["activeTargets"] if data else ())
        }

    def series(self, query: str) -> list[tuple[dict[str, str], float]]:
        """Return labels and value of every series that ``query`` selects at this instant."""
        data = self.ask(f"query?query={quote(query)}")
        return [(one["metric"], float(one["value"][1])) for one in data["result"]] if data else []

    def result(self, query: str, **over: float) -> list[dict[str, Any]]:
        """Return the series of ``query``, now or ``over`` a range (start, end, step).

        Raises ``AssertionError`` with the server's message where it refuses the query.
        """
        words = urlencode({"query": query, **over})
        url = f"{self.url}/api/v1/{'query_range' if over else 'query'}?{words}"
        try:
            with urllib.request.urlopen(url, timeout=30) as answer:
                result: list[dict[str, Any]] = json.load(answer)["data"]["result"]
        except urllib.error.HTTPError as refused:
            raise AssertionError(f"{query}: {json.load(refused)['error']}") from refused
        return result

    def numbers(self, query: str, **over: float) -> int:
        """Return the count of finite values in the ``result`` of ``query``."""
        result = self.result(query, **over)
        samples = [sample for one in result for sample in one.get("values", [one.get("value")])]
        return sum(math.isfinite(float(value)) for _, value in samples)

    def states_of(self, alert: str, **labels: str) -> set[str]:
        """Return the states (pending, firing) of alerts with this name and these ``labels``."""
        data = self.ask("alerts")
        return {
            one["state"]
            for one in (data["alerts"] if data else ())
            if one["labels"]["alertname"] == alert and labels.items() <= one["labels"].items()
        }
