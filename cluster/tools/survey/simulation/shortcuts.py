"""Shortcuts that suit a datacenter, and by how much they can change the time that is lost."""

from __future__ import annotations

from cluster.runtime.policies.loading import references
from cluster.tools.survey.analysis.failures import has_disk_losses
from cluster.tools.survey.analysis.harm import TrialMethod, TrialResult
from fusion.availability.services.clients import EVERY_S
from fusion.health.accounts.causes import WaitCause
from fusion.hosts.chassis import chassis_of
from fusion.spec import Datacenter

#: Number of processes of hosts from which packing them saves more than its launch costs.
MANY_PROCESSES = 16

#: Longest interval of heartbeats for packing. With another phase of a longer one, the second
#: failure of a pair could meet another phase of the recovery.
LONGEST_HEARTBEAT_S = 1.0

#: Time between the fence and the start of a VM from which it has waited for other restarts.
_QUEUED_S = 1.0

_FOR_HOSTS = (
    WaitCause.NO_ROOM,
    WaitCause.NO_HOST,
    WaitCause.NO_QUORUM,
    WaitCause.HOST_DOWN,
    WaitCause.HOST_BOOT,
)


def quickest_method(datacenter: Datacenter) -> TrialMethod:
    """Return the method with most shortcuts that leave the harms in ``datacenter`` as they are."""
    if datacenter.second_site is not None:  # entries of clients are what is copied there
        return TrialMethod.EXACT
    packs = (
        len(chassis_of(datacenter)) >= MANY_PROCESSES
        and datacenter.heartbeat_interval_s <= LONGEST_HEARTBEAT_S
        # Phases of renewals decide how stalls overlap, and which copies become stale.
        and all(array.local or not array.on_hosts for array in datacenter.arrays)
        and not has_disk_losses(datacenter)
        # Only packaged policies can be made to repeat the choices of another run.
        and not any(map(references, datacenter.clusters))
        # Hosts of one process share their firewalls.
        and not (datacenter.network is not None and any(datacenter.network.firewalls.values()))
    )
    return TrialMethod.PACKED if packs else TrialMethod.ELIDED


def deviation_s(datacenter: Datacenter, method: TrialMethod) -> float:
    """Return the time by which the loss of a service may differ from that in an exact trial."""
    if method is TrialMethod.PACKED:
        return datacenter.heartbeat_interval_s + datacenter.renewal_s
    return 2 * EVERY_S if method else 0.0


def pinned_vms(datacenter: Datacenter) -> set[str]:
    """Return the VMs that can run on one host only, and so compete for no other."""
    return {each.spec.name for each in datacenter.vms if each.spec.only_host}


def depends_on_order(result: TrialResult, pinned: set[str]) -> bool:
    """Return whether VMs competed for hosts in a trial, so that packed hosts cannot stand for it.

    Those of a packed rack are found dead at one instant, and the others one after another. That
    decides which VM gets the last room or the first turn, and where VMs and standbys move.
    """
    phases = (dict(each.phases) for each in result.recoveries if each.vm not in pinned)
    return (
        result.rearranged
        or not pinned.issuperset(result.vms_waiting_for(*_FOR_HOSTS))
        or any(each.get("queue", 0.0) + each.get("place", 0.0) >= _QUEUED_S for each in phases)
    )
