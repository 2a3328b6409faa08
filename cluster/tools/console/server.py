"""Server of the console, a process of its own: it outlives the VRM, and delays nobody.

python -m cluster.tools.console.server RUN_FILE PORT ADDRESS NAME

An empty name means that only this machine reaches the address.
"""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from socket import socket
from typing import Any

import uvicorn

from cluster.api.operations.accounts import read_accounts
from cluster.api.worlds.fault_control import fault_control
from cluster.api.worlds.remote import RemoteConnection
from cluster.frontends.accounts.users import Accounts
from cluster.live.actors import logs
from cluster.live.actors.power import LivePower
from cluster.live.console import token
from cluster.live.console.place import Place
from cluster.live.network.beside import network_beside
from cluster.live.network.network import LiveNetwork
from cluster.live.run import run_state
from cluster.live.run.outage_figures import write_figures
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.servers import login
from cluster.live.servers.http_server import SETTINGS
from cluster.live.time_control import TimeControl
from cluster.live.timing.shared_clock import clock_of
from cluster.runtime.log import Logger
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from cluster.telemetry.metrics.outages import OutageFigures
from cluster.telemetry.state_history.recorder import SECTIONS, Recorder, about, all_sections
from cluster.telemetry.state_history.sections.section import MakeSection
from cluster.tools.console.access import Access
from cluster.tools.console.app import build
from cluster.tools.console.dashboards import dashboards
from cluster.tools.console.dispatcher import RequestDispatcher
from cluster.tools.console.faults import FaultRequests
from cluster.tools.console.listener import listener
from cluster.tools.console.live import LiveState
from cluster.tools.console.live_parties import LiveParties
from cluster.tools.console.party_requests import PartyRequests
from cluster.tools.console.priority import lower_priority
from cluster.tools.console.programs import ProgramTables
from cluster.tools.console.sessions import Sessions
from cluster.tools.console.single_file import saved
from cluster.tools.console.time_requests import TimeRequests, time_facts
from cluster.tools.console.users import LoggedIn
from cluster.tools.fault_forecast.running import read_running
from fusion.spec import Datacenter

log = Logger(__name__)

#: Wall time limit for power control to respond, since a sample is taken once a second.
POWER_S = 0.5


def main() -> None:
    run_file, port, *place = sys.argv[1:]
    run = run_state.read(Path(run_file))
    logs.write_to(Path(run.folder) / "logs", "console")
    asyncio.run(_serve(run, int(port), Place(*place)))


async def _serve(run: RunState, port: int, place: Place) -> None:
    """Serve until this process gets a signal to stop."""
    folder = Path(run.folder)
    datacenter, control = load_datacenter(folder), TimeControl(run)
    clock, everybody = clock_of(run), network_beside(run)
    connection = RemoteConnection(run, everybody)
    faults = FaultRequests(
        fault_control(run, everybody), clock, lambda: read_running(run), connection.deployment.spec
    )
    dispatcher = RequestDispatcher(
        connection, faults, TimeRequests(control), PartyRequests(connection)
    )
    parties = LiveParties(run, connection)
    sections = _sections(run, datacenter, everybody)
    guests = connection.deployment.guest_record
    live_state = LiveState(
        {**about(datacenter, "live"), "launched": run.launched_at, "orders": True},
        Recorder(connection.channel, datacenter, sections, parties, guests),
        clock.now,
        faults.read,
        LivePower(everybody, timeout_s=POWER_S).without_power,
        time_facts=lambda: time_facts(control.status()),
        # Grafana listens on loopback, which is not that of a visitor from elsewhere.
        dashboards=None if place.public else lambda: dashboards(run),
        programs=ProgramTables(folder).read,
        publish=partial(_publish, folder),
        faults=faults.active,
    )
    first = login.read(folder)
    users = LoggedIn(
        partial(read_accounts, connection),
        Accounts(first.user, first.password),
        Sessions(folder / "console" / "sessions.json", time.monotonic),
        time.monotonic,
    )
    access = Access(
        "" if place.public else token.read(folder),
        port,
        names=place.names,
        encrypted=place.public,
        users=users,
    )
    config = uvicorn.Config(
        build(
            live_state,
            access,
            {"/run.html": saved(live_state)},
            users=users,
            orders={"/orders": dispatcher.handle},
        ),
        proxy_headers=False,  # clients could claim to be others, and guess more passwords
        **SETTINGS,
        **_certificate(folder, place),
    )
    working = [asyncio.create_task(live_state.run(asyncio.sleep))]
    working.append(asyncio.create_task(faults.end_left()))
    listening = listener(place.address, port)
    # Hosts and the VRM come first, but only from now on: a launch waits until the console listens.
    lower_priority()
    await _Server(config, live_state.pages.close).serve([listening])
    for task in working:
        task.cancel()


def _publish(folder: Path, figures: OutageFigures) -> None:
    """Pass ``figures`` on to the launcher. A full disk must not cost pages their sample."""
    try:
        write_figures(folder, figures)
    except OSError as error:
        log.error("the metrics of outages are not updated", reason=str(error))


class _Server(uvicorn.Server):
    """A server that ends its streams before it waits for the end of all requests."""

    def __init__(self, config: uvicorn.Config, end_streams: Callable[[], None]) -> None:
        super().__init__(config)
        self._end_streams = end_streams

    async def shutdown(self, sockets: list[socket] | None = None) -> None:
        self._end_streams()
        await super().shutdown(sockets)


def _sections(run: RunState, datacenter: Datacenter, network: LiveNetwork) -> Sequence[MakeSection]:
    """Return the tables of the VRM, and those of the gateway where there are clients."""
    if GATEWAY not in run.addresses:
        return SECTIONS
    return all_sections(network.channel(GATEWAY, Plane.SERVICE), datacenter)


def _certificate(folder: Path, place: Place) -> dict[str, Any]:
    """Return the settings for TLS, which browsers need beyond loopback."""
    if not place.public:
        return {}
    from cluster.live.servers.certificate import certificate_of  # slow to load, and seldom needed

    files = certificate_of(folder, *place.names, server="console")
    return {"ssl_certfile": files.certificate, "ssl_keyfile": files.key}


if __name__ == "__main__":
    main()
