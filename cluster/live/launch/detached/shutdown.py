"""Shutdown of a datacenter with a supervisor, from any process that is connected to its Ray.

    python -m cluster.live.launch.detached.shutdown ADDRESS [--name NAME | --namespace NAMESPACE]

is for machines without a relay. It prints the name of the datacenter that it has ended, or the
reason for its exit code: 1 failed, 2 refused, 3 no Ray answers, 4 no such datacenter runs.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import re
import sys
from contextlib import suppress
from pathlib import Path

import structlog

from cluster.live.launch import ray_address
from cluster.live.launch.detached.plan import RELAY, SUPERVISOR
from cluster.live.launch.ray_connection import LiveActor, RayConnection
from cluster.live.launch.steps import leave
from cluster.live.run.process_table import listed
from cluster.live.run.processes import RayShutdown
from fusion.errors import FusionError, InvalidInput, NothingRuns, Refused

log = structlog.get_logger()

#: Time limits for a relay to clean up its machine, which may be lost, and for all steps.
_RELAY_S, _ALL_S = 8.0, 25.0
_NAMESPACE = re.compile(r"fusion-(.+)-run-\d+-\d+-\d+")


async def end_datacenter(ray: RayConnection, namespace: str, last: str = "") -> None:
    """End all actors of ``namespace``; ``last`` names the relay or supervisor that does so.

    It needs no answer of the supervisor, which may hang.
    """
    try:
        async with asyncio.timeout(_ALL_S):  # noqa: TID251 - time has ended
            for supervisor in await ray.find(namespace):
                if supervisor.name == SUPERVISOR != last:
                    await supervisor.kill()  # first, since it would start the others again
            actors = await ray.find(namespace)
            relays = [actor for actor in actors if actor.name.startswith(RELAY)]
            later = [actor for actor in actors if actor in relays or actor.name == last]
            await asyncio.gather(*(actor.kill() for actor in actors if actor not in later))
            await asyncio.gather(*map(_clean_up, relays))
            for actor in sorted(later, key=lambda actor: actor.name == last):
                await actor.kill()
    except TimeoutError:
        log.error("Ray does not end the processes of the datacenter", within_s=_ALL_S)


async def _clean_up(relay: LiveActor) -> None:
    with suppress(Exception):  # its machine is lost
        async with asyncio.timeout(_RELAY_S):  # noqa: TID251 - time has ended
            await relay.ask("end")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m cluster.live.launch.detached.shutdown")
    parser.add_argument("address", help="host:port of the Ray cluster, or 'auto'")
    parser.add_argument("--name", help="datacenter; default: the only one")
    parser.add_argument("--namespace", help="namespace of its actors")
    options = parser.parse_args()
    try:
        where = ray_address.resolve(options.address)
        if where is None:
            raise InvalidInput("--ray-address: write the host:port of a Ray cluster, or 'auto'")
        print(asyncio.run(_shut_down(ray_address.probe(where), options.name, options.namespace)))
    except ray_address.RaySilent as error:
        print(error)
        return RayShutdown.NO_RAY
    except NothingRuns as error:
        print(error)
        return RayShutdown.NOT_RUNNING
    except FusionError as error:
        print(error)
        return (
            RayShutdown.REFUSED if isinstance(error, Refused | InvalidInput) else RayShutdown.FAILED
        )
    return RayShutdown.DONE


async def _shut_down(where: ray_address.RayAddress, name: str | None, wanted: str | None) -> str:
    if not any(Path(each.command.partition(" ")[0]).name == "raylet" for each in listed()):
        raise Refused("no node of Ray runs on this machine")  # Ray would try for a minute
    ray = RayConnection()
    await ray.join(where, "fusion-down")
    try:
        running = {
            namespace: found[1]
            for namespace in await ray.namespaces()
            if (found := _NAMESPACE.fullmatch(namespace))
            and name in (None, found[1])
            and wanted in (None, namespace)
            and any("@" in actor.name for actor in await ray.find(namespace))
        }
        if not running:
            which = f"datacenter {name} does not run" if name else "no datacenter runs"
            raise NothingRuns(f"{which} with a supervisor on the Ray cluster at {where.address}")
        names = sorted(set(running.values()))
        if len(names) > 1:
            raise Refused(f"several datacenters are running ({', '.join(names)}); name one")
        for namespace in running:
            await end_datacenter(ray, namespace)
            if left := await ray.find(namespace):
                raise FusionError(f"Ray does not end {', '.join(actor.name for actor in left)}")
        return names[0]
    finally:
        await leave(ray)


if __name__ == "__main__":
    code = main()
    sys.stdout.flush()
    os._exit(code)  # a thread may still wait for Ray
