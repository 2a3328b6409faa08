"""Host operations under way on which starts depend, as orders that a simulation repeats."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from cluster.api.operations.present_state import HOST_SHUTDOWNS, Reading
from cluster.tools.chaos.file.commands import with_command
from fusion.chaos.experiment.spec import ExperimentStep, Selector
from fusion.chaos.faults.kinds import PartyRole
from fusion.health.accounts.causes import WaitCause


@dataclass(frozen=True, slots=True)
class EarlierOrder:
    """A command about a host, given ``age_s`` ago."""

    command: str
    target: str
    age_s: float
    arguments: tuple[str, ...] = ()

    def before(self, now_s: float) -> ExperimentStep:
        """Return this order as a step of an experiment in which the present is ``now_s``."""
        step = ExperimentStep(max(now_s - self.age_s, 0.0), self.command, arguments=self.arguments)
        targets = Selector(names=(self.target,))
        return with_command(step.about(PartyRole.HOST, targets))


def host_shutdowns(reading: Reading, down: Collection[str]) -> Iterator[EarlierOrder]:
    """Yield the orders that are shutting hosts down now, with VMs that will come back."""
    returning = {
        it.vm for it in reading.waits if it.is_open and it.cause is WaitCause.ORDER and it.then
    }
    hosts = {vm.host or vm.last_host for vm in reading.status.vms if vm.spec.name in returning}
    for task in reading.host_shutdowns:
        if task.entity in hosts and task.entity not in down:
            age_s = reading.status.now_s - task.started_s
            yield EarlierOrder(HOST_SHUTDOWNS[task.kind], task.entity, age_s, ("--shut-down",))
