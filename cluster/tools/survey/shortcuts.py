"""Shortcuts that suit a datacenter, and by how much they can change the time that is lost."""

from __future__ import annotations

from cluster.tools.survey.harm import Method
from fusion.availability.services.clients import EVERY_S
from fusion.hosts.chassis import chassis_of
from fusion.spec import Datacenter

#: Number of processes of hosts from which packing them saves more than its launch costs.
MANY_PROCESSES = 16

#: Longest interval of heartbeats for packing. With another phase of a longer one, the second
#: failure of a pair could meet another phase of the recovery.
LONGEST_HEARTBEAT_S = 1.0


def quickest_method(datacenter: Datacenter) -> Method:
    """Return the method with most shortcuts that leave the harms in ``datacenter`` as they are."""
    if datacenter.second_site is not None:  # entries of clients are what is copied there
        return Method.EXACT
    packs = (
        len(chassis_of(datacenter)) >= MANY_PROCESSES
        and datacenter.heartbeat_interval_s <= LONGEST_HEARTBEAT_S
        # Hosts of one process share their firewalls.
        and not (datacenter.network is not None and any(datacenter.network.firewalls.values()))
    )
    return Method.PACKED if packs else Method.SPARED


def deviation_s(datacenter: Datacenter, method: Method) -> float:
    """Return the time by which the loss of a service may differ from that in an exact trial."""
    if method is Method.PACKED:
        return datacenter.heartbeat_interval_s + datacenter.renewal_s
    return 2 * EVERY_S if method else 0.0
