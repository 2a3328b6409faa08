"""Start and end of the outage that a failover records, which heartbeats show only roughly."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from cluster.roles.vrm.availability.power_losses import LossInstants
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover, FailoverCause
from fusion.policy.availability.quorum import round_s


class Uptime(NamedTuple):
    """Period in which a VM was running."""

    from_s: float
    until_s: float


@dataclass(eq=False)
class OutageTimes:
    """Finds these instants in power control's records, quorum rounds and lease renewals.

    ``renewal_s`` is the time between two renewals of a lease.
    """

    core: Core
    power_losses: LossInstants
    renewal_s: float

    async def correct_start(self, failover: Failover, leased_until_s: float | None) -> None:
        """Start the outage when its host lost power, if that is on record.

        Heartbeats end up to an interval earlier, and a VRM restart forgets them.
        """
        host = failover.from_host
        power_lost_s = await self.power_losses.of(host, failover.incarnation)
        if power_lost_s is None:
            self._start_at_last_renewal(failover, leased_until_s)
            return
        quorum = self.core.inventory.cluster(failover.vm.spec.cluster).quorum
        # A watchdog cuts the power of a host that has been silent for a while.
        if quorum is None or not 0 <= failover.last_seen_s < power_lost_s - quorum.watchdog_s / 2:
            self.core.failovers.correct_last_seen(failover, power_lost_s)
            return
        # Such a host ran its VMs until its last quorum round, or to the end if it missed none.
        incarnation, last_round_s = host.last_armed_count
        if incarnation == failover.incarnation:
            missed_none = power_lost_s - last_round_s <= round_s(quorum, self.renewal_s)
            ran_until_s = power_lost_s if missed_none else last_round_s
            self.core.failovers.correct_last_seen(failover, ran_until_s)

    def _start_at_last_renewal(self, failover: Failover, leased_until_s: float | None) -> None:
        """Start the outage of a replicated VM at its last lease renewal, if that was later.

        Local disks give no storage heartbeats, so only the lease shows that the guest of a silent
        host went on writing.
        """
        if leased_until_s is None or not failover.vm.disk_copies:
            return
        if failover.cause is not FailoverCause.DEAD or failover.attempts:
            return  # the lease says nothing about the end of the guest that was lost
        renewed_s = leased_until_s - self.core.inventory.datacenter.lease_s
        if failover.last_seen_s < renewed_s <= failover.detected_s + self.renewal_s:
            self.core.failovers.correct_last_seen(failover, min(renewed_s, failover.detected_s))

    async def unreported_uptime(self, failover: Failover, incarnation: int) -> Uptime | None:
        """Return when the VM ran on its new host, if that ``incarnation`` lost power afterwards.

        No report shows this if the VRM was down, or if the host died within a heartbeat.
        """
        vm, host = failover.vm, failover.to_host
        was_booting = failover.started_s >= 0 and not vm.held  # a frozen guest makes no progress
        if host is None or not was_booting:
            return None
        boot_s = vm.spec.limited_boot_s * self.core.inventory.disk_use.of(vm.number).slowness
        booted_s = failover.started_s + boot_s
        power_lost_s = await self.power_losses.of(host, incarnation)
        if power_lost_s is None or power_lost_s <= booted_s:
            return None
        return Uptime(booted_s, power_lost_s)

    def running_since_s(self, failover: Failover) -> float:
        """Return the instant since which the restarted VM has been running.

        It is earlier than now if the new host could not report it, and stated it on registration.
        """
        ran_s = failover.vm.ran_s
        return ran_s if ran_s >= failover.placed_s else self.core.clock.now()
