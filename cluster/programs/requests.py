"""Tables of the parts of the supervisor, and of the requests at its socket."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any

from cluster.programs.checks import run_check
from cluster.programs.data.copies import Copies
from cluster.programs.data.owners import Owners
from cluster.programs.execution import execute
from cluster.programs.guest import Guest
from cluster.programs.inventory import Inventory
from cluster.programs.network.switch import Switch
from cluster.programs.probes import Probes
from cluster.programs.server import Request
from cluster.programs.sources import Sources
from cluster.programs.supervisor import Supervisor
from fusion.programs.facts import GuestState, ListedVm
from fusion.programs.lanes import Lane


async def _status(supervisor: Supervisor, _: Request) -> dict[str, Any]:
    clock = supervisor.clock
    return {
        "now_s": clock.now(),
        "paused": clock.paused,
        "pauses": clock.pauses,
        "waited_s": clock.waited_s,
        "longest_delay_s": supervisor.longest_delay_s,
        "published": supervisor.published,
        "guests": [guest.describe() for guest in supervisor.guests.values()],
    }


async def _wait_until_ready(supervisor: Supervisor, request: Request) -> list[str]:
    """Return the VMs that are on, and whose programs have failed or take over ``timeout_s``."""

    def is_decided(guest: Guest) -> bool:
        is_off = guest.status.state is GuestState.OFF
        return is_off or guest.program.is_ready or guest.program.is_hopeless

    guests = [*supervisor.guests.values()]
    with suppress(TimeoutError):
        async with asyncio.timeout(request.arguments["timeout_s"]):
            for guest in guests:
                await guest.until(partial(is_decided, guest))
    return [
        guest.name
        for guest in guests
        if guest.status.state is not GuestState.OFF
        and not (guest.program.is_ready or guest.program.exit_code == 0)
    ]


async def _follow_owner(supervisor: Supervisor, request: Request) -> None:
    while (message := await request.receive()) is not None:
        if "time" in message:
            supervisor.clock.set(**message["time"])
        elif "lanes" in message:
            lanes = [Lane(**fields) for fields in message["lanes"]]
            supervisor.part(Switch).set_lanes(lanes, message["due_wall_s"])
        else:
            supervisor.part(Inventory).take([ListedVm(*vm) for vm in message["inventory"]])


#: Classes that are made before any program starts; ``supervisor.part`` returns their objects. If
#: one has a coroutine ``start``, that is awaited, and its ``FusionError`` refuses the launch.
PARTS: list[Callable[[Supervisor], object]] = [
    Sources,
    Probes,
    Switch,
    Owners,
    Copies,
]

#: Answers by the name of their request. They return JSON, or raise ``FusionError``.
REQUESTS: dict[str, Callable[[Supervisor, Request], Awaitable[object]]] = {
    "check": run_check,
    "exec": execute,
    "data": lambda supervisor, request: supervisor.part(Copies).carry_out(request),
    "has-program": lambda supervisor, request: supervisor.part(Copies).has_program(request),
    "save-data": lambda supervisor, request: supervisor.part(Copies).save(request),
    "facts": lambda supervisor, request: supervisor.part(Sources).follow(request),
    "owner": _follow_owner,
    "probe-attempts": lambda supervisor, request: supervisor.part(Probes).attempts(request),
    "probes": lambda supervisor, request: supervisor.part(Probes).figures(request),
    "status": _status,
    "switch": lambda supervisor, request: supervisor.part(Switch).describe(request),
    "wait-until-ready": _wait_until_ready,
}
