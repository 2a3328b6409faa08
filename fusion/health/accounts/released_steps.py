"""The steps of a wait as the four fields that released messages and reports have for them."""

from __future__ import annotations

import math
from typing import NamedTuple

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step, time_of
from fusion.health.accounts.waits import Wait

_WITH_OWN_FIELD = (WaitCause.FENCING, WaitCause.GUEST_BOOT, WaitCause.BOOT_NEEDS)


class ReleasedSteps(NamedTuple):
    """The released ``then_*`` fields. Steps without their own field add to ``then_queue_s``."""

    then_fencing_s: float
    then_queue_s: float
    then_boot_s: float
    then_needs: Wait | None

    @staticmethod
    def of(wait: Wait) -> ReleasedSteps:
        others_s = (step.lasts_s for step in wait.then if step.cause not in _WITH_OWN_FIELD)
        following = wait.expected()[1:]
        return ReleasedSteps(
            then_fencing_s=time_of(WaitCause.FENCING, wait.then),
            then_queue_s=sum(filter(math.isfinite, others_s), 0.0),
            then_boot_s=time_of(WaitCause.GUEST_BOOT, wait.then),
            then_needs=next((it for it in following if it.cause is WaitCause.BOOT_NEEDS), None),
        )

    def steps(self, vm: str) -> tuple[Step, ...]:
        """Return the steps of a wait that an earlier version has recorded."""
        steps = [Step(WaitCause.FENCING, vm, self.then_fencing_s)] if self.then_fencing_s else []
        if self.then_boot_s:
            steps.append(Step(WaitCause.QUEUE, vm, self.then_queue_s))
            steps.append(Step(WaitCause.GUEST_BOOT, vm, self.then_boot_s))
        if self.then_needs is not None:
            steps.append(self.then_needs.as_step())
        return tuple(steps)
