"""Clients of VMs that are copied to another datacenter follow them there."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

import grpc

from cluster.roles.gateway.client_groups import ClientGroups
from cluster.roles.gateway.clients import LedgerClient, port_of
from cluster.roles.gateway.guest_client import GuestClient, GuestUnavailable
from cluster.roles.gateway.log import ClientLog, FollowedGroup
from cluster.rpc.v1 import recoveries_pb2 as pb
from cluster.rpc.v1 import service_pb2
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesStub
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from cluster.runtime.log import Logger
from cluster.runtime.network import Network, Plane, Registration, Server
from cluster.runtime.parties import VRM, at_site
from fusion.policy import sites as rules
from fusion.vms.guest.client_log import Restore

log = Logger(__name__)

#: Heartbeats for which a VM that was taken over may take to answer: it reads its ledger first.
PROBE = 10


class NetworkOfSite:
    """Network of a party at one site, whose channels lead to the parties of the other one."""

    def __init__(self, network: Network, find_site: Callable[[], str]) -> None:
        self._network = network
        self._find_site = find_site
        self._site = ""

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        self._site = self._find_site() or self._site
        return self._network.channel(at_site(peer, self._site), plane)

    async def serve(
        self, name: str, register: Registration, plane: Plane = Plane.MANAGEMENT
    ) -> Server:
        raise NotImplementedError("a party serves at its own site")


@dataclass(frozen=True, slots=True)
class SiteClients:
    """Clients that call the VMs of one site, by its own network.

    VMs are ``unanswered`` from their arrival there until their first answer, with whether a request
    is under way.
    """

    network: Network
    guests: GuestClient
    groups: ClientGroups
    unanswered: dict[str, bool] = field(default_factory=dict)


class FollowedSites:
    """Moves clients to the site that serves their VM, as soon as its VRM states a higher number
    than all before. The numbers are stored, so that no client returns after a restart.
    """

    def __init__(
        self,
        here: SiteClients,
        there: SiteClients,
        *,
        log: ClientLog,
        clock: Clock,
        tasks: asyncio.TaskGroup,
    ) -> None:
        self._sites = here, there
        self.guests = here.guests, there.guests
        #: Called with each VM that has changed its site.
        self.moved = Event[[str]]()
        self._log, self._clock, self._tasks = log, clock, tasks
        self._interval_s = here.guests.interval_s
        self._clients = defaultdict[str, list[LedgerClient]](list)  # by VM
        self._groups = log.followed_groups()
        self._restores = log.restores()
        self._elsewhere = {
            vm for group in self._groups.values() if group.elsewhere for vm in group.vms
        }

    def guests_of(self, vm: str) -> GuestClient:
        """Return the way to ``vm`` at the site that serves it."""
        return self._site_of(vm).guests

    def is_elsewhere(self, vm: str) -> bool:
        """Return whether the second site serves ``vm``."""
        return vm in self._elsewhere

    def restores_of(self, vm: str) -> Sequence[Restore]:
        """Return the returns of ``vm`` to snapshots at both sites, also at one that is lost."""
        return self._restores.get(vm, ())

    def add(self, clients: Sequence[LedgerClient]) -> None:
        """Have ``clients`` call their VMs, wherever these are served."""
        for client in clients:
            site = self._site_of(client.spec.vm)
            self._clients[client.spec.vm].append(client)
            client.guests = site.guests
            site.groups.add([client])

    def remove(self, client: LedgerClient) -> None:
        """Remove a client that has ended."""
        self._clients[client.spec.vm].remove(client)
        self._site_of(client.spec.vm).groups.remove(client)

    async def keep_following(self, find_site: Callable[[], str]) -> None:
        """Ask both VRMs at every heartbeat interval, once there is another site."""
        while not find_site():
            await self._clock.sleep(self._interval_s)
        self._tasks.create_task(self._sites[1].guests.locations.keep_locating())
        await asyncio.gather(*map(self._keep_asking, self._sites))

    def _site_of(self, vm: str) -> SiteClients:
        return self._sites[self.is_elsewhere(vm)]

    async def _keep_asking(self, site: SiteClients) -> None:
        while True:
            began_s = self._clock.now()
            with suppress(grpc.aio.AioRpcError):  # clients stay where they are
                await self._ask(site)
            for vm in [vm for vm, asked in site.unanswered.items() if not asked]:
                site.unanswered[vm] = True
                self._tasks.create_task(self._probe(site, vm))
            await self._clock.sleep(began_s + self._interval_s - self._clock.now())

    async def _ask(self, site: SiteClients) -> None:
        request = pb.FollowGroupsRequest(
            followed={name: group.number for name, group in self._groups.items()},
            unanswered=site.unanswered,
            elsewhere=site.guests.elsewhere,
        )
        stub = RecoveriesStub(site.network.channel(VRM))
        asked_s = self._clock.now()
        reply = await stub.FollowGroups(request, timeout=self._interval_s)
        for each in reply.restores:
            number = site.guests.logged_number(each.vm_number)
            self._keep(each.vm, Restore(asked_s - each.age_s, each.epoch, number))
        for served in reply.groups:
            known = self._groups.get(served.name)
            group = FollowedGroup(served.number, site is self._sites[1], tuple(served.vms))
            if known is None or (
                group.number != known.number and rules.accepts_answer(known.number, group.number)
            ):
                self._follow(served.name, group, starts=group.number > 1)
            elif group != known and group.elsewhere == known.elsewhere:
                # It has other VMs, or was protected anew where they are.
                self._follow(served.name, group, starts=False)

    def _keep(self, vm: str, new: Restore) -> None:
        known = self._restores.setdefault(vm, [])
        if not any((each.vm_number, each.epoch) == (new.vm_number, new.epoch) for each in known):
            known.append(new)
            self._log.add_restore(vm, new)

    def _follow(self, name: str, group: FollowedGroup, *, starts: bool) -> None:
        self._groups[name] = group
        self._log.follow_group(name, group)
        site, other = self._sites[group.elsewhere], self._sites[not group.elsewhere]
        moved: list[LedgerClient] = []
        for vm in group.vms:
            other.unanswered.pop(vm, None)
            if starts and self._clients.get(vm):
                site.unanswered.setdefault(vm, False)
            if self._site_of(vm) is other:
                self._elsewhere ^= {vm}
                self.moved(vm)
                moved += self._clients.get(vm, ())
        for client in moved:
            other.groups.remove(client)
            client.guests = site.guests
        if moved:
            site.groups.add(moved)
            log.info("clients follow their VMs to another site", group=name, clients=len(moved))

    async def _probe(self, site: SiteClients, vm: str) -> None:
        """Find out whether a VM answers on the port of its first client, which may send seldom."""
        for client in self._clients.get(vm, ())[:1]:
            spec = client.spec
            request = service_pb2.ReadLedgerRequest(
                vm=vm, client=spec.name, port=port_of(spec), volume=spec.volume
            )
            try:
                await site.guests.read_ledger(request, PROBE * self._interval_s)
            except GuestUnavailable:
                if vm in site.unanswered:
                    site.unanswered[vm] = False
                return
        site.unanswered.pop(vm, None)
