"""A study that stops at each question that an agent has to answer."""

from __future__ import annotations

import math
import os
import warnings
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import gymnasium
import numpy as np

from cluster.studies.estates import load_estate
from cluster.studies.policies import decisions_for
from fusion.agents.reward import Passed, Reward, energy_and_waiting
from fusion.arrays import Ints
from fusion.base.repeatable import dot
from fusion.errors import InvalidInput
from fusion.studies.definitions import JOULES_PER_KWH
from fusion.studies.draws import repeat_of
from fusion.studies.engine import Study
from fusion.studies.estate import Estate
from fusion.studies.initial import InitialPlacement
from fusion.studies.result import Result
from fusion.studies.state import Decisions, Plan, State

#: Observation, reward, terminated, truncated, and information.
type Step = tuple[Any, float, bool, bool, dict[str, Any]]

#: Repeats from which episodes without a seed are drawn.
REPEATS = 1 << 31


class StudyEnvironment(gymnasium.Env[Any, Any]):
    """Study of ``file`` until ``until_s``; each episode has other VMs like those of the file.

    ``policy`` decides what the agent is not asked. VMs are drawn ``among`` a part of those of each
    kind. ``reward`` makes a number of what has happened since the last decision.

    With ``truncates``, the end of an episode counts as a time limit, after which the datacenter
    would go on; otherwise as a terminal state.
    """

    metadata: dict[str, Any] = {"render_modes": []}  # noqa: RUF012 - as Gymnasium declares it

    def __init__(
        self,
        file: str | Path | Estate = "consolidation",
        *,
        datasets: str | Path | None = None,
        until_s: float = 86_400.0,
        policy: str | Callable[[Estate], Decisions] = "vrm",
        reward: Reward = energy_and_waiting,
        among: Sequence[float] = (0.0, 1.0),
        truncates: bool = False,
        render_mode: str | None = None,
    ) -> None:
        if render_mode is not None:
            raise InvalidInput(f"render_mode: {render_mode!r:.60} is not supported; use None")
        check_seconds("until_s", until_s)
        if not callable(reward):
            raise InvalidInput(f"reward: {reward!r:.60} is not a reward function")
        if not (len(among) == 2 and 0 <= among[0] < among[1] <= 1):
            raise InvalidInput(
                f"among: {among!r:.60} is not a valid range of VMs, such as (0, 0.7)"
            )
        self._file = _estate(file, datasets)
        if reward is energy_and_waiting:
            _warn_of_unknown_energy(self._file)
        self._truncates = truncates
        self._file.forecasts, self._file.packings  # noqa: B018 - all episodes share them
        self._file.load.expected_mhz()
        self.estate = self._file
        self._until_s, self._policy = until_s, policy
        self._reward, self._among = reward, (float(among[0]), float(among[1]))
        self._per_vcpu = 1 / self._file.vm_sizes.vcpu_mhz[self._file.vm_group]

    # The study

    @property
    def state(self) -> State:
        """Hosts and VMs now, as policies of studies see them."""
        return self._study.state

    def result(self) -> Result:
        """Return the result until now, as that of a study."""
        return self._study.result(pue=1.0)

    def close(self) -> None:
        """Free the memory of the study."""
        kept = ("spec", "_np_random", "observation_space", "action_space")
        for name in [name for name in vars(self) if name not in kept]:
            delattr(self, name)

    def reset(
        self, *, seed: int | None = None, options: dict[str, Any] | None = None
    ) -> tuple[Any, dict[str, Any]]:
        """Begin an episode with the VMs of repeat ``seed`` of studies; 0 has those of the file.

        Without a seed, the repeat is drawn. The information has its number.
        """
        if not hasattr(self, "_file"):
            raise InvalidInput("the environment is closed; create a new one")
        super().reset(seed=seed)
        repeat = int(self.np_random.integers(1, REPEATS)) if seed is None else seed
        self.estate = repeat_of(self._file, repeat, self._among)
        self.decisions = _decisions(self._policy, self.estate)
        self._study = Study(self.estate, self._timed(self.decisions))
        self._questions = self._study.questions(self._until_s)
        self._last, self.is_over = (0.0, 0.0, 0.0, 0), False
        self._begin()
        self._go_on(None)
        return self._view(), {"repeat": repeat}

    def _stepped(self, view: Any, reward: float, information: dict[str, Any]) -> Step:
        """Return the result of a step."""
        over, truncates = self.is_over, self._truncates
        return view, reward, over and not truncates, over and truncates, information

    def _timed(self, decisions: Decisions) -> Decisions:
        """Return ``decisions`` with the instants of plans."""
        return decisions

    def _begin(self) -> None:
        """Prepare for the first question of an episode."""

    def _view(self) -> Any:
        """Return what the agent sees."""
        raise NotImplementedError

    def _is_for_agent(self, asked: Ints | None) -> bool:
        """Return whether the agent is to answer; the policy does otherwise."""
        raise NotImplementedError

    def _go_on(self, answer: Ints | Plan | None) -> None:
        """Let time pass until the agent is asked, or the study is over."""
        while True:
            try:
                asked = self._questions.send(answer)
            except StopIteration:
                self.asked, self.is_over = None, True
                return
            if self._is_for_agent(asked):
                self.asked = asked
                return
            answer = self._planned() if asked is None else self.decisions.place(self.state, asked)

    def _planned(self) -> Plan:
        """Return a plan of the policy."""
        return self.decisions.plan(self.state)

    def _passed(self) -> Passed:
        """Return what has happened since the last call."""
        study, last = self._study, self._last
        now = self._last = (
            study.state.now_s,
            float(np.add.reduce(study.host_meter.joules)) / JOULES_PER_KWH,
            float(dot(study.vm_meter.unmet_mhz_s, self._per_vcpu)),
            study.migrations_begun,
        )
        lacking_s = self._without_host_s(last[0], now[0])
        return Passed(
            now[0] - last[0], now[1] - last[1], now[2] - last[2], lacking_s, now[3] - last[3]
        )

    def _informed(self, *, possible: bool) -> dict[str, Any]:
        """Return the information of a step, at the end with the sums of the episode."""
        information: dict[str, Any] = {"possible": possible}
        if self.is_over:
            passed_s, kwh, waiting_s, migrations = self._last
            lacking_s = self._without_host_s(0.0, passed_s)
            information |= Passed(passed_s, kwh, waiting_s, lacking_s, migrations)._asdict()
        return information

    def _without_host_s(self, from_s: float, until_s: float) -> float:
        """Return for how long vCPUs of VMs had no host."""
        rows = self._study.without_room
        if not rows:
            return 0.0
        estate = self.estate
        begins_s = np.maximum(estate.vm_starts_s[rows], from_s)
        lasting_s = np.maximum(np.minimum(estate.vm_ends_s[rows], until_s) - begins_s, 0.0)
        return float(dot(lasting_s, estate.vm_sizes.vcpus[estate.vm_group[rows]]))


def placement_of(decisions: Decisions, estate: Estate) -> InitialPlacement:
    """Return ``decisions`` if they place VMs as the VRM does, or others that do."""
    return decisions if isinstance(decisions, InitialPlacement) else InitialPlacement(estate)


def _estate(file: str | Path | Estate, datasets: str | Path | None) -> Estate:
    """Return the estate of a file, a packaged scenario, or one that is loaded already."""
    if isinstance(file, Estate):
        estate = file
    else:
        estate = load_estate(file, datasets=datasets or os.environ.get("FUSION_DATASETS"))
    if not (estate.hosts and estate.vms):
        raise InvalidInput(f"{estate.name} has no {'VMs' if estate.hosts else 'hosts'}; add some")
    return estate


def _warn_of_unknown_energy(estate: Estate) -> None:
    unknown = int(np.count_nonzero(~estate.host_sizes.metered[estate.host_kind]))
    if unknown:
        warnings.warn(
            f"{unknown} of {estate.hosts} hosts in {estate.name} have no power curve, so the "
            "reward omits their energy; set their power key, or pass your own reward",
            stacklevel=2,
        )


def _decisions(policy: str | Callable[[Estate], Decisions], estate: Estate) -> Decisions:
    return decisions_for(policy, estate) if isinstance(policy, str) else policy(estate)


def next_instant(after_s: float, interval_s: float) -> float:
    """Return the next multiple of ``interval_s``. Multiples are rounded, and count as reached."""
    return (math.floor(after_s / interval_s + 1e-6) + 1) * interval_s


def check_seconds(name: str, value: object) -> None:
    """Raise ``InvalidInput`` if ``value`` is no time above 0."""
    if not (isinstance(value, int | float | np.integer | np.floating) and 0 < value < math.inf):
        raise InvalidInput(
            f"{name}: {value!r:.60} is not valid; must be a number of seconds above 0"
        )
