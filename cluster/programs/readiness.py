"""Wait of a launch for its programs, and the reasons why some are not ready."""

from __future__ import annotations

import asyncio
from collections import deque
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from cluster.programs.logs import read_log
from cluster.programs.messages import GuestRow
from cluster.programs.places import ProgramPlaces
from cluster.programs.tail import printable
from fusion.base.names import some_of
from fusion.programs.facts import GuestState

if TYPE_CHECKING:
    from cluster.programs.guest import Guest
    from cluster.programs.server import Request
    from cluster.programs.supervisor import Supervisor


async def wait_until_ready(supervisor: Supervisor, request: Request) -> str:
    """Return a message on the programs that have failed, or take more than ``timeout_s``."""
    guests = [*supervisor.guests.values()]
    with suppress(TimeoutError):
        async with asyncio.timeout(request.arguments["timeout_s"]):
            for guest in guests:
                await guest.until(partial(_is_decided, guest))
    unready = [guest.describe() for guest in guests if _is_unready(guest)]
    if not unready:
        return ""
    others = [guest["vm"] for guest in unready[1:]]
    more = f"; nor are the programs in {some_of(others)}" if others else ""
    return explain_unready(unready[0], supervisor.places) + more


def explain_unready(guest: GuestRow, places: ProgramPlaces) -> str:
    """Return a sentence with the state of a program, its exit code and its last line."""
    lines = (printable(entry["text"]) for entry in read_log(places.log(guest["vm"])))
    facts = [f"its state is {guest['state']}"]
    facts += [f"its last exit code was {guest['exit_code']}"] * (guest["exit_code"] is not None)
    facts += [f"its last line was {text[:200]!r}" for text in deque(filter(str.strip, lines), 1)]
    return f"{guest['vm']}'s program is not ready: {', '.join(facts)}"


def _is_not_expected(guest: Guest) -> bool:
    """Return whether its VM is off, or was paused before the program began, as in a saved state."""
    state = guest.status.state
    return state is GuestState.OFF or (state is GuestState.PAUSED and guest.machine is None)


def _is_decided(guest: Guest) -> bool:
    """Return whether further waiting cannot change the result for ``guest``."""
    return not _is_unready(guest) or guest.program.is_hopeless


def _is_unready(guest: Guest) -> bool:
    return not (_is_not_expected(guest) or guest.program.is_ready or guest.program.is_done)
