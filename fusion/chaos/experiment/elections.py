"""Time by which an outage is longer if the lost host was the HA master.

On vSphere and Proxmox VE, the other hosts elect a new master before anything restarts. The model
has none, and any host can be it. So verdicts count the election, and measured values don't.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from fusion.chaos.experiment.evidence import ObservedFailover
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import OutageAccount
from fusion.settings.platforms import election_s

#: Causes of failovers in which a host has left its cluster, if only for a reboot.
_OF_LOST_HOSTS = ("dead", "isolated", "halted")

#: Waits for HA's decision to restart a VM.
_BEFORE_RESTART = (WaitCause.DETECTION, WaitCause.FENCING, WaitCause.ISOLATION_DELAY)

#: Waits that begin later if that decision does. An election overlaps any other wait.
_AFTER_RESTART = (WaitCause.QUEUE, WaitCause.GUEST_BOOT, WaitCause.BOOT_NEEDS, WaitCause.TAKEOVER)


class Election(NamedTuple):
    """Downtime that an account gains if ``host`` was the master."""

    host: str = ""
    lost_s: float = 0.0


def election_in(
    account: OutageAccount, failovers: Iterable[ObservedFailover], platform: str
) -> Election:
    """Return the elections of all outages of ``account`` that waited for an HA restart."""
    lasts_s, found = election_s(platform), Election()
    if not lasts_s:
        return found
    lost = {(it.vm, it.from_host) for it in failovers if it.cause in _OF_LOST_HOSTS}
    for outage in account.outages():
        waits = [it for it in outage.phases if it.cause in _BEFORE_RESTART]
        if waits := [it for it in waits if (it.vm, it.wait.subject) in lost]:
            last = waits[-1]
            later = (it for it in outage.phases if it.from_s >= last.to_s)
            overlap_s = sum(it.to_s - it.from_s for it in later if it.cause not in _AFTER_RESTART)
            users_share = last.lost_s / (last.to_s - last.from_s)
            if (more_s := (lasts_s - overlap_s) * users_share) > 0.0:
                found = Election(found.host or last.wait.subject, found.lost_s + more_s)
    return found
