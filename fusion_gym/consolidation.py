"""Environment in which an agent moves VMs, and switches hosts on and off."""

from __future__ import annotations

from typing import Any

import numpy as np
from gymnasium.spaces import Box, Dict, MultiDiscrete

from fusion.agents.columns import HOST_COLUMNS, MOST, VM_COLUMNS
from fusion.agents.draft import PlanDraft, PlanView
from fusion.arrays import Bools, Ints
from fusion.studies.drafts import NO_CHANGE, Drafts, plan_of
from fusion.studies.state import Decisions, Plan
from fusion_gym.actions import whole
from fusion_gym.environment import Step, StudyEnvironment, check_seconds, next_instant, placement_of


class Consolidation(StudyEnvironment):
    """One step for each migration, and for each host that is switched: pairs ``[what, host]``.

    ``what`` is the row of a VM, or ``wait``, ``switch_on`` or ``switch_off``. Time passes when the
    agent waits, until the next plan is due: every ``interval_s``, or with ``None`` when the policy
    would make one.
    """

    def __init__(
        self, file: Any = "consolidation", *, interval_s: float | None = 300.0, **settings: Any
    ) -> None:
        if interval_s is not None:
            check_seconds("interval_s", interval_s)
        super().__init__(file, **settings)
        self._interval_s, hosts, vms = interval_s, self.estate.hosts, self.estate.vms
        self.wait, self.switch_on, self.switch_off = range(vms, vms + 3)
        self._most_choices = vms + 2 * hosts
        self._draft: PlanDraft | None = None
        self.observation_space = Dict(
            {
                "hosts": Box(0, MOST, (hosts, len(HOST_COLUMNS)), np.float32),
                "vms": Box(0, MOST, (vms, len(VM_COLUMNS)), np.float32),
                "vm_host": Box(-1, hosts - 1, (vms,), np.int64),
            }
        )
        self.action_space = MultiDiscrete([vms + 3, hosts])

    def step(self, action: Ints) -> Step:
        """Add one choice to the plan, or carry it out and let time pass."""
        chosen = whole(action, 2)
        self._choices += 1
        if self._choices > self._most_choices or (chosen and chosen[0] == self.wait):
            self._go_on(plan_of(self._draft) if self._draft else NO_CHANGE)
            reward = self._reward(self._passed())
            return self._stepped(self._view(), reward, self._informed(possible=True))
        draft = self.draft
        is_possible = chosen is not None and self._is_choice(*chosen) and draft.choose(*chosen)
        return self._stepped(draft.view(), 0.0, {"possible": is_possible})

    def action_masks(self) -> Bools:
        """Return the possible values of both parts of an action ``[V + 3 + H]``.

        The second part has the hosts that are possible with any first one; ``hosts_for`` is exact.
        """
        return self.draft.masks()

    def hosts_for(self, what: int) -> Bools:
        """Return the hosts ``[H]`` that are possible with the first part of an action."""
        return self.draft.hosts_for(what)

    def _is_choice(self, what: int, host: int) -> bool:
        return 0 <= what <= self.switch_off and 0 <= host < self.estate.hosts

    def _timed(self, decisions: Decisions) -> Decisions:
        return decisions if self._interval_s is None else Regular(decisions, self._interval_s)

    def _begin(self) -> None:
        self._drafts = Drafts(placement_of(self.decisions, self.estate))

    @property
    def draft(self) -> PlanDraft:
        """Plan in the making."""
        if self._draft is None:
            self._draft = self._drafts.draft(self.state)
        return self._draft

    def _go_on(self, answer: Ints | Plan | None) -> None:
        super()._go_on(answer)
        self._draft = None
        self._choices = 0

    def _is_for_agent(self, asked: Ints | None) -> bool:
        return asked is None

    def _view(self) -> PlanView:
        return self._drafts.view(self.state)


class Regular:
    """Decisions whose plans are due at regular intervals."""

    def __init__(self, decisions: Decisions, interval_s: float) -> None:
        self.place, self.plan, self.why_none = decisions.place, decisions.plan, decisions.why_none
        self._interval_s = interval_s

    def next_plan(self, after_s: float) -> float:
        return next_instant(after_s, self._interval_s)
