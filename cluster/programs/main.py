"""Process of the supervisor.

    python -m cluster.programs.main RUN_FOLDER [DESCRIPTOR=VM:PORT]...

The descriptors are those of published ports. It prints one line: ``ready``, or the reason why it
cannot start. It ends with its standard input, with its parent, and at SIGTERM. The machines end
with it, however it ends.
"""

from __future__ import annotations

import asyncio
import json
import os
import resource
import signal
import socket
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.programs import kernel
from cluster.programs.init.sync_filter import can_hold_syncs
from cluster.programs.places import ProgramPlaces
from cluster.programs.system_files import SystemFiles
from cluster.system.peers import OwnerCheck
from fusion.errors import FusionError, InvalidInput

if TYPE_CHECKING:
    from cluster.programs.server import Request
    from cluster.programs.supervisor import Supervisor

#: Time between two checks of the parent, whose forked children may keep the input open.
_PARENT_S = 0.25
_END_S = 5.0

#: Programs inherit this limit, and some of them take long with a much higher one.
_MOST_FILES = 65_536


def main() -> None:
    places, parent = ProgramPlaces(Path(sys.argv[1])), os.getppid()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, _MOST_FILES), most))
    files = SystemFiles(places, os.geteuid(), os.getegid())
    owner = OwnerCheck()  # of the machine's users and network, where ports are published
    kernel.become_user(0, 0)  # before numpy is imported, which starts threads
    kernel.unshare(kernel.NETWORK)
    asyncio.run(_run(places, files, parent, owner, delays_syncs=can_hold_syncs()))


async def _run(
    places: ProgramPlaces, files: SystemFiles, parent: int, owner: OwnerCheck, *, delays_syncs: bool
) -> None:
    from cluster.files.datacenter_json import from_json
    from cluster.programs.publishing import forward
    from cluster.programs.requests import PARTS, REQUESTS
    from cluster.programs.server import listen, serve
    from cluster.programs.supervisor import Supervisor
    from fusion.programs.published import parse_published

    async def answer(request: Request) -> object:
        if request.name not in REQUESTS:
            raise InvalidInput(f"the program supervisor doesn't support request {request.name!r}")
        return await REQUESTS[request.name](supervisor, request)

    datacenter = from_json(json.loads(places.datacenter.read_bytes()))
    supervisor = Supervisor(datacenter, places, files, delays_syncs=delays_syncs)
    try:
        await supervisor.start()
        for part in map(supervisor.part, PARTS):
            if (start := getattr(part, "start", None)) is not None:
                await start()
    except FusionError as error:
        print(" ".join(str(error).split()), flush=True)
        os._exit(2)
    for descriptor, vm, port in parse_published(sys.argv[2:], supervisor.programs, "port"):
        listener = socket.socket(fileno=descriptor)
        supervisor.published[f"{vm}:{port}"] = listener.getsockname()[1]
        supervisor.spawn((await forward(supervisor, listener, vm, port, owner)).serve_forever())
    supervisor.spawn(serve(listen(places), answer))
    print("ready", flush=True)
    await _until_ended(supervisor, parent)
    await _end(supervisor)


async def _until_ended(supervisor: Supervisor, parent: int) -> None:
    loop = asyncio.get_running_loop()
    asked = asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, asked.set)
    loop.add_reader(0, asked.set)
    waiting: set[asyncio.Future[Any]] = {supervisor.failure}
    waiting |= {asyncio.ensure_future(it.wait()) for it in (asked, supervisor.clients.gone)}
    while os.getppid() == parent:
        done, _ = await asyncio.wait(
            waiting, timeout=_PARENT_S, return_when=asyncio.FIRST_COMPLETED
        )
        if done:
            break
    loop.remove_reader(0)


async def _end(supervisor: Supervisor) -> None:
    """Kill all machines, and exit once their processes are gone."""
    guests = supervisor.guests.values()
    machines = [supervisor.clients, *(it.machine for it in guests if it.machine is not None)]
    supervisor.places.socket.unlink(missing_ok=True)
    supervisor.is_ending = True
    for guest in guests:
        guest.power_off("the datacenter is shutting down")
    supervisor.clients.kill()
    await asyncio.wait([asyncio.ensure_future(it.gone.wait()) for it in machines], timeout=_END_S)
    if supervisor.failure.done() and (error := supervisor.failure.exception()) is not None:
        sys.excepthook(type(error), error, error.__traceback__)
        sys.stderr.flush()
        os._exit(1)
    os._exit(0)


if __name__ == "__main__":
    main()
