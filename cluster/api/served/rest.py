"""REST interface of a simulated site, in the event loop of its ports."""

from __future__ import annotations

import asyncio
import socket
from datetime import datetime
from pathlib import Path

import uvicorn

from cluster.api.served.entrance import LoopEntrance, SiteEntrance
from cluster.api.worlds.outside_channel import OutsideNetwork
from cluster.live.run.ports import LOOPBACK
from cluster.live.servers.audit import AuditFile
from cluster.live.servers.certificate import certificate_of
from cluster.live.servers.http_server import SETTINGS
from cluster.live.servers.login import Login
from cluster.live.servers.program import api_url
from cluster.live.servers.server import rest_app
from cluster.runtime.parties import VRM
from fusion.errors import FusionError

_STARTED_S = 0.001


class _Config(uvicorn.Config):
    def configure_logging(self) -> None:
        """Leave the loggers of the process as they are."""


class RestPort:
    """Has its certificate in ``folder``. Raises ``FusionError`` unless ``port`` is free, or 0."""

    def __init__(
        self,
        entrance: SiteEntrance,
        folder: Path,
        port: int,
        login: Login,
        *,
        starts_at: datetime,
        audit: AuditFile | None,
    ) -> None:
        datacenter, files = entrance.site.datacenter, certificate_of(folder, LOOPBACK)
        channel = OutsideNetwork(LoopEntrance(entrance)).channel(VRM)
        self._app = rest_app(
            channel, datacenter.name, starts_at, login, audit, keeps_calls_open=False
        )
        config = _Config(
            self._app, ssl_certfile=files.certificate, ssl_keyfile=files.key, **SETTINGS
        )
        self._server = uvicorn.Server(config)
        self._socket = socket.socket(proto=socket.IPPROTO_TCP)  # else asyncio delays small writes
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            self._socket.bind((LOOPBACK, port))
        except OSError as error:
            self._socket.close()
            raise FusionError(
                f"the REST interface cannot use port {port}: {error.strerror}"
            ) from error
        self.url = api_url(self._socket.getsockname()[1])
        self.certificate = files.certificate
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        """Return once it listens; it serves until the end of the loop."""
        serving = asyncio.create_task(self._serve())
        self._tasks = [serving, asyncio.create_task(self._app.state.recorder.run(asyncio.sleep))]
        while not self._server.started:
            await asyncio.wait([serving], timeout=_STARTED_S)
            if serving.done():
                serving.result()

    async def _serve(self) -> None:
        try:
            await self._server.serve([self._socket])
        finally:
            for listener in getattr(self._server, "servers", ()):
                listener.close()
            self._socket.close()
            for connection in list(self._server.server_state.connections):
                connection.transport.abort()
