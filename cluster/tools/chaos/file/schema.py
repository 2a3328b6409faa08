"""Schema of experiment files."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import did_you_mean, shown
from cluster.files.datacenter.schema.program_schema import ClientCommand
from cluster.files.datacenter.schema.readers import After, Before, Limits, Parsed
from cluster.files.datacenter.schema.values import (
    Capacity,
    Count,
    Duration,
    DurationOrZero,
    Name,
    Whole,
    listed,
    quantity,
)
from cluster.tools.chaos.file.conditions import parse_condition
from fusion.chaos.experiment.spec import Condition, When
from fusion.errors import InvalidInput
from fusion.units import parse_share


def _selector(value: object) -> object:
    """Return the selector that a name or a list of names is short for."""
    return {"names": value} if isinstance(value, str | list) else value


def _when(value: object) -> When:
    try:
        return When(str(value))
    except ValueError:
        raise InvalidInput(
            f"{shown(value)} is not a time to check a hypothesis; "
            f"{did_you_mean(str(value), list(When))}"
        ) from None


Written = Annotated[Condition, Parsed(parse_condition)]
Role = (
    Literal["host", "array", "vrm", "vm", "gateway", "arbiter", "datastore"]
    | Literal["uplink", "physical_switch", "vrm_node", "array_node", "site"]
)


class SelectorEntry(Entry):
    """A selector; ``names`` may have wildcards: ``cna-*``."""

    names: Annotated[list[str], Before(listed), Limits(1)] | None = None
    rack: str | None = None
    role: Role | None = None
    host_of: str | None = None
    count: Count | None = None
    share: Annotated[float, Parsed(quantity(parse_share, positive=True))] | None = None


Selected = Annotated[SelectorEntry, Before(_selector)]


class FaultEntry(Entry, others=True):
    """A fault; the parameters of its kind are further keys (``expansion``)."""

    name: Name | None = None
    kind: str
    at: DurationOrZero = 0.0
    lasts: DurationOrZero = 0.0
    targets: Selected | None = None
    peers: Selected | None = None


class OrderEntry(Entry):
    """A request of an operator; a command in ``do``, or one of the keys after ``targets``."""

    at: DurationOrZero = 0.0
    may_fail: bool = False
    do: str | None = None
    targets: Selected | None = None  # in place of those in ``do``
    migrate: Selected | None = None
    start: Selected | None = None
    hibernate: Selected | None = None
    wake: Selected | None = None
    power_on: Selected | None = None
    power_off: Selected | None = None
    enter_maintenance: Selected | None = None
    exit_maintenance: Selected | None = None
    fail_over: Selected | None = None
    fail_back: Selected | None = None
    evacuate: Selected | None = None
    expand: Selected | None = None
    # For ``expand``, one of:
    device: Annotated[list[Name], Before(listed), Limits(1)] | None = None
    size: Capacity | None = None
    move_volume: Selected | None = None
    volume: Annotated[Whole, Limits(0)] | None = None
    to: Annotated[list[Name], Before(listed), Limits(1)] | None = None  # also for ``evacuate``


def _hypothesis(value: object) -> object:
    """Return the hypothesis that a condition alone is short for."""
    return {"that": value} if isinstance(value, str) else value


class HypothesisEntry(Entry):
    name: str | None = None
    that: Written
    when: Annotated[When, Parsed(_when)] = When.EDGE
    tolerance: DurationOrZero = 0.0


class CheckEntry(Entry):
    """A command among the clients at the end."""

    name: Name
    run: ClientCommand
    timeout: Duration = 30.0


def _one_line(value: str) -> str:
    return " ".join(value.split())


#: Keys of the datacenter file that experiments can have, in place of those of their datacenter.
REPLACING = (
    *("clients", "clusters", "guest_clusters", "heartbeat", "hosts", "vms"),
    *("networks", "probes", "security_groups", "services", "traffic"),
)


class ExperimentFile(Entry):
    """The whole file. The keys in ``REPLACING`` are checked with the datacenter."""

    experiment: Name
    question: Annotated[str, After(_one_line), Limits(1)]
    scenario: str | None = None
    datacenter: str | None = None
    datasets: str | None = None
    clients: Any = None
    clusters: Any = None
    guest_clusters: Any = None
    heartbeat: Any = None
    hosts: Any = None
    vms: Any = None
    networks: Any = None
    probes: Any = None
    security_groups: Any = None
    services: Any = None
    traffic: Any = None
    seed: Annotated[Whole, Limits(0)] = 1
    settle: DurationOrZero = 30.0
    duration: Duration
    look: Duration = 1.0
    hypotheses: list[Annotated[HypothesisEntry, Before(_hypothesis)]] = []
    faults: list[FaultEntry] = []
    random_faults: bool = False
    orders: list[OrderEntry] = []
    aborts: list[Written] = []
    expectations: list[Written] = []
    live_expectations: list[Written] = []
    checks: list[CheckEntry] = []

    def replaced(self) -> dict[str, Any]:
        """Return the values that replace those of the datacenter, by key."""
        written = {key: getattr(self, key) for key in REPLACING}
        return {key: value for key, value in written.items() if value is not None}
