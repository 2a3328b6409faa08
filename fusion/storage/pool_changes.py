"""Changes of the volumes of a pool, so that a store need not write all volumes for each."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from fusion.storage.pool_spec import PoolState


@dataclass(frozen=True, slots=True)
class VolumeChange:
    """Volumes that have gone or come, while the copies of all others stayed as they were."""

    gone: tuple[str, ...]
    #: State of the pool afterwards, with the copies of the new volumes only.
    state: PoolState


def state_after(state: PoolState, changes: Sequence[VolumeChange]) -> PoolState:
    """Return the state of a pool after ``changes``, which are in the order of time."""
    if not changes:
        return state
    copies = list(state.copies)
    row_of = {key: row for row, each in enumerate(copies) for key in each.volumes}
    # All living volumes of a striped pool share these copies, which exist even without volumes.
    shared_row = next((row for row, it in enumerate(copies) if not (it.seed or it.lost)), None)
    for change in changes:
        for key in change.gone:
            del row_of[key]
        for new in change.state.copies:
            row = shared_row
            if row is None or new.seed:
                row = len(copies)
                copies.append(new)
            row_of.update(dict.fromkeys(new.volumes, row))
    keys_of: dict[int, list[str]] = {} if shared_row is None else {shared_row: []}
    for key, row in row_of.items():
        keys_of.setdefault(row, []).append(key)
    present = (replace(copies[row], volumes=tuple(keys)) for row, keys in keys_of.items())
    living_first = sorted(present, key=lambda each: each.lost)
    return replace(changes[-1].state, copies=tuple(living_first))
