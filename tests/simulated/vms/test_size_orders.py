"""VMs that grow on hosts without free memory, and a bug that the search for defects would find."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from cluster.files.datacenter import load
from cluster.simulated.operators.operations import MIXES, Operations
from fusion.base import seeds
from fusion.fleet.frames import FleetFrames
from fusion.settings.guest_memory import PAGE_BITS
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.site import site

#: Time in which operators change, move and copy VMs.
BUSY_S = 40.0


def forgets_new_pages() -> AbstractContextManager[None]:
    def make(true: Any) -> Any:
        def follow(frames: Any) -> Any:
            use, vms, rows = frames._use, frames._domains.vms, frames._there.rows
            if np.all(rows < len(vms)) and np.array_equal(vms.number[rows], use.vm_number):
                size = vms.memory_bytes[rows] >> PAGE_BITS
                frames._use = use._replace(guests=use.guests._replace(size=size))
            return true(frames)

        return follow

    return replaced(FleetFrames, "_follow", make)


@pytest.mark.planted
@pytest.mark.parametrize("bug", [nullcontext, forgets_new_pages])
def test_frames_add_up_while_operators_change_sizes(bug: Any) -> None:
    datacenter = replace(load("memory"), clients=())
    with site(datacenter) as there, bug():
        operator = Operations(
            datacenter,
            there.world.network("operator"),
            there.world.clock,
            seeds.generator(1, "operator"),
            mean_gap_s=0.2,
            kinds={**MIXES["memory"], "set-memory": 60},
        )
        there.wait(20.0)
        there.world.run(operator.run(there.world.clock.now() + BUSY_S))
        assert operator.outcomes["set-memory", "OK"] > 5
        assert operator.outcomes["migrate", "OK"] > 1
        wrong = {violation.invariant for violation in there.found}
        assert wrong == (set() if bug is nullcontext else {"memory frames add up"})
