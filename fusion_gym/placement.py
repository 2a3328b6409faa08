"""Environment in which an agent chooses hosts for VMs that start."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
from gymnasium.spaces import Box, Dict, Discrete

from fusion.agents.columns import HOST_COLUMNS, MOST, VM_COLUMNS, Scale, host_rows
from fusion.agents.placement import PlacementView, observed, placement_mask
from fusion.arrays import Bools, Ints, every, some
from fusion.errors import InvalidInput
from fusion.policy.snapshot import NORMAL, HostsSnapshot, PlacementRequest, possible
from fusion.studies.estate import NO_HOST
from fusion.studies.initial import turns_of
from fusion.studies.state import Plan
from fusion_gym.actions import whole
from fusion_gym.environment import Step, StudyEnvironment, placement_of


class Placement(StudyEnvironment):
    """One step for each VM that starts: the action is the row of its host, or H for none.

    Time passes after the last of the VMs that start together. VMs whose host is in the file are
    placed there if it has room.
    """

    def __init__(self, file: Any = "consolidation", **settings: Any) -> None:
        super().__init__(file, **settings)
        hosts = Box(0, MOST, (self.estate.hosts, len(HOST_COLUMNS)), np.float32)
        vm = Box(0, MOST, (len(VM_COLUMNS),), np.float32)
        self.observation_space = Dict({"hosts": hosts, "vm": vm})
        self.action_space = Discrete(self.estate.hosts + 1)

    def reset(
        self, *, seed: int | None = None, options: dict[str, Any] | None = None
    ) -> tuple[Any, dict[str, Any]]:
        """Begin an episode. Raises ``InvalidInput`` if the agent would not be asked in it."""
        begun = super().reset(seed=seed, options=options)
        if self.is_over:
            raise InvalidInput(
                f"{self.estate.name} has no VMs to place: each one has an initial_host with room, "
                "or starts after until_s; remove that key, or use Consolidation"
            )
        return begun

    def step(self, action: int) -> Step:
        """Place the VM on the host ``action``. If that is not possible, it has none."""
        if self.is_over:
            return self._stepped(self._view(), 0.0, self._informed(possible=False))
        chosen, hosts = whole(action, 1), self.estate.hosts
        host = chosen[0] if chosen else -1
        fits = 0 <= host < hosts and bool(self._takers()[host])
        self._put(self._due.pop(), host if fits else NO_HOST)
        reward = 0.0
        if not self._due:
            self._go_on(self._chosen)
            reward = self._reward(self._passed())
        information = self._informed(possible=fits or host == hosts)
        return self._stepped(self._view(), reward, information)

    def action_masks(self) -> Bools:
        """Return the actions ``[H + 1]`` among which the packaged policies would choose."""
        if self.asked is None:
            return np.append(np.zeros(self.estate.hosts, dtype=np.bool_), True)
        return placement_mask(self._request, self._awake())

    @property
    def place(self) -> int:
        """Place in ``asked`` of the VM that is to be placed."""
        return self._due[-1]

    @property
    def _request(self) -> PlacementRequest:
        """Needs of the VM that is to be placed."""
        return self._requests[self.place]

    def _takers(self) -> Bools:
        """Return the hosts ``[H]`` that can take the VM."""
        return possible(self._request, self._awake())

    def _awake(self) -> HostsSnapshot:
        """Return the hosts; if none has room, those that are off count too, and are switched on."""
        if every(self.state.on) or some(possible(self._request, self._hosts)):
            return self._hosts
        return replace(self._hosts, state=np.full_like(self._hosts.state, NORMAL))

    def _begin(self) -> None:
        self._inputs = placement_of(self.decisions, self.estate).inputs
        self._scale = Scale.of_hosts(self._inputs.hosts.empty)

    def _go_on(self, answer: Ints | Plan | None) -> None:
        super()._go_on(answer)
        while self.asked is not None:
            self._prepare(self.asked)
            if self._due:
                return
            super()._go_on(self._chosen)

    def _is_for_agent(self, asked: Ints | None) -> bool:
        return asked is not None

    def _prepare(self, vms: Ints) -> None:
        """Place those of ``vms`` whose host is in the file, and line the others up in the order in
        which the VRM asks policies.
        """
        estate = self.estate
        self._requests: list[PlacementRequest] = [
            self._inputs.request_of(vm) for vm in vms.tolist()
        ]
        self._hosts: HostsSnapshot = self._inputs.snapshot(
            self.state, self._requests
        ).working_copy()
        self._chosen = np.full(len(vms), NO_HOST)
        self._due: list[int] = np.concatenate(list(turns_of(estate, vms))).tolist()
        for place in [place for place in self._due if estate.vm_first_host[vms[place]] >= 0]:
            first = int(estate.vm_first_host[vms[place]])
            if possible(self._requests[place], self._hosts)[first]:
                self._put(place, first)
                self._due.remove(place)
        self._due.reverse()

    def _put(self, place: int, host: int) -> None:
        self._chosen[place] = host
        if host != NO_HOST:
            self._hosts.commit(host, self._requests[place])

    def _view(self) -> PlacementView:
        if not self.is_over:
            return observed(self._request, self._hosts, self._scale)
        hosts = host_rows(self._inputs.snapshot(self.state), self._scale)
        return {"hosts": hosts, "vm": np.zeros(len(VM_COLUMNS), dtype=np.float32)}
