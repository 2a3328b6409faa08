"""Tables of the parts of the supervisor, and of the requests at its socket."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from cluster.programs.checks import run_check
from cluster.programs.data.copies import Copies
from cluster.programs.data.owners import Owners
from cluster.programs.disks import Disks
from cluster.programs.execution import execute
from cluster.programs.messages import SupervisorStatus
from cluster.programs.network.switch import Switch
from cluster.programs.owner import Owner
from cluster.programs.probes import Probes
from cluster.programs.readiness import wait_until_ready
from cluster.programs.server import Request
from cluster.programs.sources import Sources
from cluster.programs.supervisor import Supervisor


async def _status(supervisor: Supervisor, _: Request) -> SupervisorStatus:
    clock = supervisor.clock
    return {
        "now_s": clock.now(),
        "paused": clock.paused,
        "pauses": clock.pauses,
        "waited_s": clock.waited_s,
        "longest_delay_s": supervisor.longest_delay_s,
        "delays_syncs": supervisor.delays_syncs,
        "published": supervisor.published,
        "guests": [guest.describe() for guest in supervisor.guests.values()],
    }


#: Classes that are made before any program starts; ``supervisor.part`` returns their objects. If
#: one has a coroutine ``start``, that is awaited, and its ``FusionError`` refuses the launch.
PARTS: list[Callable[[Supervisor], object]] = [
    Sources,
    Probes,
    Switch,
    Disks,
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
    "facts": lambda supervisor, request: supervisor.part(Sources).read_feed(request),
    "owner": lambda supervisor, request: supervisor.part(Owner).follow(request),
    "probe-attempts": lambda supervisor, request: supervisor.part(Probes).attempts(request),
    "probes": lambda supervisor, request: supervisor.part(Probes).figures(request),
    "settle": lambda supervisor, request: supervisor.part(Owner).settle(request),
    "status": _status,
    "switch": lambda supervisor, request: supervisor.part(Switch).describe(request),
    "wait-until-ready": wait_until_ready,
}
