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

from cluster.live.launch import ray_address
from cluster.live.launch.ray_connection import LiveActor, RayConnection, error_summary
from cluster.live.launch.steps import joined_ray
from cluster.live.run.machines import RELAY, SUPERVISOR
from cluster.live.run.process_table import raylets
from cluster.live.run.processes import RayShutdown
from cluster.runtime.log import Logger
from fusion.errors import FusionError, InvalidInput, NothingRuns, Refused

log = Logger(__name__)

#: Time limits for each step of a relay, whose machine may be lost, and for all steps.
_RELAY_S, _ALL_S = 7.0, 28.0
_NAMESPACE = re.compile(r"fusion-(.+)-run-\d+-\d+-\d+")


async def end_datacenter(ray: RayConnection, namespace: str, last: str = "") -> None:
    """End all actors of ``namespace``; ``last`` names the relay or supervisor that does so.

    It needs no answer of the supervisor, which may hang.
    """
    try:
        async with asyncio.timeout(_ALL_S):  # noqa: TID251 - time has ended
            answering, later = await _halt(ray, namespace, last)
            await _answering(answering, "gather")
            await _answering([it for it in later if it.name.startswith(RELAY)], "end")
            for actor in sorted(later, key=lambda actor: actor.name == last):
                await actor.kill()
    except TimeoutError:
        log.error("Ray failed to stop the datacenter's processes", within_s=_ALL_S)


async def halt_datacenter(ray: RayConnection, namespace: str) -> None:
    """End all actors of ``namespace`` but the relays, which go on serving their files."""
    try:
        async with asyncio.timeout(_ALL_S):  # noqa: TID251 - time has ended
            await _halt(ray, namespace, "")
    except TimeoutError:
        log.error("Ray failed to stop the datacenter's roles", within_s=_ALL_S)


async def supervised_runs(ray: RayConnection) -> dict[str, str]:
    """Return the names of the datacenters with a supervisor or relays, by their namespaces."""
    return {
        namespace: found[1]
        for namespace, name in await ray.actor_names()
        if (found := _NAMESPACE.fullmatch(namespace)) and "@" in name
    }


async def machines_with_relays(ray: RayConnection, datacenter: str) -> set[str]:
    """Return the machines that a datacenter uses; none if Ray does not answer."""
    try:
        actors = await ray.actor_names()
    except Exception as error:
        log.error("Ray failed to list its actors", reason=error_summary(error))
        return set()
    machines = set()
    for namespace, name in actors:
        found = _NAMESPACE.fullmatch(namespace)
        if found and found[1] == datacenter and name.startswith(RELAY):
            machines.add(name.removeprefix(RELAY))
    return machines


async def has_supervisor(ray: RayConnection, namespace: str) -> bool:
    """Return whether the supervisor lives, or Ray may restart it; without an answer, it may."""
    try:
        return any(actor.name == SUPERVISOR for actor in await ray.find(namespace))
    except Exception as error:
        log.error("Ray failed to list its actors", reason=error_summary(error))
        return True


async def is_being_kept(ray: RayConnection, namespace: str) -> bool:
    """Return whether any relay has ended the supervisor for ``fusion down --keep``."""
    relays = [actor for actor in await ray.find(namespace) if actor.name.startswith(RELAY)]
    asked = (asyncio.wait_for(relay.ask("is_keeping"), _RELAY_S) for relay in relays)  # noqa: TID251 - time has ended
    return True in await asyncio.gather(*asked, return_exceptions=True)


async def _halt(
    ray: RayConnection, namespace: str, last: str
) -> tuple[list[LiveActor], list[LiveActor]]:
    """End supervisor and roles; return the relays that answer, and all actors that are left."""
    for supervisor in await ray.find(namespace):
        if supervisor.name == SUPERVISOR != last:
            await supervisor.kill()  # first, since it would start the others again
    actors = await ray.find(namespace)
    relays = [actor for actor in actors if actor.name.startswith(RELAY)]
    later = [actor for actor in actors if actor in relays or actor.name == last]
    await asyncio.gather(*(actor.kill() for actor in actors if actor not in later))
    return await _answering(relays, "halt"), later


async def _answering(relays: list[LiveActor], method: str) -> list[LiveActor]:
    """Call a method of all ``relays``, and return those that have answered in time."""

    async def answers(relay: LiveActor) -> bool:
        try:
            async with asyncio.timeout(_RELAY_S):  # noqa: TID251 - time has ended
                await relay.ask(method)
        except Exception as error:  # its machine is lost
            log.error("a relay is not responding", relay=relay.name, reason=error_summary(error))
            return False
        return True

    answered = await asyncio.gather(*map(answers, relays))
    return [relay for relay, has in zip(relays, answered, strict=True) if has]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m cluster.live.launch.detached.shutdown")
    parser.add_argument("address", help="host:port of the Ray cluster, or 'auto'")
    parser.add_argument("--name", help="datacenter; default: the only one")
    parser.add_argument("--namespace", help="namespace of its actors")
    options = parser.parse_args()
    try:
        where = ray_address.resolve(options.address)
        if where is None:
            raise InvalidInput("--ray-address: expected a Ray cluster's host:port, or 'auto'")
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
    if not raylets():
        raise Refused("no Ray node is running on this machine")  # Ray would try for a minute
    async with joined_ray(where, "fusion-down") as ray:
        running = {
            namespace: datacenter
            for namespace, datacenter in (await supervised_runs(ray)).items()
            if name in (None, datacenter) and wanted in (None, namespace)
        }
        if not running:
            which = f"datacenter {name} is not running" if name else "no datacenter is running"
            raise NothingRuns(f"{which} with a supervisor on the Ray cluster at {where.address}")
        names = sorted(set(running.values()))
        if len(names) > 1:
            raise Refused(f"several datacenters are running ({', '.join(names)}); specify one")
        for namespace in running:
            await end_datacenter(ray, namespace)
            if left := await ray.find(namespace):
                raise FusionError(f"Ray failed to stop {', '.join(actor.name for actor in left)}")
        return names[0]


if __name__ == "__main__":
    code = main()
    sys.stdout.flush()
    os._exit(code)  # a thread may still wait for Ray
