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
    """Load as a percentage of the VM's vCPUs × MHz."""
    assumed: bool = False
    """Marks a load that wasn't measured, or was measured only once, so that `fusion study` doesn't
    report a VM as oversized because of it."""


class SineLoad(Entry):
    kind: Literal["sine"]
    """A load of `mean + amplitude · sin(2π · (t + phase) / period)`, kept between 0 and 100 %."""
    mean: Percent
    """Mean load."""
    amplitude: Percent
    """Maximum deviation from the mean load."""
    period: Duration
    """Length of a cycle, such as `24h`."""
    phase: Annotated[float | Literal["spread"], Parsed(_phase, OffsetText | Literal["spread"])] = (
        0.0
    )
    """Time shift, which can be negative. `spread` distributes the phases evenly across the group's
    VMs."""


class Level(Entry):
    at: DurationOrZero
    """How long after launch the level starts."""
    percent: Percent
    """Load from that time on."""


class StepLoad(Entry):
    kind: Literal["step"]
    """A load that changes in steps."""
    levels: Annotated[list[Level], Limits(1)]
    """Load levels in chronological order. The first level also applies before its `at`."""


class BurstsLoad(Entry):
    kind: Literal["bursts"]
    """A base load with random bursts. Gap and burst lengths are exponentially distributed and
    depend on the seed."""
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
    """A recorded load from one file, played in a loop."""
    file: Annotated[str, Limits(1)]
    """File with one sample per line."""
    interval: StepDuration = 300.0
    """How long each sample lasts."""
    assumed_peak: Literal["together", "spread"] | None = None
    """Marks a peak whose time wasn't measured: the VMs' peaks are assumed to occur `together` or be
    `spread` out. See `fusion docs import`."""


class TracesLoad(Entry):
    kind: Literal["traces"]
    """One VM for each trace in a set of recorded loads. See `fusion docs study`."""
    folder: Annotated[str, Limits(1)]
    """Folder or file containing the traces."""
    interval: StepDuration = 300.0
    """How long each sample lasts. Default: taken from the trace, or 300s for PlanetLab files, which
    don't have timestamps."""
    format: Literal["planetlab", "bitbrains", "azure", "huawei-east-1", "csv"] | None = None
    """Trace format. Default: detected from the files."""
    encoding: Annotated[str, Limits(1)] | None = None
    """Encoding of files without a byte-order mark, such as `cp1252` or `gbk`. Default: UTF-8."""
    percent: Percent = 10.0
    """Load for VMs whose trace doesn't include one."""
    skip: DurationOrZero = 0.0
    """How much to skip at the start of the traces."""
    length: Duration | None = None
    """How much of the traces to use after `skip`, such as `24h`. Default: all."""


Load = Annotated[
    ConstantLoad | SineLoad | StepLoad | BurstsLoad | TraceLoad | TracesLoad,
    ChosenBy("kind"),
]
