"""The result of a trial as it would be with a later start and a later repair.

Each cell repairs a failure as soon as that cell is stable. In one world, all of them would wait for
the slowest. A stable cell doesn't change while it waits, so its outages only get longer.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import accumulate, pairwise

from cluster.tools.survey.analysis.harm import Harm, TrialResult
from fusion.chaos.experiment.evidence import ObservedFailover
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.health.vm_fates.fates import VmFate


@dataclass(frozen=True, slots=True)
class Retiming:
    """Everything comes ``delay_s`` later, and from ``stable_s`` on, ``pause_s`` later still."""

    delay_s: float
    stable_s: float
    pause_s: float
    #: Time by which the last failure of the whole case comes after the last one in this result.
    lead_s: float = 0.0

    def result(self, result: TrialResult) -> TrialResult:
        """Return ``result`` with all its instants moved. Its ``case`` stays."""
        return replace(
            result,
            harms={name: self._harm(harm) for name, harm in result.harms.items()},
            recoveries=tuple(map(self._failover, result.recoveries)),
            waits={vm: [*map(self._wait, waits)] for vm, waits in result.waits.items()},
            accounts={name: self._account(each) for name, each in result.accounts.items()},
            fates=tuple(map(self._fate, result.fates)),
            # These would come without any repair, so they don't wait for it.
            timed_out_s={vm: at_s + self.delay_s for vm, at_s in result.timed_out_s.items()},
            helped_s={vm: at_s + self.delay_s for vm, at_s in result.helped_s.items()},
        )

    def _instant(self, at_s: float) -> float:
        return at_s + self.delay_s + (self.pause_s if at_s >= self.stable_s else 0.0)

    def _harm(self, harm: Harm) -> Harm:
        if not (harm.steps or harm.stuck):
            return harm
        steps = tuple(
            replace(step, from_s=self._instant(step.from_s), to_s=self._instant(step.to_s))
            for step in harm.steps
        )
        return replace(
            harm,
            steps=steps,
            lost_s=harm.until_repair(harm.lasted_s + self.lead_s),
            rebuilt_s=harm.rebuilt_s - self.lead_s,
            times_out_s=max(harm.times_out_s - self.lead_s, 0.0),
        )

    def _failover(self, failover: ObservedFailover) -> ObservedFailover:
        names = [name for name, _ in failover.phases]
        edges_s = accumulate(
            (lasted_s for _, lasted_s in failover.phases), initial=failover.began_s
        )
        lengths_s = [to_s - from_s for from_s, to_s in pairwise(map(self._instant, edges_s))]
        return replace(
            failover,
            began_s=self._instant(failover.began_s),
            phases=tuple(zip(names, lengths_s, strict=True)),
            given_up_s=failover.given_up_s and self._instant(failover.given_up_s),
        )

    def _wait(self, wait: Wait) -> Wait:
        return replace(
            wait,
            from_s=self._instant(wait.from_s),
            to_s=self._instant(wait.to_s),
            due_s=self._instant(wait.due_s),
            then=tuple(replace(step, until_s=self._instant(step.until_s)) for step in wait.then),
        )

    def _account(self, account: OutageAccount) -> OutageAccount:
        phases = tuple(map(self._phase, account.phases))
        return replace(account, phases=phases, awaited=tuple(map(self._wait, account.awaited)))

    def _phase(self, phase: Phase) -> Phase:
        from_s, to_s = self._instant(phase.from_s), self._instant(phase.to_s)
        lost_s = phase.lost_s
        if phase.from_s < self.stable_s <= phase.to_s:
            lost_s *= (to_s - from_s) / (phase.to_s - phase.from_s)
        return replace(phase, wait=self._wait(phase.wait), from_s=from_s, to_s=to_s, lost_s=lost_s)

    def _fate(self, fate: VmFate) -> VmFate:
        if not fate.is_down:
            return fate
        downtime_s, longest_s = fate.downtime_s + self.pause_s, fate.longest_s + self.pause_s
        return replace(fate, downtime_s=round(downtime_s, 3), longest_s=longest_s)
