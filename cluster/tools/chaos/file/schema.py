"""Schema of experiment files."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import did_you_mean, shown
from cluster.files.datacenter.schema.program_schema import ClientCommand
from cluster.files.datacenter.schema.readers import After, Before, Limits, Parsed, one_of
from cluster.files.datacenter.schema.values import (
    Capacity,
    Count,
    Duration,
    DurationOrZero,
    Name,
    Reference,
    Whole,
    listed,
    quantity,
)
from cluster.files.datacenter.schema.written import ShareText
from cluster.tools.chaos.file.conditions import WrittenCondition, parse_condition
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
            f"{shown(value)} is not a valid time to check a hypothesis; "
            f"{did_you_mean(str(value), list(When))}"
        ) from None


Written = Annotated[Condition, Parsed(parse_condition, WrittenCondition)]
Role = (
    Literal["host", "array", "vrm", "vm", "gateway", "arbiter", "datastore"]
    | Literal["uplink", "physical_switch", "vrm_node", "array_node", "site"]
)


class SelectorEntry(Entry):
    """A selector; ``names`` may have wildcards: ``cna-*``."""

    names: Annotated[list[Reference], Before(listed), Limits(1)] | None = None
    """Names, which can contain wildcards such as `cna-*`. You can also use a name or a list instead
    of the whole selector."""
    rack: str | None = None
    """Selects only within this rack."""
    role: Role | None = None
    """Kind of component to select."""
    host_of: Reference | None = None
    """Selects the host that is running this VM when the fault is injected, or the host of this
    guest cluster's active member."""
    leader_of: Reference | None = None
    """Selects the VM that leads this service when the fault is injected. For a host or link fault,
    selects that VM's host."""
    count: Count | None = None
    """How many of the matching components to pick at random, based on the seed. Default: all."""
    share: Annotated[float, Parsed(quantity(parse_share, positive=True), ShareText)] | None = None
    """Instead of `count`: the share of matching components to pick. Default: all."""


Selected = Annotated[SelectorEntry, Before(_selector, str | list[str])]


class FaultEntry(Entry, others=True):
    """A fault. Its kind's parameters are additional keys (``expansion``)."""

    name: Name | None = None
    """Name of the fault in reports. Default: its kind with a number."""
    kind: str
    """The fault kind. Some kinds have additional keys. See `fusion docs faults`."""
    at: DurationOrZero = 0.0
    """When the fault is injected, counted from the first sample."""
    lasts: DurationOrZero = 0.0
    """How long until the fault is healed. Default: it lasts until the end of the experiment."""
    targets: Selected | None = None
    """Hosts, VMs or other components that the fault affects. Default: required, except for VRM and
    gateway faults."""
    peers: Selected | None = None
    """For link faults: the components at the other end. Default: all others."""


class OrderEntry(Entry):
    """An operation: a command in ``do``, or one of the keys after ``targets``."""

    at: DurationOrZero = 0.0
    """When the operation starts, counted from the first sample."""
    may_fail: bool = False
    """Allows the operation to be refused, to fail or not to finish. Otherwise, any of these makes
    the experiment inconclusive, and an obstacle such as a rule or a lack of capacity fails an upper
    limit on ``orders_s``."""
    do: Reference | None = None
    """Any command that changes a running datacenter, as you would type it in a terminal, such as
    `vm stop web-01`. An operation has either `do` or one of the action keys."""
    targets: Selected | None = None
    """For `do`: selects the command's targets, instead of naming them in the command."""
    migrate: Selected | None = None
    """VMs to migrate to hosts that the VRM chooses."""
    start: Selected | None = None
    """VMs to start."""
    hibernate: Selected | None = None
    """VMs to hibernate."""
    wake: Selected | None = None
    """Hibernated VMs to wake. Running VMs are left as they are."""
    power_on: Selected | None = None
    """Hosts to power on."""
    power_off: Selected | None = None
    """Hosts to power off, after migrating their VMs."""
    enter_maintenance: Selected | None = None
    """Hosts to put in maintenance mode, after migrating their VMs."""
    exit_maintenance: Selected | None = None
    """Hosts to take out of maintenance mode."""
    fail_over: Selected | None = None
    """Site groups to fail over to the second site."""
    fail_back: Selected | None = None
    """Site groups to fail back to the first site."""
    evacuate: Selected | None = None
    """Datastores to move all volumes off. They stop accepting new volumes."""
    expand: Selected | None = None
    """Datastores to expand, by a `device` or to a `size`."""
    device: Annotated[list[Name], Before(listed), Limits(1)] | None = None
    """For `expand`: free devices to add."""
    size: Capacity | None = None
    """For `expand`: the new capacity."""
    move_volume: Selected | None = None
    """VMs that each have one volume moved to the datastore in `to`."""
    volume: Annotated[Whole, Limits(0)] | None = None
    """For `move_volume`: index of the volume. Default: `0`."""
    to: Annotated[list[Name], Before(listed), Limits(1)] | None = None
    """For `move_volume` and `evacuate`: the destination datastores. Default: any, for an
    evacuation."""


def _hypothesis(value: object) -> object:
    """Return the hypothesis that a condition alone is short for."""
    return {"that": value} if isinstance(value, str) else value


class HypothesisEntry(Entry):
    name: str | None = None
    """Name of the hypothesis in reports. Default: its condition."""
    that: Written
    """A condition on a measurement that is sampled repeatedly, such as `vms_running_share >=
    95%`."""
    when: Annotated[When, Parsed(_when, one_of(When))] = When.EDGE
    """When the condition must be met: at the `start`, at the `end`, at both (`edge`), at every
    sample (`continuous`), or while a fault is active (`on-chaos`)."""
    tolerance: DurationOrZero = 0.0
    """How long the condition may fail continuously before that counts as a failure."""


class CheckEntry(Entry):
    """A command that runs alongside the clients at the end."""

    name: Name
    """Name of the check."""
    run: ClientCommand
    """The command, as a list of words. It runs alongside the clients, and is expected to exit with
    0."""
    timeout: Duration = 30.0
    """How long the check may run before it fails."""


def _one_line(value: str) -> str:
    return " ".join(value.split())


#: Keys of the datacenter file that experiments can have, in place of those of their datacenter.
REPLACING = (
    *("clients", "clusters", "guest_clusters", "heartbeat", "hosts", "vms"),
    *("networks", "platform", "probes", "security_groups", "services", "traffic"),
)


class ExperimentFile(Entry):
    """The whole file. The keys in ``REPLACING`` are checked with the datacenter."""

    experiment: Name
    """Name of the experiment. Default: the file name without its extension."""
    question: Annotated[str, After(_one_line), Limits(1)]
    """The question that the experiment answers, in one sentence. Reports start with it."""
    scenario: str | None = None
    """Name of a packaged datacenter, such as `demo`. An experiment needs `scenario` or
    `datacenter`."""
    datacenter: str | None = None
    """Path to a datacenter file, relative to this file's folder."""
    datasets: str | None = None
    """Folder with the datacenter's traces. Default: the datacenter file's folder."""
    clients: Any = None
    """Replaces `clients` in the datacenter file. Default: as in that file."""
    clusters: Any = None
    """Replaces `clusters` in the datacenter file. Default: as in that file."""
    guest_clusters: Any = None
    """Replaces `guest_clusters` in the datacenter file. Default: as in that file."""
    heartbeat: Any = None
    """Replaces `heartbeat` in the datacenter file. Default: as in that file."""
    hosts: Any = None
    """Replaces `hosts` in the datacenter file. Default: as in that file."""
    platform: Any = None
    """Replaces `platform` in the datacenter file. Default: as in that file."""
    vms: Any = None
    """Replaces `vms` in the datacenter file. Default: as in that file."""
    networks: Any = None
    """Replaces `networks` in the datacenter file. Default: as in that file."""
    probes: Any = None
    """Replaces `probes` in the datacenter file. Default: as in that file."""
    security_groups: Any = None
    """Replaces `security_groups` in the datacenter file. Default: as in that file."""
    services: Any = None
    """Replaces `services` in the datacenter file. Default: as in that file."""
    traffic: Any = None
    """Replaces `traffic` in the datacenter file. Default: as in that file."""
    seed: Annotated[Whole, Limits(0)] = 1
    """Seed for everything random, including the choice of targets."""
    settle: DurationOrZero = 30.0
    """How long to wait after all VMs are running before taking the first sample."""
    duration: Duration
    """Time from the first sample to the last."""
    look: Duration = 1.0
    """Time between samples."""
    hypotheses: list[Annotated[HypothesisEntry, Before(_hypothesis, WrittenCondition)]] = []
    """Conditions on the steady state, checked before, during or after the faults. An entry can be
    just a condition."""
    faults: list[FaultEntry] = []
    """Faults to inject."""
    random_faults: bool = False
    """Adds the datacenter file's random faults, or the default ones if it doesn't define any."""
    orders: list[OrderEntry] = []
    """Operations that an operator runs during the experiment."""
    aborts: list[Written] = []
    """Conditions that abort the experiment as soon as one of them is met, such as `hosts_normal <=
    2`."""
    expectations: list[Written] = []
    """Conditions on the outcome, such as `downtime_s <= 1m`. They are checked at the end. Without
    any conditions, the experiment just reports what happened."""
    live_expectations: list[Written] = []
    """Conditions for a live datacenter, whose processes also have to wait for a CPU. There, they
    replace the `expectations` on the same measurement and VMs."""
    checks: list[CheckEntry] = []
    """Commands that check real programs at the end. See `fusion docs programs`."""

    def replaced(self) -> dict[str, Any]:
        """Return the values that replace those of the datacenter, by key."""
        written = {key: getattr(self, key) for key in REPLACING}
        return {key: value for key, value in written.items() if value is not None}
