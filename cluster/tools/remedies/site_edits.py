"""Edits against copies at the other site that are too old."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count

from cluster.tools.remedies.changes import FileChange
from cluster.tools.remedies.edits import Edit
from cluster.tools.remedies.shortfalls import Shortfall
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.chaos.experiment.line_loads import load_behind
from fusion.units import format_rate

#: Speed of a line over the rate of changes, since it is idle while each copy begins and ends.
_HEADROOM = 1.2

#: Speeds that providers offer within each power of ten.
_STEPS_BPS = (1e6, 2e6, 3e6, 5e6)


def speed_up_line(shortfall: Shortfall, _: WrittenDatacenter) -> Iterator[Edit]:
    """Yield a line for the mean rate of changes, and one for their peak."""
    load = load_behind(shortfall.finding.condition, shortfall.run)
    if load is None or _HEADROOM * load.change_bps <= load.line_bps:
        return
    peak_bps = max(each.change_bps for each in shortfall.run.line_loads)
    for change_bps in (load.change_bps, peak_bps):
        speed = format_rate(_offered_bps(_HEADROOM * change_bps))
        change = FileChange(("second_site",), "bandwidth", speed.replace(" ", ""))
        yield Edit(f"a faster site link ({speed})", [change])


def _offered_bps(least_bps: float) -> float:
    speeds_bps = (step_bps * 10.0**power for power in count() for step_bps in _STEPS_BPS)
    return next(speed_bps for speed_bps in speeds_bps if speed_bps >= least_bps)
