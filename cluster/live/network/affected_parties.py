"""The parties that confirm a fault of links, and that its command waits for."""

from __future__ import annotations

from cluster.runtime.parties import GATEWAY, VRM
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.ends import ends_of, with_added_hosts
from fusion.chaos.splits.lanes import SERVICE, STORAGE
from fusion.settings.services import has_majority
from fusion.spec import Datacenter


def affected_parties(fault: Fault, datacenter: Datacenter) -> set[str]:
    """Return both ends, and the parties that ``fault`` can affect through pools or majorities."""
    assert isinstance(fault.parameters, LinkFault)
    planes = fault.parameters.planes
    parties = ends_of(with_added_hosts(fault, datacenter))
    hosts = {host.name for host in datacenter.hosts}
    if parties.isdisjoint(hosts):
        return parties
    if STORAGE in planes and datacenter.shared_pools:
        parties |= {VRM, *hosts}
    if SERVICE in planes and has_majority(datacenter.services):
        parties.add(GATEWAY)
    return parties
