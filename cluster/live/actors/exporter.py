"""HTTP server for metrics; that of the VRM also serves Prometheus service discovery."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer

from prometheus_client import CollectorRegistry, ProcessCollector
from prometheus_client.registry import Collector

from cluster.live.network.tls import Tls
from cluster.telemetry.metrics import exposition
from fusion.errors import FusionError

_IDLE_S = 60.0  # connections without a request for this time are closed


class Exporter:
    """Serves ``/metrics``, and ``/discovery`` if a function for it is given."""

    def __init__(
        self,
        address: str,
        collectors: Iterable[Collector],
        discovery: Callable[[], str] | None = None,
        tls: Tls | None = None,
    ) -> None:
        """Listen on ``address``. Raises ``FusionError`` where it is taken.

        Collectors and ``discovery`` are called from threads of the exporter.
        """
        registry = CollectorRegistry()
        ProcessCollector(registry=registry)
        for collector in collectors:
            registry.register(collector)
        host, _, port = address.rpartition(":")
        handler = _handler(registry, discovery)
        try:
            self._server = _Server((host, int(port)), handler)
        except OSError as error:
            raise FusionError(
                f"metrics cannot be served on {address}: {error.strerror}; stop what uses the "
                "port, or choose others with 'first_port' in the datacenter file"
            ) from error
        if tls is not None and host != "127.0.0.1":
            # The handshake runs in the request's thread, so a silent client does not block others.
            self._server.socket = tls.server_context().wrap_socket(
                self._server.socket, server_side=True, do_handshake_on_connect=False
            )
        threading.Thread(target=self._server.serve_forever, name="metrics", daemon=True).start()


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    allow_reuse_address = True
    allow_reuse_port = False

    def server_bind(self) -> None:
        # The inherited method looks up the host name, which can take seconds.
        TCPServer.server_bind(self)


def _handler(
    registry: CollectorRegistry, discovery: Callable[[], str] | None
) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        timeout = _IDLE_S

        def do_GET(self) -> None:
            path = self.path.partition("?")[0]
            if path == "/metrics":
                self._answer(200, exposition.CONTENT_TYPE, exposition.page(registry))
            elif path == "/discovery" and discovery is not None:
                self._answer(200, "application/json", discovery().encode())
            else:
                paths = "/metrics" if discovery is None else "/metrics and /discovery"
                self._answer(404, "text/plain", f"not found; available: {paths}\n".encode())

        def _answer(self, status: int, content_type: str, body: bytes) -> None:
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            return  # one line per scrape would hide all others

    return Handler
