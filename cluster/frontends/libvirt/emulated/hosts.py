"""All hosts of a process, for clients of libvirt."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial

from cluster.frontends.identities import Urns
from cluster.frontends.libvirt.emulated.figures import Figures
from cluster.frontends.libvirt.emulated.host import EmulatedHost
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.emulated.stopped_vms import StoppedVms
from cluster.frontends.libvirt.emulated.storage import Storage
from cluster.frontends.libvirt.machines import Machine, Refused, Unreachable
from cluster.frontends.libvirt.protocol.errors import LibvirtError
from cluster.roles.agent.agent import Agent
from cluster.rpc.v1.vrm_pb2 import ListVmsQuery
from cluster.runtime.hooks import Event
from fusion.fleet.view import FleetView
from fusion.spec import HostSpec
from fusion.vms.states import vm_id, vm_number

#: Time between two questions for VMs that are off, in emulated seconds, and at least in wall time.
_ASKS_EVERY_S, _LEAST_S = 1.0, 0.2


class EmulatedHosts:
    """Follows the agent, whose thread may be another one, and asks the VRM for VMs that are off."""

    def __init__(
        self,
        agent: Agent,
        specs: Sequence[HostSpec],
        datacenter: str,
        manager: Manager,
        *,
        loop: asyncio.AbstractEventLoop,
        host_at: Callable[[str], str] = str,
    ) -> None:
        """All calls but those of the agent come from ``loop``.

        ``host_at`` returns the name of the host that a client names by a URI.
        """
        #: Called with a host that has booted, or that has lost its power.
        self.power_changed = Event[[EmulatedHost, bool]]()
        self._agent = agent
        self._manager = manager
        self._pause_s = max(_ASKS_EVERY_S, _LEAST_S * manager.speed)
        figures, storage = Figures(agent, specs, manager.speed), Storage(manager, Urns(datacenter))
        self.hosts = [
            EmulatedHost(
                agent,
                row,
                spec,
                datacenter,
                manager=self._manager,
                storage=storage,
                figures=figures,
                host_at=host_at,
                ask=partial(self._ask_for, spec.name),
            )
            for row, spec in enumerate(specs)
        ]
        self._stopped = StoppedVms(manager, [spec.name for spec in specs], Urns(datacenter))
        self._powered: Mapping[str, int] = {}
        self._seen: object = None
        self._seen_s = 0.0
        self._loop = loop

    def begin(self) -> None:
        self._agent.follow(self._follow)
        self._agent.follow_boots(lambda _: self._follow(self._agent.view))
        self._see(self._agent.view)

    def _follow(self, view: FleetView) -> None:
        if self._loop is self._manager.loop:
            self._see(view)
        else:
            self._loop.call_soon_threadsafe(self._see, view)

    def _see(self, view: FleetView) -> None:
        powered = self._agent.powered
        if view.now_s < self._seen_s:
            return  # it waited for this thread, which has read a later one
        if view.vms.state is self._seen and powered is self._powered:
            return  # only time has passed
        self._seen_s = view.now_s
        before, self._powered, self._seen = self._powered, powered, view.vms.state
        for host in self.hosts:
            was, now = before.get(host.name), powered.get(host.name)
            if was and was != now:
                host.lose_power()
                self.power_changed(host, False)
            if now:
                host.see(view)
            if now and was != now:
                self.power_changed(host, True)

    async def keep_asking(self) -> None:
        """Ask for VMs that are off until cancelled. Without an answer, the last one holds."""
        while True:
            with suppress(Refused, Unreachable, LibvirtError):
                off = await self._ask()
                for host in self._powered_hosts():
                    host.drop_absent(off.get(host.name, {}))
                await self._complete_definitions()
                for host in self._powered_hosts():
                    await host.delete_transient()
            await self._manager.clock.sleep(self._pause_s)

    async def _complete_definitions(self) -> None:
        """Ask for the XML of VMs that clients defined and that run."""
        hosts = {number: host for host in self.hosts for number in host.undefined}
        if hosts:
            query = ListVmsQuery(vms=map(vm_id, hosts), without_use=True, definitions=True)
            answer = await self._manager.ask(lambda vrm: vrm.vms.ListVms, query)
            for vm in answer.vms:
                hosts[vm_number(vm.id)].define(vm_number(vm.id), vm.definition)

    async def _ask(self) -> Mapping[str, Mapping[int, Machine]]:
        off = await self._stopped.by_host()
        for host in self._powered_hosts():
            host.know(off.get(host.name, {}))
        return off

    async def _ask_for(self, host: str) -> Collection[int]:
        return (await self._ask()).get(host, {})

    def _powered_hosts(self) -> list[EmulatedHost]:
        return [host for host in self.hosts if host.name in self._powered]
