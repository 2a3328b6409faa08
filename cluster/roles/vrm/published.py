"""Services, metrics, and parts for checks, which capabilities of the VRM offer to others."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NoReturn

import grpc
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily

from cluster.rpc.services import Services
from cluster.rpc.wrapped_server import Wrap, WrappedServer
from cluster.telemetry.metrics.vrm import Render, Series


class Published(Services):
    """Services, parts and metrics, which capabilities add while they are built."""

    def __init__(self) -> None:
        super().__init__()
        self._metrics: list[tuple[Render, Callable[[], Any]]] = []
        #: Come before the methods of all services, in this order.
        self.wraps: list[Wrap] = []

    def register(self, server: grpc.aio.Server) -> None:
        wrapped: Any = server
        for wrap in self.wraps:
            wrapped = WrappedServer(wrapped, wrap)
        super().register(wrapped)

    def gauge(self, name: str, text: str, read: Callable[[], Any], *labels: str) -> None:
        """Declare a metric; with ``labels``, ``read`` returns a mapping by their values."""
        self.metrics(read, Series(GaugeMetricFamily, name, text, labels).render)

    def counter(self, name: str, text: str, read: Callable[[], Any], *labels: str) -> None:
        """Declare a metric that only grows."""
        self.metrics(read, Series(CounterMetricFamily, name, text, labels).render)

    def metrics[T](self, read: Callable[[], T], render: Callable[[str, T], Any]) -> None:
        """Declare metrics that ``render`` makes, in another thread, of what ``read`` returned."""
        self._metrics.append((render, read))

    def figures(self) -> list[tuple[Render, Any]]:
        """Return all metrics as they are now, to be rendered later."""
        return [_read(render, read) for render, read in self._metrics]


def _read(render: Render, read: Callable[[], Any]) -> tuple[Render, Any]:
    try:
        figures = read()
    except Exception as failure:  # it must not end the VRM; the scrape logs it
        return _raise, failure
    return render, dict(figures) if isinstance(figures, Mapping) else figures


def _raise(_: str, failure: Exception) -> NoReturn:
    raise failure
