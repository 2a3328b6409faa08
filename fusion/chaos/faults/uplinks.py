"""Links of hosts and physical switches under faults: one rule for both worlds.

An uplink works while none of its faults takes its link, and has the smallest bandwidth that any of
them leaves. Of several delays for ports, the longest one counts.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from fusion.chaos.faults.kinds import FaultMechanism, PartyRole
from fusion.chaos.faults.parameters import LateActivation, LostBandwidth, UplinkFlapping
from fusion.chaos.faults.schedule import Fault
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import Wiring
from fusion.spec import Datacenter

if TYPE_CHECKING:
    from fusion.networks.switching.network import Network


class Uplink(NamedTuple):
    """NIC of a host. Faults name it ``cna-01.eth0``."""

    host: str
    nic: str

    def __str__(self) -> str:
        return f"{self.host}.{self.nic}"


def uplinks_of(datacenter: Datacenter) -> dict[str, Uplink]:
    """Return the uplinks by name; none without a distributed switch."""
    if datacenter.network is None:
        return {}
    found = (Uplink(host.name, nic.name) for host in datacenter.hosts for nic in host.nics)
    return {str(uplink): uplink for uplink in found}


def physical_switches_of(datacenter: Datacenter) -> tuple[str, ...]:
    """Return the physical switches; none without a distributed switch."""
    return () if datacenter.network is None else datacenter.network.wiring.physical


@dataclass(frozen=True, slots=True)
class LinkState:
    """Uplinks, physical switches and hosts that do not work as they should.

    ``shares`` are those of the bandwidth that uplinks have, 0 without a link. The
    ``switches_down`` don't forward, even if uplinks to them have a link. Ports of VMs that start or
    arrive on the hosts in ``delays_s`` work only after that time.
    """

    shares: Mapping[Uplink, float] = field(default_factory=dict)
    switches_down: tuple[str, ...] = ()
    delays_s: Mapping[str, float] = field(default_factory=dict)

    def apply_to(self, network: Network) -> None:
        """Take the failed uplinks and physical switches of ``network`` down."""
        for uplink in (it for it, share in self.shares.items() if not share):
            network.set_uplink(uplink.host, uplink.nic, False)
        for name in self.switches_down:
            network.set_physical_switch(name, False)


def link_state(
    faults: Iterable[tuple[Fault, float]], uplinks: Mapping[str, Uplink], wiring: Wiring
) -> LinkState:
    """Return the state under ``faults``, each with the time since it began."""
    shares: dict[Uplink, float] = {}
    switches_down: dict[str, None] = {}
    without_links: set[str] = set()
    delays_s: dict[str, float] = {}
    for fault, after_s in faults:
        if fault.kind.spec.targets_only(PartyRole.PHYSICAL_SWITCH):
            switches_down.update(dict.fromkeys(fault.targets))
            if not fault.has_links_after(after_s):
                without_links.update(fault.targets)
        elif isinstance(fault.parameters, LateActivation):
            for host in fault.targets:
                delays_s[host] = max(fault.parameters.delay_s, delays_s.get(host, 0.0))
        elif fault.kind.spec.mechanism is FaultMechanism.UPLINK:
            share = _share(fault, after_s)
            # The host of a target may have been removed since.
            for uplink in filter(None, map(uplinks.get, fault.targets)):
                shares[uplink] = min(share, shares.get(uplink, 1.0))
    for connected in (*wiring.cards, *wiring.hosts) if switches_down else ():
        # The gateway is a router, which uses a switch only once it forwards.
        unusable = switches_down if connected.host == GATEWAY else without_links
        for wired in connected.uplinks:
            if wired.to in unusable:
                shares[Uplink(connected.host, wired.nic)] = 0.0
    return LinkState(
        {uplink: share for uplink, share in shares.items() if share < 1.0},
        tuple(switches_down),
        delays_s,
    )


def affected_hosts(fault: Fault, uplinks: Mapping[str, Uplink]) -> frozenset[str]:
    """Return the hosts that ``fault`` affects; for a physical switch all that have uplinks."""
    if fault.kind.spec.targets_only(PartyRole.HOST):
        return frozenset(fault.targets)
    if fault.kind.spec.targets_only(PartyRole.PHYSICAL_SWITCH):
        return frozenset(uplink.host for uplink in uplinks.values())
    return frozenset(uplinks[target].host for target in fault.targets if target in uplinks)


def _share(fault: Fault, after_s: float) -> float:
    """Return the share of its bandwidth that ``fault`` leaves an uplink."""
    match fault.parameters:
        case LostBandwidth(percent=percent):
            return 1.0 - percent / 100.0
        case UplinkFlapping():
            return 0.0 if fault.parameters.is_down(after_s) else 1.0
    return 0.0
