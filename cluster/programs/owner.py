"""Part of the supervisor that takes time, faults and VMs from the process that has started it."""

from __future__ import annotations

import asyncio
import math

from cluster.programs.disks import Disks
from cluster.programs.inventory import InventoryFollower
from cluster.programs.messages import FromOwner
from cluster.programs.network.switch import Switch
from cluster.programs.server import Request
from cluster.programs.sources import WATCH_S
from cluster.programs.supervisor import Supervisor
from fusion.chaos.splits.lanes import Lane
from fusion.programs.facts import ListedVm


class Owner:
    """Follows the messages of a ``SupervisorProcess``."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        #: Monotonic instant before which all faults have been received.
        self._faults_sent_s = -math.inf

    async def follow(self, request: Request) -> None:
        while (message := await request.receive()) is not None:
            self._take(message)

    def _take(self, message: FromOwner) -> None:
        supervisor = self._supervisor
        if "time" in message:
            supervisor.clock.set(**message["time"])
        if "lanes" in message:
            lanes, due_wall_s = message["lanes"]
            supervisor.part(Switch).set_lanes([Lane(**fields) for fields in lanes], due_wall_s)
        if "impaired_hosts" in message:
            supervisor.part(Disks).set_impaired(message["impaired_hosts"])
        if "inventory" in message:
            supervisor.part(InventoryFollower).take([ListedVm(*vm) for vm in message["inventory"]])
        if "inventory_true_s" in message:
            supervisor.part(InventoryFollower).confirm(message["inventory_true_s"])
        self._faults_sent_s = message.get("faults_sent_s", self._faults_sent_s)

    async def settle(self, request: Request) -> None:
        """Return once packets, processes and disks follow the faults from before ``since_s``."""
        for _ in range(2):  # for facts that hosts have sent, and for a check of their processes
            await asyncio.sleep(WATCH_S)
        while self._faults_sent_s < request.arguments["since_s"]:  # noqa: ASYNC110 - soon true
            await asyncio.sleep(WATCH_S)
        await self._supervisor.part(Switch).apply()
        await asyncio.gather(*(guest.settle() for guest in self._supervisor.guests.values()))
