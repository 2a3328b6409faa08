"""Server of the REST interface, a process of its own so that the VRM's heartbeats are on time.

python -m cluster.live.servers.server RUN_FILE PORT STARTS_AT
"""

from __future__ import annotations

import asyncio
import secrets
import sys
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from pathlib import Path

import grpc
import uvicorn
from starlette.applications import Starlette

from cluster.frontends.rest.app import build
from cluster.frontends.rest.settings import RestSettings
from cluster.live.actors import logs
from cluster.live.network.network import LiveNetwork
from cluster.live.run import run_state
from cluster.live.run.ports import LOOPBACK
from cluster.live.run.run_state import RunState
from cluster.live.servers import login
from cluster.live.servers.audit import AuditFile
from cluster.live.servers.certificate import certificate_of
from cluster.live.servers.http_server import SETTINGS
from cluster.runtime import wall_clock
from cluster.runtime.parties import VRM


def main() -> None:
    run_file, port, starts_at = sys.argv[1:]
    run = run_state.read(Path(run_file))
    logs.write_to(Path(run.folder) / "logs", "api")
    asyncio.run(_serve(run, int(port), datetime.fromisoformat(starts_at)))


async def _serve(run: RunState, port: int, starts_at: datetime) -> None:
    """Serve until this process gets a signal to stop."""
    folder, address = Path(run.folder), run.vrm_address
    channel = LiveNetwork(lambda _: address).channel(VRM)
    app = rest_app(
        channel, run.datacenter, starts_at, login.read(folder), AuditFile(folder / "logs")
    )
    files = certificate_of(folder, LOOPBACK)
    config = uvicorn.Config(
        app,
        host=LOOPBACK,
        port=port,
        ssl_certfile=files.certificate,
        ssl_keyfile=files.key,
        **SETTINGS,
    )
    recording = asyncio.create_task(app.state.recorder.run(asyncio.sleep))
    await uvicorn.Server(config).serve()  # a signal ends the process here
    recording.cancel()


def rest_app(
    channel: grpc.aio.Channel,
    datacenter: str,
    starts_at: datetime,
    first: login.Login,
    audit: AuditFile | None,
    *,
    keeps_calls_open: bool = True,
    advanced_s: Callable[[], float] = lambda: 0.0,
) -> Starlette:
    """Return the REST interface of the VRM at the other end of ``channel``."""
    settings = RestSettings(
        datacenter=datacenter,
        user=first.user,
        password=first.password,
        elapsed_s=wall_clock.monotonic,  # logins expire also in a pause
        advanced_s=advanced_s,
        new_token=lambda: secrets.token_hex(24),
        address=LOOPBACK,
        starts_at=starts_at,
        keeps_calls_open=keeps_calls_open,
    )
    return build(channel, settings if audit is None else replace(settings, audit=audit.add))


if __name__ == "__main__":
    main()
