"""Monitor of a run: it detects the instants from which on nothing would happen any more."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.tools.chaos.runner import Detail
from cluster.tools.survey.analysis.failures import NETWORK, Failure
from cluster.tools.survey.analysis.harm import Case
from cluster.tools.survey.simulation.steady_periods import AWAKE_S
from fusion.chaos.experiment.evidence import Measurement
from fusion.chaos.experiment.recovery import CALM_LOOKS, all_answered
from fusion.chaos.faults.kinds import FailureMode, PartyRole
from fusion.policy.availability.failover_times import isolation_delay_s, reset_s, storage_delay_s
from fusion.spec import Datacenter
from fusion.vms.guest_faults.faults import HANG_DETECTED_S

#: Time between two measurements of a trial.
LOOK_S = 1.0

#: One in so many measurements is always complete, since parties forget old records.
_FULL_EVERY = 30


class RunMonitor:
    """Follows the measurements of a run of ``case``.

    The effects of a failure have begun when the leases of its time have ended, and a guest that
    hangs has been detected. Unless it ``recovers`` then, by restarts or in the stall of a pool, VMs
    without an answer wait for the repair, which can come at once. Only a rebuild could still help
    them, or balancing and power management: if VMs are ``crowded``, or their host lacks an uplink.
    After the repair, the run ends once the datacenter ``awaits_operator`` and nothing else.
    """

    def __init__(
        self,
        case: Case,
        datacenter: Datacenter,
        recovers: Callable[[], bool],
        crowded: Callable[[], bool],
        awaits_operator: Callable[[], bool],
    ) -> None:
        #: Whether the run has ended early, with outages that would have gone on.
        self.outages_last = False
        self._awaits_operator = awaits_operator
        groups = (group for service in datacenter.services for group in service.groups)
        self._takeover_s = max((group.takeover_s for group in groups), default=0.0)
        specs = [failure.kind.spec for _, failure in case.failures]
        detection_s = max((spec.guest_detection_s for spec in specs), default=0.0)
        effects_s = datacenter.lease_s + datacenter.renewal_s + detection_s
        #: Instant by which all effects have begun. Only later answers can end the run early.
        self._effects_begun_s = case.last_s + effects_s
        #: Instant by which resets and takeovers are over too. No repair comes earlier.
        self._steady_s = self._effects_begun_s
        for _, failure in case.failures:
            if not failure.deadly and failure.part.role in ("host", "uplink", "switch", NETWORK):
                self._await_delays(failure, datacenter, case.last_s)
        self._steady_s += self._takeover_s  # a service may return without its VM
        if all(_is_plain_hang(failure, datacenter) for _, failure in case.failures):
            self._effects_begun_s = case.last_s + HANG_DETECTED_S
        #: Whether DRS or power management may move VMs.
        self._is_planned = any(cluster.planned for cluster in datacenter.clusters)
        self._cuts_ports = any(it.part.role in ("uplink", "switch") for _, it in case.failures)
        self._case = case
        self._recovers, self._crowded = recovers, crowded
        self._repair_s = case.repair_s  # until it is known to be earlier
        self._expects_change = True
        #: Number of measurements in a row in which nothing could improve without the repair.
        self._steady_looks = 0
        #: Number of measurements that it takes to show the end of all recoveries so far.
        self._needed_looks = 0

    def _await_delays(self, failure: Failure, datacenter: Datacenter, at_s: float) -> None:
        """Wait for the responses to a fault of links or a hang, and for hosts that are reset."""
        delays_s = [0.0]
        if failure.cuts_storage or failure.part.role in ("uplink", "switch"):
            delays_s.append(storage_delay_s(datacenter))
        if not failure.cuts_storage:
            delays_s.append(isolation_delay_s(datacenter))
            self._steady_s = at_s + reset_s(datacenter)
        self._effects_begun_s += max(delays_s)
        self._steady_s = max(self._steady_s, self._effects_begun_s)

    def repaired(self, looks: Sequence[Measurement]) -> bool:
        """Return whether all that can return without the repair has done so."""
        now_s = looks[-1].at_s + LOOK_S if looks else 0.0
        is_steady = self._steady_s + LOOK_S <= now_s < self._repair_s and not self._may_improve()
        self._steady_looks = self._steady_looks + 1 if is_steady else 0
        is_due = self._steady_looks > 2 * CALM_LOOKS  # if this is not the end already
        if is_due:
            self._repair_s = now_s
        changes_s = (*(at_s for at_s, _ in self._case.failures), self._repair_s)
        is_near = any(-LOOK_S <= at_s - now_s <= AWAKE_S + LOOK_S for at_s in changes_s)
        self._expects_change = is_near or self._steady_looks > CALM_LOOKS
        return is_due

    def _may_improve(self) -> bool:
        return self._recovers() or (self._is_planned and (self._cuts_ports or self._crowded()))

    def expects_change(self) -> bool:
        """Return whether a failure may begin or be repaired within ``AWAKE_S``."""
        return self._expects_change

    def choose_detail(self, looks: Sequence[Measurement]) -> Detail:
        """Return how much the next measurement has to show for the same course of the run."""
        now_s = looks[-1].at_s + LOOK_S if looks else 0.0
        ends_s = self._repair_s + self._case.restart_s
        if self._expects_change or now_s + LOOK_S >= ends_s or len(looks) % _FULL_EVERY == 0:
            return Detail.ALL
        # The first one that counts must cover only the requests of its own interval.
        return Detail.REQUESTS if now_s + 2 * LOOK_S >= self._effects_begun_s else Detail.NONE

    def finished(self, looks: Sequence[Measurement]) -> bool:
        """Return whether everybody is served for good, or the period of the result is over."""
        if looks and looks[-1].at_s > self._repair_s + self._case.restart_s + LOOK_S / 2:
            # Without a fault to repair early, the result is for the whole time of the case.
            self.outages_last = not any(it.kind.spec.has_duration for _, it in self._case.failures)
            return True
        if self._recovers():
            self._needed_looks = len(looks) + 2  # the next one still shows it under way
        if len(looks) < self._needed_looks:
            return False
        if looks and looks[-1].at_s > self._repair_s + self._takeover_s + CALM_LOOKS * LOOK_S:
            self.outages_last = self._awaits_operator()
        return self.outages_last or all_answered(looks, self._effects_begun_s)


def _is_plain_hang(failure: Failure, datacenter: Datacenter) -> bool:
    """Return whether only a guest hangs. No lease ends then, so its next answers end the trial."""
    guest_hangs = failure.kind.spec.causes(FailureMode.HANG, PartyRole.VM)
    return guest_hangs and failure.part.name not in datacenter.manager.vms
