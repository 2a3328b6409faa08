"""Locations of the VMs with which VMs of this process exchange traffic."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from cluster.roles.vm_locations import VmLocation, VmLocations
from cluster.rpc import networks
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import PeersStub
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event, Question
from cluster.runtime.network import Network, Stubs
from cluster.runtime.parties import VRM
from fusion.errors import NotFound


class Peers:
    """VMs by name: those here, and others as the VRM or their hosts last reported them.

    ``changed`` is called after any location has changed.
    """

    def __init__(
        self, process_of: Mapping[str, str], network: Network, clock: Clock, interval_s: float
    ) -> None:
        self._process_of = process_of
        self._network = network
        self._stubs = Stubs(network, PeersStub)
        self._others = VmLocations(
            ask=self._ask_vrm, clock=clock, interval_s=interval_s, changed=self._note_change
        )
        self.changed = Event[[]]()
        #: Called with every VM whose location has changed.
        self.moved = Event[[str]]()
        #: Returns the location of a VM that is on these hosts.
        self.own = Question[[str], VmLocation | None](lambda vm: None)
        #: Calls the VRM whenever locations are requested, until cancelled.
        self.keep_locating = self._others.keep_locating

    def find(self, vm: str) -> VmLocation | None:
        """Return the last location of a VM. If it has none, it is requested from the VRM."""
        own, found = self.own(vm), self._others.last_location(vm)
        if own is not None and (found is None or found.epoch <= own.epoch):
            return own  # otherwise it has left, and this host does not know it yet
        if found is None:
            self.request(vm)
        return found

    def host_of(self, vm: str) -> str:
        """Return the host of a VM; empty if it is not known, or on none."""
        found = self.find(vm)
        return found.host if found else ""

    def process_of(self, host: str) -> str:
        """Return the process that runs ``host``, by a name that it can be called by."""
        return self._process_of.get(host, host)  # one that was added since has its own

    def has_worked(self, vm: str) -> bool:
        """Return whether the guest of a VM is known to have booted, so that it should answer."""
        return self._others.has_worked(vm)

    def request(self, vm: str) -> None:
        """Request the location of a VM again, after it did not answer."""
        self._others.request_location(vm)

    def note(self, peers: Iterable[pb.Peer]) -> None:
        """Note the locations that a host has announced, or that came with a VM.

        Raises ``NotFound`` if there is no such host.
        """
        for peer in peers:
            if peer.host not in self._process_of:
                self._check_added(peer.host)
            self._others.note_announcement(location_from_message(peer), peer.name)

    def _check_added(self, host: str) -> None:
        """Raise ``NotFound`` unless ``host`` was added after the start of this process."""
        try:
            self._network.channel(host)
        except NotFound:
            raise NotFound(f"host {host!r} not found") from None

    def message(self, vm: str) -> pb.Peer | None:
        """Return the location of a VM for other hosts, if it is known.

        Its ports are up in it. Their own host decides on that, and does not announce it when a late
        port begins to work.
        """
        found = self.find(vm)
        if found is None:
            return None
        ports = tuple(replace(port, up=True) for port in found.ports)
        return location_to_message(vm, replace(found, ports=ports))

    async def _ask_vrm(self, vms: Sequence[str], time_limit_s: float) -> Sequence[VmLocation]:
        request = pb.FindPeersRequest(names=vms)
        reply = await self._stubs[VRM].FindPeers(request, timeout=time_limit_s)
        return list(map(location_from_message, reply.peers))

    def _note_change(self, vm: str, before: VmLocation | None) -> None:
        self.changed()
        self.moved(vm)


def location_to_message(vm: str, location: VmLocation) -> pb.Peer:
    number = location.vm_number
    return pb.Peer(
        name=vm,
        vm_number=number,
        host=location.host,
        epoch=location.epoch,
        ports=[networks.port_to_message(port, number) for port in location.ports],
    )


def location_from_message(peer: pb.Peer) -> VmLocation:
    ports = tuple(networks.port_from_message(port, peer.name, peer.host) for port in peer.ports)
    return VmLocation(peer.vm_number, peer.host, peer.epoch, ports, works=peer.works)
