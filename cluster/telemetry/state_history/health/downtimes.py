"""Periods in which services were down, from the table of their states."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from cluster.telemetry.state_history.source import Source, end_of
from fusion.availability.services.outages import OutagePeriod, extend
from fusion.availability.services.states import State


def downtimes_of(source: Source) -> dict[str, list[OutagePeriod]]:
    """Return the steps of each service that ended after the first sample, or last."""
    rows = sorted(source.table("services").values(), key=lambda row: row["began"])
    found: dict[str, list[OutagePeriod]] = {}
    for row in (row for row in rows if State(row["state"]).is_outage):
        step = OutagePeriod(row["began"], end_of(row["ended"]), row["share"], row["reason"])
        extend(found.setdefault(row["name"], []), step)
    return {
        name: [step for step in steps if step.to_s > source.first_s]
        for name, steps in found.items()
    }


def with_earlier_downtimes(
    source: Source, downtimes: Mapping[str, Sequence[OutagePeriod]]
) -> dict[str, Sequence[OutagePeriod]]:
    """Return ``downtimes`` after those from before the first sample, such as before a resume."""
    found = dict(downtimes)
    for name, rows in source.facts.get("earlier_downtimes", {}).items():
        later = downtimes.get(name, ())
        until_s = later[0].from_s if later else math.inf
        earlier = (
            OutagePeriod(from_s, min(to_s, until_s), share, reason="")
            for from_s, to_s, share in rows
            if from_s < until_s
        )
        found[name] = [*earlier, *later]
    return found
