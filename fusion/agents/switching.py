"""Hosts that an agent switches on, or empties and switches off."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TypedDict

import numpy as np

from fusion.agents.columns import Rows
from fusion.agents.draft import PlanDraft
from fusion.arrays import Bools
from fusion.base.repeatable import sin
from fusion.policy.placement import PlacementPolicy, PlacementRequest

DAY_S = 86_400.0


def most_choices(hosts: int) -> int:
    """Return the number of choices for one plan of so many ``hosts``.

    A tenth of them is enough for loads that rise, and agents that still have to learn do not switch
    everything on and off.
    """
    return max(hosts // 10, 1)


class PowerView(TypedDict):
    """Observation of an agent: all hosts ``[H, HOST_COLUMNS]``, and the time of the day as a point
    on a circle.
    """

    hosts: Rows
    time: Rows


def power_view(draft: PlanDraft, day_s: float) -> PowerView:
    """Return what an agent sees ``day_s`` after midnight."""
    angle = 2 * np.pi * day_s / DAY_S
    time = sin(np.array([angle, angle + np.pi / 2])).astype(np.float32)
    return {"hosts": draft.view()["hosts"], "time": time}


def power_mask(draft: PlanDraft) -> Bools:
    """Return the actions ``[H + 1]`` that may be possible: rows of hosts, or H to wait.

    Whether the VMs of a host find room on others is only known when it is to be emptied.
    """
    return np.append(draft.removable() | draft.hosts_for(draft.switch_on), True)


def switch(
    draft: PlanDraft,
    host: int,
    request_of: Callable[[int], PlacementRequest],
    policy: PlacementPolicy,
) -> bool:
    """Switch ``host`` on, or empty it and switch it off; return whether that is possible.

    The ``policy`` places its VMs, the largest first, by their requests.
    """
    if draft.choose(draft.switch_on, host):
        return True
    if not draft.removable()[host]:
        return False
    there = {vm: request_of(vm) for vm in np.flatnonzero(draft.host == host).tolist()}
    moved = list[int]()
    for vm, request in sorted(there.items(), key=lambda each: -each[1].memory_bytes):
        if draft.host[vm] != host:
            continue  # it has followed another one
        kept_back = ~draft.hosts_for(vm)
        kept_back[host] = True
        # The mask has its rules.
        hosts = replace(draft.snapshot, kept_back=kept_back)
        found = policy.place(replace(request, rules=()), hosts)
        if found.host is None:
            draft.take_back(moved)
            return False
        moved += draft.unit(vm)
        draft.choose(vm, draft.snapshot.names.index(found.host))
    return draft.choose(draft.switch_off, host)
