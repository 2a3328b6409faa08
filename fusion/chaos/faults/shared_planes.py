"""Planes that share the NICs of hosts, and fail with them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import PLANES, LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.uplinks import LinkState, Uplink, link_state, uplinks_of
from fusion.chaos.splits.lanes import SERVICE
from fusion.networks.gateway import GATEWAY, top_switches
from fusion.networks.switching.config import Wiring
from fusion.networks.switching.fabric import Fabric
from fusion.spec import Datacenter, HostSpec


class PlaneCut(NamedTuple):
    """Links that are cut because the NICs of ``hosts`` have no way to their peers."""

    hosts: tuple[str, ...]
    cut: LinkCut


#: Parts of the physical network that a host reaches, each by one of its switches.
_Reached = tuple[str, ...]


def plane_cuts(
    datacenter: Datacenter, others: tuple[str, ...], state: LinkState
) -> tuple[PlaneCut, ...]:
    """Return the links that are cut while the physical network is in ``state``.

    ``others`` are the parties that are no hosts. They are connected to all top switches, and so
    are hosts whose NICs do not carry the plane.
    """
    if datacenter.network is None or not (state.shares or state.switches_down):
        return ()
    network = _PhysicalNetwork(datacenter.network.wiring, state)
    return tuple(
        cut for plane in PLANES for cut in _cuts_of(plane, datacenter.hosts, others, network)
    )


def bonds_of(datacenter: Datacenter, plane: str) -> list[list[Uplink]]:
    """Return the groups of NICs of one host that replace each other on ``plane``."""
    if datacenter.network is None:
        return []
    if plane == SERVICE:
        hosts = (it for it in datacenter.network.wiring.hosts if it.host != GATEWAY)
        bonds = [[Uplink(host.host, wired.nic) for wired in host.uplinks] for host in hosts]
    else:
        bonds = [_nics_of(host, plane) for host in datacenter.hosts]
    return [nics for nics in bonds if nics]


def hosts_cut_off(datacenter: Datacenter, plane: str, failed: Collection[str]) -> set[str]:
    """Return the hosts that reach no top switch on ``plane`` without the ``failed`` parts.

    These are the names of physical switches and uplinks.
    """
    if datacenter.network is None:
        return set()
    wiring, uplinks = datacenter.network.wiring, uplinks_of(datacenter)
    faults = (
        (Fault(kind, 0.0, 0.0, tuple(name for name in names if name in failed)), 0.0)
        for kind, names in (
            (FaultKind.SWITCH_DOWN, wiring.physical),
            (FaultKind.UPLINK_DOWN, uplinks),
        )
    )
    network = _PhysicalNetwork(wiring, link_state(faults, uplinks, wiring))
    top = set(network.top)
    bonds = bonds_of(datacenter, plane)
    return {nics[0].host for nics in bonds if top.isdisjoint(network.reached_by(nics))}


def _nics_of(host: HostSpec, plane: str) -> list[Uplink]:
    return [Uplink(host.name, nic.name) for nic in host.nics if plane in nic.planes]


class _PhysicalNetwork:
    """Parts into which the physical switches that work are connected."""

    def __init__(self, wiring: Wiring, state: LinkState) -> None:
        self._physical, self._state = wiring.physical, state
        self._fabric = Fabric()
        self._fabric.rewire(wiring.physical, wiring.cables)
        for name in state.switches_down:
            self._fabric.set_switch(name, False)
        self._to = {
            Uplink(host.host, wired.nic): wired.to
            for host in (*wiring.cards, *wiring.hosts)
            for wired in host.uplinks
        }
        #: Parts that the parties reach which the file cannot place.
        self.top = tuple(part for switch in top_switches(wiring) for part in self._part(switch))

    def reached(self, host: HostSpec, plane: str) -> _Reached | None:
        """Return the parts that ``host`` reaches; ``None`` if its NICs do not carry the plane."""
        nics = _nics_of(host, plane)
        return self.reached_by(nics) if nics else None

    def reached_by(self, nics: Sequence[Uplink]) -> _Reached:
        """Return the parts that any of ``nics`` reaches."""
        working = [nic for nic in nics if self._state.shares.get(nic, 1.0) > 0]
        if working and self._to.get(working[0]) in self._state.switches_down:
            return ()  # a bond uses its first NIC with a link, and can't tell that frames are lost
        parts = (part for nic in working for part in self._part(self._to.get(nic)))
        return tuple(sorted(set(parts)))

    def _part(self, switch: str | None) -> _Reached:
        """Return the part that has ``switch``. A NIC without one counts as at the top."""
        if switch is None:
            return self.top
        if not self._fabric.works(switch):
            return ()
        works, connected = self._fabric.works, self._fabric.connected
        return (next(one for one in self._physical if works(one) and connected(one, switch)),)


def _cuts_of(
    plane: str, hosts: tuple[HostSpec, ...], others: tuple[str, ...], network: _PhysicalNetwork
) -> Iterator[PlaneCut]:
    groups: dict[_Reached, list[str]] = {}
    outside = list(others)
    for host in hosts:
        reached = network.reached(host, plane)
        (outside if reached is None else groups.setdefault(reached, [])).append(host.name)
    before = [(network.top, outside)]
    for reached, group in groups.items():
        peers = [name for there, names in before if not set(reached) & set(there) for name in names]
        if not reached and len(group) > 1:
            peers += group  # they do not reach each other either
        if peers:
            yield PlaneCut(tuple(group), LinkCut(peers=tuple(peers), planes=(plane,)))
        before.append((reached, group))
