"""All links that the faults in force cut or impair, named by them or not."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence, Set
from functools import cached_property

from fusion.chaos.faults.kinds import FaultKind, FaultMechanism, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.shared_planes import plane_cuts
from fusion.chaos.faults.uplinks import LinkState, link_state, uplinks_of
from fusion.chaos.splits.ends import (
    besides_hosts,
    pairs_of,
    with_added_hosts,
    with_served_pairs,
    without_split_pools,
)
from fusion.chaos.splits.lanes import MANAGEMENT, SERVICE, STORAGE, Lanes
from fusion.chaos.splits.pools import SplitPool
from fusion.hosts.chassis import sharing_of
from fusion.spec import Datacenter


class Reachability:
    """The links of ``datacenter`` at ``now_s``, under ``faults`` of any kinds.

    Each fault began at its ``at_s``. ``active_nodes`` are those of pairs, by default as launched.
    ``absent_hosts`` are off, hang, or have left their pools for maintenance: they are on no side.
    A world leaves out the faults that only take management down, since they cut no link.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        faults: Iterable[Fault],
        now_s: float = 0.0,
        *,
        active_nodes: Mapping[str, str] = {},
        absent_hosts: Set[str] = frozenset(),
    ) -> None:
        self._datacenter = datacenter
        self._faults = list(faults)
        self._now_s = now_s
        self._active_nodes = {
            pair: active_nodes.get(pair) or nodes[0] for pair, nodes in pairs_of(datacenter).items()
        }
        self._absent_hosts = absent_hosts

    @staticmethod
    def predicted(
        datacenter: Datacenter, faults: Iterable[Fault], active_nodes: Mapping[str, str] = {}
    ) -> Reachability:
        """Return the links of ``datacenter`` as launched, while all ``faults`` act at once."""
        at_once = [fault.at_its_worst for fault in faults]
        absent = {host.name for host in datacenter.hosts if host.maintenance or not host.start}
        for fault in at_once:
            if fault.kind.spec.stops_target:
                absent.update(fault.targets)
        return Reachability(datacenter, at_once, active_nodes=active_nodes, absent_hosts=absent)

    @cached_property
    def link_faults(self) -> list[Fault]:
        """The faults of links that a world applies now; flapping ones only while they are down."""
        of_pools = (fault for pool in self.pools.values() for fault in pool.implied_faults())
        return [*self._between_machines, *of_pools]

    def lanes(self, plane: str) -> Lanes:
        within_site = self.link_faults if plane == STORAGE else self._between_machines
        of_line = [fault for fault in self._faults if fault.kind.spec.cuts_site_line]
        return self._lanes([*within_site, *of_line], plane)

    def lanes_with_users(self) -> Lanes:
        """Return the service plane with the gateway of the users, even if there are no clients."""
        cuts = self._cuts_towards((PartyRole.GATEWAY.value,))
        return self._lanes([*self._between_machines, *cuts], SERVICE)

    @cached_property
    def pools(self) -> dict[str, SplitPool]:
        """The pools by name; none while the planes that they use are free of faults."""
        datacenter = self._datacenter
        lanes = self._lanes(self._between_machines, STORAGE)
        management = self._lanes(self._between_machines, MANAGEMENT)
        names: Iterable[str] = ()
        if lanes:
            names = datacenter.shared_pools
        elif management:
            names = datacenter.pools_with_witness
        return {
            name: SplitPool(name, datacenter, lanes, management, self._absent_hosts)
            for name in names
        }

    def _lanes(self, faults: Sequence[Fault], plane: str) -> Lanes:
        return Lanes(faults, self._now_s, sharing_of(self._datacenter), plane)

    @cached_property
    def _between_machines(self) -> list[Fault]:
        datacenter = self._datacenter
        of_links = [
            with_served_pairs(with_added_hosts(fault, datacenter), self._active_nodes)
            for fault in self._faults
            if fault.kind.spec.of_links and fault.acts_at(self._now_s)
        ]
        of_links = [without_split_pools(fault, datacenter) for fault in of_links]
        return [*of_links, *self.cuts_of_nics()]

    def cuts_of_nics(self) -> list[Fault]:
        """Return the cuts of the planes whose NICs or physical switches have failed."""
        on_own_hosts = self._datacenter.pools_with_witness  # each host has all data of these
        others = (party for party in besides_hosts(self._datacenter) if party not in on_own_hosts)
        return self._cuts_towards(tuple(others))

    def _cuts_towards(self, others: tuple[str, ...]) -> list[Fault]:
        cuts = plane_cuts(self._datacenter, others, self.uplinks)
        return [Fault(FaultKind.PARTITION, 0.0, 0.0, hosts, cut) for hosts, cut in cuts]

    @cached_property
    def uplinks(self) -> LinkState:
        """The state of the NICs and the physical switches."""
        network = self._datacenter.network
        with_ages = [
            (fault, self._now_s - fault.at_s)
            for fault in self._faults
            if fault.kind.spec.mechanism is FaultMechanism.UPLINK
        ]
        if network is None or not with_ages:
            return LinkState()
        return link_state(with_ages, uplinks_of(self._datacenter), network.wiring)
