"""HTTP service discovery, by which Prometheus finds every process of a datacenter."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TypedDict
from urllib.parse import urlsplit

DEFAULT_PATH = "/metrics"

#: Intervals at which Prometheus reads the list of processes, and scrapes each of them.
REFRESH_S = 5
SCRAPE_S = 5


@dataclass(frozen=True, slots=True)
class Target:
    """A process to scrape. ``process`` is its name: the VRM, a host, or the hosts in it."""

    role: str
    process: str
    metrics_url: str


class TargetGroup(TypedDict):
    """An entry of Prometheus' HTTP service discovery format (``http_sd_config``)."""

    targets: list[str]
    labels: dict[str, str]


def discovery(targets: Iterable[Target]) -> list[TargetGroup]:
    """Return the service discovery document of ``targets``, for ``json.dumps``.

    Its labels differ from those of the metrics, so that neither hides the other.
    """
    groups: list[TargetGroup] = []
    for target in targets:
        url = urlsplit(target.metrics_url)
        labels = {"role": target.role, "process": target.process}
        if url.path not in {"", DEFAULT_PATH}:
            labels["__metrics_path__"] = url.path
        if url.scheme != "http":
            labels["__scheme__"] = url.scheme
        groups.append({"targets": [url.netloc], "labels": labels})
    return groups
