"""Connects roles to the guest record and the program supervisor, beside the emulated network."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.live.guest_record.writer import JournalWriter
from cluster.live.timing.clock import LiveClock
from cluster.programs.places import ProgramPlaces
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.runtime.program_data import ProgramData

if TYPE_CHECKING:
    from cluster.roles.agent.agent import Agent

log = Logger(__name__)


def feed_record(agent: Agent, run_folder: Path, name: str, clock: LiveClock) -> None:
    """Write the journal of the process ``name`` from the event loop of its ``agent``."""
    try:
        journal = JournalWriter(run_folder, name, clock)
    except OSError as error:  # the hosts run all the same, and their outages are unmeasured
        log.warning("guest record not written", reason=str(error))
        return
    agent.record_guests(journal.source, journal.append)
    journal.keep_alive()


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
