"""Base classes of agents that decide in studies, simulations and live datacenters.

A subclass has the method ``choose``, which gets what the agent has seen in an environment, and
returns the same action. It is created without arguments.
"""

from __future__ import annotations

from functools import partial

import numpy as np

from fusion.agents.clusters import draft_of, request_of
from fusion.agents.draft import PlanView
from fusion.agents.placement import PlacementView, observed, placement_mask
from fusion.agents.switching import PowerView, most_choices, power_mask, power_view, switch
from fusion.arrays import Bools
from fusion.policy.balancing.state import ClusterState
from fusion.policy.placement import POLICIES, Decision, HostsSnapshot, PlacementRequest
from fusion.spec import Placement


class PlacementAgent:
    """Chooses hosts for VMs, as in the environment ``Placement``."""

    def choose(self, observation: PlacementView, mask: Bools) -> int:
        """Return the row of a host, or the number of hosts for none."""
        raise NotImplementedError

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        """Return the choice for ``request``, as placement policies do."""
        mask = placement_mask(request, hosts)
        (action,) = numbers(self.choose(observed(request, hosts), mask), 1)
        if not 0 <= action < len(mask):
            raise ValueError(f"action {action} is out of range (0 to {len(mask) - 1})")
        if action < len(hosts.names):
            return Decision(hosts.names[action])
        if not mask[action]:
            raise ValueError(f"no host was chosen for VM {request.vm}, although some have room")
        return Decision(None)


class ConsolidationAgent:
    """Chooses migrations, and hosts to switch on and off, as in the environment
    ``Consolidation``.
    """

    only_switches = False

    def choose(self, observation: PlanView, mask: Bools) -> tuple[int, int]:
        """Return the row of a VM and that of its next host, or another pair of ``PlanDraft``."""
        raise NotImplementedError

    def changes(self, state: ClusterState) -> tuple[dict[int, int], dict[int, bool]]:
        """Return the new hosts of VMs, and the hosts that are to be on or off.

        The agent chooses until it waits, or has chosen as often as in an environment.
        """
        draft = draft_of(state)
        for _ in range(len(state.vms.names) + 2 * len(state.hosts.names)):
            what, host = numbers(self.choose(draft.view(), draft.masks()), 2)
            if not (0 <= what <= draft.switch_off and 0 <= host < len(state.hosts.names)):
                raise ValueError(
                    f"action {(what, host)} is out of range (0 to {draft.switch_off}, and 0 to "
                    f"{len(state.hosts.names) - 1})"
                )
            if what == draft.wait:
                break
            draft.choose(what, host)
        return draft.moves, draft.switches


class PowerManagementAgent:
    """Chooses hosts to switch on and off, as in the environment ``PowerManagement``."""

    only_switches = True

    def choose(self, observation: PowerView, mask: Bools) -> int:
        """Return the row of a host that is switched, or the number of hosts to wait."""
        raise NotImplementedError

    def changes(self, state: ClusterState) -> tuple[dict[int, int], dict[int, bool]]:
        """Return the new hosts of VMs that leave hosts, and the hosts that are to be on or off.

        The agent chooses until it waits, or has chosen as often as in an environment.
        """
        draft, hosts = draft_of(state), len(state.hosts.names)
        packaged = POLICIES[Placement.PACK if state.packs else Placement.BALANCE]
        for _ in range(most_choices(hosts)):
            seen, mask = power_view(draft, state.day_s), power_mask(draft)
            (host,) = numbers(self.choose(seen, mask), 1)
            if not 0 <= host <= hosts:
                raise ValueError(f"action {host} is out of range (0 to {hosts})")
            if host == hosts:
                break
            switch(draft, host, partial(request_of, state), packaged)
        return draft.moves, draft.switches


def numbers(action: object, count: int) -> list[int]:
    """Return the ``count`` whole numbers of ``action``, which may be an array of any shape."""
    found = np.asarray(action).reshape(-1)
    is_numeric = found.dtype.kind in "iuf" and bool(np.isfinite(found).all())
    if len(found) != count or not is_numeric or (found != np.floor(found)).any():
        text = "a whole number" if count == 1 else f"{count} whole numbers"
        raise TypeError(f"{action!r:.60} is not a valid action; expected {text}")
    return [int(each) for each in found.tolist()]
