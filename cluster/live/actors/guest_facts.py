"""Ways of roles to the program supervisor: for the facts of guests, and for their folders."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.programs.places import ProgramPlaces
from cluster.runtime.clock import Clock
from cluster.runtime.program_data import ProgramData

if TYPE_CHECKING:
    from cluster.roles.agent.agent import Agent


def feed_facts(agent: Agent, run_folder: Path) -> None:
    """Send the facts of ``agent`` from its event loop, if the run has real programs.

    Raises ``FusionError`` if their supervisor does not answer.
    """
    if not ProgramPlaces(run_folder).exist:
        return
    from cluster.programs.client import SupervisorClient
    from cluster.programs.feed import FactFeed

    call = SupervisorClient(run_folder).open("facts", watch=True)
    feed = FactFeed(call, agent.guest_facts, time.monotonic)  # noqa: TID251 - programs have wall time
    loop = asyncio.get_running_loop()

    def receive() -> None:
        feed.receive()
        if not feed.is_open:
            loop.remove_reader(call.connection)

    loop.add_reader(call.connection, receive)


def program_data(run_folder: Path, clock: Clock) -> ProgramData | None:
    """Return the folders of real programs for the VRM, if the run has any."""
    if not ProgramPlaces(run_folder).exist:
        return None
    from cluster.programs.client import SupervisorClient
    from cluster.programs.data.seam import SupervisorData

    return SupervisorData(SupervisorClient(run_folder), clock)
