"""The steps of a wait in saved states of earlier versions, which stored four fields for them."""

from __future__ import annotations

from typing import NamedTuple

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait


class StoredSteps(NamedTuple):
    """The ``then_*`` fields. ``then_queue_s`` includes all steps without a field of their own."""

    then_fencing_s: float
    then_queue_s: float
    then_boot_s: float
    then_needs: Wait | None

    def steps(self, vm: str) -> tuple[Step, ...]:
        steps = [Step(WaitCause.FENCING, vm, self.then_fencing_s)] if self.then_fencing_s else []
        if self.then_boot_s:
            steps.append(Step(WaitCause.QUEUE, vm, self.then_queue_s))
            steps.append(Step(WaitCause.GUEST_BOOT, vm, self.then_boot_s))
        if self.then_needs is not None:
            steps.append(self.then_needs.as_step())
        return tuple(steps)
