"""Program that asks supervisors for a relay on this machine, which has no role in their runs.

    python -m cluster.live.launch.detached.attach ADDRESS NAME [KNOWN ...]

An empty NAME means all datacenters. Runs in the KNOWN namespaces use this machine already. It
prints the reason if a datacenter runs, but gives this machine no relay.
"""

from __future__ import annotations

import asyncio
import os
import sys
from contextlib import suppress

from cluster.live.launch import ray_address
from cluster.live.launch.detached.shutdown import supervised_runs
from cluster.live.launch.ray_connection import RayConnection, error_summary
from cluster.live.launch.steps import joined_ray
from cluster.live.run.machines import SUPERVISOR
from cluster.live.run.spare_machine import NO_RELAY
from fusion.errors import FusionError

_ANSWER_S = 60.0


async def _attach(address: str, wanted: str, *known: str) -> str:
    """Return why a datacenter gives no relay. Raises ``FusionError`` if Ray cannot be asked."""
    where = ray_address.probe(ray_address.RayAddress(address, "this machine's Ray node"))
    async with joined_ray(where, "fusion-attach") as ray:
        for namespace, name in (await supervised_runs(ray)).items():
            is_wanted = wanted in ("", name) and namespace not in known
            if is_wanted and (reason := await _ask_supervisor(ray, namespace)):
                return (
                    f"datacenter {name} is running elsewhere and has no relay here: {reason}; use "
                    "one of its machines, or stop it with 'fusion down --ray-address auto'"
                )
        return ""


async def _ask_supervisor(ray: RayConnection, namespace: str) -> str:
    """Return the reason for a failure, or nothing."""
    own, *_ = await ray.nodes()
    actors = {actor.name: actor for actor in await ray.find(namespace)}
    if SUPERVISOR not in actors:
        return "its supervisor has exited"
    try:
        async with asyncio.timeout(_ANSWER_S):  # noqa: TID251 - a relay is elsewhere
            failure = await actors[SUPERVISOR].insist("attach", own.id)
    except TimeoutError:
        return f"its supervisor didn't respond within {_ANSWER_S:.0f} s"
    except Exception as error:
        return error_summary(error)
    return "" if failure is None else str(failure)


def main() -> int:
    with suppress(FusionError):  # this user cannot have launched anything on that Ray
        if reason := asyncio.run(_attach(*sys.argv[1:])):
            print(reason, flush=True)
            return NO_RELAY
    return 0


if __name__ == "__main__":
    os._exit(main())  # a thread may still wait for Ray
