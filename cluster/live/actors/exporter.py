"""HTTP server for metrics; that of the VRM also serves Prometheus service discovery."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from socketserver import TCPServer
from typing import Any

from prometheus_client import ProcessCollector
from prometheus_client.registry import Collector

from cluster.live.network.tls import Tls
from cluster.system.sockets import ignore_closed_connections
from cluster.telemetry.metrics import exposition
from cluster.telemetry.metrics.failures import CollectorGuard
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
        *,
        of_process: bool = True,
    ) -> None:
        """Listen on ``address``. Raises ``FusionError`` where it is taken.

        Collectors and ``discovery`` are called from threads of the exporter. With
        ``of_process``, the page also has the processor time and memory of this process.
        """
        own = [ProcessCollector(registry=None)] if of_process else []
        parts, guard = (
            [partial(exposition.texts, it) for it in (*own, *collectors)],
            CollectorGuard(),
        )
        host, _, port = address.rpartition(":")
        handler = _handler(lambda: b"".join(guard.collect(parts)), discovery)
        try:
            self._server = _Server((host, int(port)), handler)
        except OSError as error:
            raise FusionError(
                f"can't serve metrics on {address}: {error.strerror}; free up the port, or choose "
                "other ports with 'first_port' in the datacenter file"
            ) from error
        if tls is not None and host != "127.0.0.1":
            # The handshake runs in the request's thread, so a silent client does not block others.
            self._server.socket = tls.server_context().wrap_socket(
                self._server.socket, server_side=True, do_handshake_on_connect=False
            )
        self._closed = False
        self._thread = threading.Thread(target=self._serve, name="metrics", daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        while not self._closed:
            self._server.handle_request()

    def close(self) -> list[threading.Thread]:
        """Free the port, and end all connections. Return their threads, which end next."""
        self._closed = True
        with suppress(OSError):  # wakes the thread
            socket.create_connection(self._server.socket.getsockname(), _IDLE_S).close()
        self._thread.join()
        self._server.server_close()
        connections = dict(self._server.connections)
        for connection in connections.values():
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        return list(connections)


class _Server(HTTPServer):
    """Has a thread for each connection."""

    allow_reuse_address = False
    allow_reuse_port = False

    def __init__(self, address: tuple[str, int], handler: type[BaseHTTPRequestHandler]) -> None:
        super().__init__(address, handler)
        self.connections: dict[threading.Thread, socket.socket] = {}

    def process_request(self, request: Any, client_address: Any) -> None:
        def answer() -> None:
            with request, suppress(OSError):  # the client has gone
                self.finish_request(request, client_address)

        self.connections = {it: each for it, each in self.connections.items() if it.is_alive()}
        thread = threading.Thread(target=answer, name="metrics", daemon=True)
        self.connections[thread] = request
        thread.start()

    def server_bind(self) -> None:
        ignore_closed_connections(self.socket)
        # The inherited method looks up the host name, which can take seconds.
        TCPServer.server_bind(self)


def _handler(
    page: Callable[[], bytes], discovery: Callable[[], str] | None
) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        timeout = _IDLE_S

        def do_GET(self) -> None:
            path = self.path.partition("?")[0]
            if path == "/metrics":
                self._answer(200, exposition.CONTENT_TYPE, page())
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
