"""Schema of the CPU loads of guests."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import ChosenBy, Limits, Parsed
from cluster.files.datacenter.schema.values import (
    Duration,
    DurationOrZero,
    Percent,
    StepDuration,
    quantity,
)
from cluster.files.datacenter.schema.written import OffsetText
from fusion.units import parse_offset

if TYPE_CHECKING:  # files load what they have keys for
    pass


def _phase(value: object) -> object:
    return value if value == "spread" else quantity(parse_offset)(value)


class ConstantLoad(Entry):
    kind: Literal["constant"] = "constant"
    """A constant load. Default: required."""
    percent: Percent
    """Load in per cent of the VM's vCPUs × MHz."""
    assumed: bool = False
    """Marks a load that was not measured, or only at one instant, so that `fusion study` calls no
    VM too large because of it."""


class SineLoad(Entry):
    kind: Literal["sine"]
    """A load of `mean + amplitude · sin(2π · (t + phase) / period)`, kept between 0 and 100 %."""
    mean: Percent
    """Mean load."""
    amplitude: Percent
    """Greatest distance of the load from its mean."""
    period: Duration
    """Length of a cycle, such as `24h`."""
    phase: Annotated[float | Literal["spread"], Parsed(_phase, OffsetText | Literal["spread"])] = (
        0.0
    )
    """Shift in time, which may be negative. `spread` distributes the phases evenly over the VMs of
    the group."""


class Level(Entry):
    at: DurationOrZero
    """Time since the launch at which the level begins."""
    percent: Percent
    """Load from that time on."""


class StepLoad(Entry):
    kind: Literal["step"]
    """A load that changes in steps."""
    levels: Annotated[list[Level], Limits(1)]
    """Levels in the order of time. The first level also applies before its `at`."""


class BurstsLoad(Entry):
    kind: Literal["bursts"]
    """A base load with random bursts. The lengths of gaps and bursts are exponentially distributed,
    and drawn from the seed."""
    base: Percent
    """Load between bursts."""
    peak: Percent
    """Load during a burst."""
    mean_gap: StepDuration
    """Mean time between bursts, at least 1ms."""
    mean_burst: StepDuration
    """Mean length of a burst, at least 1ms."""


class TraceLoad(Entry):
    kind: Literal["trace"]
    """A recorded load from one file, which starts again at its end."""
    file: Annotated[str, Limits(1)]
    """File with one sample on each line."""
    interval: StepDuration = 300.0
    """Time for which a sample holds."""
    assumed_peak: Literal["together", "spread"] | None = None
    """Marks a peak whose time was not measured: the peaks of VMs are assumed to come `together`, or
    to be `spread`. See `fusion docs import-formats`."""


class TracesLoad(Entry):
    kind: Literal["traces"]
    """One VM for each trace in a set of recorded loads. See `fusion docs traces`."""
    folder: Annotated[str, Limits(1)]
    """Folder or file with the traces."""
    interval: StepDuration = 300.0
    """Time for which a sample holds. Default: that of the trace, or 300s for PlanetLab files, which
    have no times."""
    format: Literal["planetlab", "bitbrains", "azure", "huawei-east-1", "csv"] | None = None
    """Format of the traces. Default: recognised from the files."""
    percent: Percent = 10.0
    """Load of the VMs whose trace has none."""
    skip: DurationOrZero = 0.0
    """Time at the beginning of the traces that is left out."""
    length: Duration | None = None
    """Time after `skip` that is used, such as `24h`. Default: all."""


Load = Annotated[
    ConstantLoad | SineLoad | StepLoad | BurstsLoad | TraceLoad | TracesLoad,
    ChosenBy("kind"),
]
