"""Time in which many migrations begin and end while nothing else changes."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Ints, filled, places
from fusion.studies.migrations import Migrations
from fusion.studies.periods import Stays
from fusion.studies.state import State

#: Steps that are measured together at most, which limits their memory.
MOST_STEPS = 512


def carry_out(
    migrations: Migrations, state: State, vm_host: Ints, before_s: float
) -> tuple[Stays, list[int]]:
    """Advance ``state`` to the last instant before ``before_s`` at which a migration ends.

    ``vm_host`` ``[V]`` are the hosts that serve the VMs now. Return where the VMs were, and the
    number of all migrations that have begun until each step.
    """
    served = places(vm_host >= 0)
    source = vm_host[served]
    packing_mhz = dict(migrations.packing_mhz)
    began_at, ended_at = dict.fromkeys(packing_mhz, 0), dict[int, int]()
    edges_s, counts = [state.now_s], list[int]()
    while migrations.next_s < before_s and len(counts) < MOST_STEPS:
        counts.append(sum(migrations.begun))
        state.now_s, step = migrations.next_s, len(edges_s)
        ended, begun = migrations.end(state)
        for vm in ended:
            ended_at[vm] = step
        for vm in begun:
            began_at[vm], packing_mhz[vm] = step, migrations.packing_mhz[vm]
        edges_s.append(state.now_s)

    steps, vms = len(counts), len(vm_host)
    moving, moved = (np.array(list(each), dtype=np.int64) for each in (began_at, ended_at))
    migrates, end, packs_mhz = filled(vms, steps), filled(vms, steps), np.zeros(vms)
    migrates[moving], packs_mhz[moving] = list(began_at.values()), list(packing_mhz.values())
    end[moved] = list(ended_at.values())
    to_the_end = filled(len(moved), steps)
    stays = Stays(
        edges_s=np.array(edges_s),
        vm=np.concatenate([served, moved]),
        host=np.concatenate([source, state.vm_host[moved]]),
        first=np.concatenate([filled(len(served), 0), end[moved]]),
        end=np.concatenate([end[served], to_the_end]),
        migrates=np.concatenate([migrates[served], to_the_end]),
        packing_mhz=np.concatenate([packs_mhz[served], np.zeros(len(moved))]),
    )
    return stays, counts
