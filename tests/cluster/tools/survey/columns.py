"""Designs as a comparison sees them, without any simulation."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from cluster.tools.survey.designs.capacity import Capacity, Redundancy, Usage
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.setup import Setup, Timers
from cluster.tools.survey.findings.worst_cases import FailureKind, Interruption, WorstCase
from fusion.units import GIB
from tests.cluster.tools.survey.results import result

SETUP = Setup(
    platform="vSphere",
    hosts=4,
    clusters=1,
    cores=96,
    memory_bytes=1536 * GIB,
    storage=("1 array",),
    memory_rules=("used memory",),
    timers=Timers("vSphere", "1m", False, False, False),
    vms=("db", "web", "wiki"),
    services=("shop", "mail"),
)
CAPACITY = Capacity(
    memory_after_failure=Usage(0.5), storage_after_failure=Usage(0.5), storage_used_bytes=100 * GIB
)
HOST = WorstCase(4, 4, "host h1 dies", affected=9, restarted=Interruption(9, 40.0))
ARRAY = WorstCase(1, 1, "array san dies", ("array",), affected=35, staying_down=35)


def column(
    name: str = "new.yaml",
    *,
    setup: dict[str, Any] | None = None,
    capacity: dict[str, Any] | None = None,
    redundancy: Redundancy | None = None,
    others: dict[FailureKind, WorstCase] | None = None,
    **host: Any,
) -> Column:
    """Return a design with changed fields; ``host`` and ``redundancy`` are of a host failure."""
    cases = {FailureKind.HOST: replace(HOST, **host), **(others or {})}
    return Column(
        name=name,
        setup=replace(SETUP, **(setup or {})),
        capacity=replace(CAPACITY, **(capacity or {})),
        survey=result([], failures=0, spots=0),
        cases=cases,
        redundancy=dict.fromkeys(cases, Redundancy())
        | {FailureKind.HOST: redundancy or Redundancy()},
    )
