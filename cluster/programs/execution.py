"""Commands of the user, inside a VM or among the clients.

Only the socket of the supervisor leads here, and only the user who has launched it can open that.
"""

from __future__ import annotations

import signal
from typing import TYPE_CHECKING, Any

from cluster.programs.guest import Guest
from cluster.programs.machine import KILLED, Machine, Process
from cluster.programs.server import Request
from fusion.errors import Refused

if TYPE_CHECKING:
    from cluster.programs.supervisor import Supervisor


async def execute(supervisor: Supervisor, request: Request) -> dict[str, Any]:
    """Run a command with the three streams of ``request``, and kill it if its client goes away.

    The client may send signals, and gets an item when the VM is paused or goes on. The result has
    the ``exit_code``, which is null if it cannot start, and a sentence in ``failure`` if it has not
    ended by itself.
    """
    given = request.arguments
    guest = supervisor.guest(given["vm"]) if given["vm"] else None
    machine = supervisor.clients if guest is None else guest.running_machine()
    taken = {"PWD", *machine.values, *(dict(guest.spec.environment) if guest else ())}
    inherited = {
        name: value
        for name, value in given["inherited"].items()
        if name not in taken and not name.lower().endswith("_proxy")
    }
    try:
        process = await machine.spawn(
            given["run"],
            request.streams,
            environment=inherited | given["environment"],
            folder=given["folder"],
            terminal=given["terminal"],
        )
    except Refused as error:
        return {"exit_code": None, "failure": str(error)}
    finally:
        request.close_streams()  # or the readers of its output would wait for the supervisor
    helpers = [supervisor.spawn(_pass_signals(request, process))]
    if guest is not None:
        helpers.append(supervisor.spawn(_report_pauses(request, guest, machine)))
    try:
        code = await process.wait()
    finally:
        for helper in helpers:
            helper.cancel()
        if process.code is None:
            process.signal(signal.SIGKILL)
    is_cut = code == KILLED and not machine.is_on
    return {"exit_code": code, "failure": _cause(supervisor, guest) if is_cut else ""}


async def _pass_signals(request: Request, process: Process) -> None:
    while (message := await request.receive()) is not None:
        if isinstance(message, int) and message in signal.valid_signals():
            process.signal(message)


async def _report_pauses(request: Request, guest: Guest, machine: Machine) -> None:
    while True:
        await guest.until(lambda: guest.is_paused and guest.machine is machine)
        request.send({"paused": True})
        await guest.until(lambda: not guest.is_paused)
        request.send({"paused": False})


def _cause(supervisor: Supervisor, guest: Guest | None) -> str:
    if guest is None or supervisor.is_ending:
        return "the command was killed because the datacenter is shutting down"
    because = f", because {guest.status.cause}" if guest.status.cause else ""
    return f"the command was killed with VM {guest.name}{because}"
