"""Schema of fault-tolerant pairs."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.values import Duration, switch
from fusion.settings.fault_tolerance import PairSettings

_DEFAULT = PairSettings()


class FaultTolerance(Entry):
    interval: Duration = _DEFAULT.interval_s
    """Time between checkpoints."""
    timeout: Duration = _DEFAULT.timeout_s
    """Time the primary can be unresponsive before the standby takes over. Must be at least two
    intervals."""


FaultToleranceOrSwitch = Annotated[
    FaultTolerance | None, switch("setting", "{interval: 50ms, timeout: 500ms}")
]
