"""Environment in which an agent switches hosts on and off."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
from gymnasium.spaces import Box, Dict, Discrete

from cluster.studies.policies import decisions_for
from fusion.agents.columns import HOST_COLUMNS, MOST
from fusion.agents.draft import PlanDraft
from fusion.agents.switching import PowerView, most_choices, power_mask, power_view, switch
from fusion.arrays import Bools, Ints
from fusion.base.calendar import day_s_of
from fusion.policy.placement import POLICIES
from fusion.settings.balancing import Automation, PowerSettings
from fusion.studies.decisions.vrm import VrmDecisions
from fusion.studies.drafts import Drafts, plan_of
from fusion.studies.estate import Estate
from fusion.studies.state import Decisions, Plan
from fusion_gym.actions import whole
from fusion_gym.environment import Step, StudyEnvironment, check_seconds, next_instant, placement_of


class PowerManagement(StudyEnvironment):
    """One step for each host that is switched: the action is its row, or H for none.

    Time passes with H, or when a tenth of the hosts were chosen, until the next plan after
    ``interval_s``.

    A host that is on is emptied and switched off, and one that is off is switched on. The VRM's
    balancing moves VMs between the hosts that are on.
    """

    def __init__(
        self, file: Any = "consolidation", *, interval_s: float = 300.0, **settings: Any
    ) -> None:
        check_seconds("interval_s", interval_s)
        super().__init__(file, **{"policy": balanced, **settings})
        self._interval_s, hosts = interval_s, self.estate.hosts
        rows = Box(0, MOST, (hosts, len(HOST_COLUMNS)), np.float32)
        self.observation_space = Dict({"hosts": rows, "time": Box(-1, 1, (2,), np.float32)})
        self.action_space = Discrete(hosts + 1)

    def step(self, action: int) -> Step:
        """Switch one host, or let time pass. It also passes after the last choice of a plan."""
        chosen, hosts = whole(action, 1), self.estate.hosts
        host = chosen[0] if chosen else -1
        is_possible = host == hosts or (0 <= host < hosts and self._switch(host))
        self._choices += 1
        reward = 0.0
        if host == hosts or self._choices == most_choices(hosts):
            self._go_on(plan_of(self.draft))
            reward = self._reward(self._passed())
        return self._stepped(self._view(), reward, self._informed(possible=is_possible))

    def action_masks(self) -> Bools:
        """Return the actions ``[H + 1]`` that may be possible.

        Whether the VMs of a host find room on others is only known when it is to be emptied.
        """
        return power_mask(self.draft)

    def _switch(self, host: int) -> bool:
        """Switch a host on, or empty it and switch it off, and return whether that is possible."""
        cluster = self.estate.clusters[int(self.estate.host_cluster[host])]
        policy = POLICIES[cluster.placement]
        return switch(self.draft, host, self._placement.inputs.request_of, policy)

    def _timed(self, decisions: Decisions) -> Decisions:
        self._instants = Instants(decisions, self._interval_s)
        return self._instants

    def _begin(self) -> None:
        self._placement = placement_of(self.decisions, self.estate)
        self._drafts = Drafts(self._placement)
        self._closing = np.zeros(0, dtype=np.int64)  # hosts that are still on

    def _is_for_agent(self, asked: Ints | None) -> bool:
        return asked is None and self.state.now_s >= self._instants.agent_s

    def _go_on(self, answer: Ints | Plan | None) -> None:
        if isinstance(answer, Plan):
            self._closing = np.union1d(self._closing, answer.off)
            if isinstance(self.decisions, VrmDecisions):
                self.decisions.expect(answer.on, self.state.now_s)
        super()._go_on(answer)
        self._drafts.view(self.state)
        self.draft: PlanDraft = self._drafts.draft(self.state)
        self._closing = self._closing[self.state.on[self._closing]]
        self.draft.close(self._closing)
        self._choices = 0
        if not self.is_over and self.state.now_s >= self._instants.policy_s:
            plan = self._planned()
            for vm, host in zip(plan.vms.tolist(), plan.targets.tolist(), strict=True):
                self.draft.choose(vm, host)

    def _planned(self) -> Plan:
        """Return the migrations of the policy, apart from those to hosts that are to be off."""
        plan = super()._planned()
        kept = ~np.isin(plan.targets, self._closing)
        return Plan(vms=plan.vms[kept], targets=plan.targets[kept])

    def _view(self) -> PowerView:
        return power_view(self.draft, day_s_of(self.estate.starts_at, self.state.now_s))


class Instants:
    """Decisions whose plans are due when the policy or an agent wants to make one."""

    def __init__(self, decisions: Decisions, interval_s: float) -> None:
        self.place, self.plan, self.why_none = decisions.place, decisions.plan, decisions.why_none
        self._decisions, self._interval_s = decisions, interval_s
        self.agent_s, self.policy_s = 0.0, 0.0

    def next_plan(self, after_s: float) -> float:
        self.agent_s = next_instant(after_s, self._interval_s)
        self.policy_s = self._decisions.next_plan(after_s)
        return min(self.agent_s, self.policy_s)


def balanced(estate: Estate) -> Decisions:
    """Return the decisions of the VRM with balancing, and without power management."""
    clusters = tuple(
        replace(
            cluster,
            balancing=replace(cluster.balancing, automation=Automation.AUTOMATIC),
            power=PowerSettings(),
        )
        for cluster in estate.clusters
    )
    return decisions_for("vrm", estate.changed(clusters=clusters))
