"""Definition of an experiment: hypotheses, faults with selectors, aborts and expectations."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import StrEnum
from fnmatch import fnmatchcase

from fusion.chaos.experiment.figures import FIGURES
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import Parameters

#: Limit of the measurements that a run stores, so that its report stays readable.
MOST_SAMPLES = 20_000


class Comparison(StrEnum):
    """Comparison of a figure with its bound."""

    AT_LEAST = ">="
    AT_MOST = "<="
    EQUAL = "=="
    ABOVE = ">"
    BELOW = "<"

    @property
    def wants_more(self) -> bool:
        """Return whether larger values are better."""
        return self in (Comparison.AT_LEAST, Comparison.ABOVE)

    def holds(self, value: float, bound: float) -> bool:
        match self:
            case Comparison.AT_LEAST:
                return value >= bound
            case Comparison.AT_MOST:
                return value <= bound
            case Comparison.EQUAL:
                return value == bound
            case Comparison.ABOVE:
                return value > bound
            case Comparison.BELOW:
                return value < bound


@dataclass(frozen=True, slots=True)
class Condition:
    """A figure of ``fusion.chaos.experiment.figures`` with its bound.

    ``pattern`` restricts it to VMs or kinds of alarms; empty for all.
    """

    figure: str
    comparison: Comparison
    bound: float
    pattern: str = ""

    @property
    def is_upper_limit(self) -> bool:
        """Whether a value can be too large for it."""
        return not self.comparison.wants_more

    def holds(self, value: float) -> bool:
        return self.comparison.holds(value, self.bound)

    def misses_reaction(self, value: float | None) -> bool:
        """Return whether ``value`` breaks it by showing too little of what faults cause.

        A run without faults is expected to do that, as with ``moves >= 1``.
        """
        if value is None or self.holds(value):
            return False
        is_too_low = self.comparison.wants_more or value < self.bound
        return is_too_low != FIGURES[self.figure].is_health

    def __str__(self) -> str:
        of = f" of {self.pattern}" if self.pattern else ""
        return f"{self.figure}{of} {self.comparison} {self.bound:g}"


class When(StrEnum):
    """Time at which a hypothesis is checked (the modes of Litmus' probes)."""

    START = "start"  # before the first fault
    END = "end"  # after all faults have healed
    EDGE = "edge"  # both
    CONTINUOUS = "continuous"  # at every measurement
    ON_CHAOS = "on-chaos"  # at every measurement while a fault lasts


@dataclass(frozen=True, slots=True)
class Hypothesis:
    """A condition that should hold. It may fail continuously for ``tolerance_s`` before that
    counts.
    """

    name: str
    condition: Condition
    when: When = When.EDGE
    tolerance_s: float = 0.0


@dataclass(frozen=True, slots=True)
class Selector:
    """Selection of entities: by name, rack or role, or as the host of a VM. All given criteria must
    match. ``count`` or ``share`` of the matches are drawn from the seed.
    """

    names: tuple[str, ...] = ()
    rack: str = ""
    role: str = ""  # host, array, vrm, vm, gateway, datastore
    host_of: str = ""  # the host that has this VM when the fault begins
    count: int = 0  # 0: all
    share: float = 0.0  # 0: all
    leader_of: str = ""  # the VM that leads this service when the fault begins, or its host

    @property
    def depends_on_run(self) -> bool:
        """Whether its matches are only known when the fault begins."""
        return bool(self.host_of or self.leader_of)


@dataclass(frozen=True, slots=True)
class PlannedFault:
    """A fault that begins ``at_s`` after the first measurement; ``lasts_s`` is 0 if it has no
    duration.
    """

    name: str
    kind: FaultKind
    at_s: float
    lasts_s: float
    targets: Selector
    peers: Selector | None = None  # other ends of a fault of links
    parameters: Parameters = None  # peers are resolved when it begins
    to_the_end: bool = False  # it is only healed when the results have been read
    is_power_cut: bool = False  # see ``Fault.is_power_cut``

    @property
    def is_timed(self) -> bool:
        """See ``Fault.is_timed``."""
        return self.kind.spec.is_timed_by(self.lasts_s)

    @property
    def has_duration(self) -> bool:
        return self.kind.spec.has_duration or self.is_timed


#: Requests of operators: about VMs, and about hosts. VMs that have to leave a host migrate.
MIGRATE, START, HIBERNATE, WAKE = "migrate", "start", "hibernate", "wake"
VM_ACTIONS = (MIGRATE, START, HIBERNATE, WAKE)
HOST_ACTIONS = ("power_on", "power_off", "enter_maintenance", "exit_maintenance")
FAIL_OVER = "fail_over"
FAIL_BACK = "fail_back"
GROUP_ACTIONS = (FAIL_OVER, FAIL_BACK)
EXPAND = "expand"
EVACUATE = "evacuate"
DATASTORE_ACTIONS = (EXPAND, EVACUATE)
MOVE_VOLUME = "move_volume"
ADD_HOST, REMOVE_HOST = "host add", "host remove"
ROLL_HOSTS = "host maintenance roll"

#: Commands after which volumes may be elsewhere than in the datacenter file.
PLACING_VOLUMES = (
    *("datastore evacuate", "vm create", "vm clone", "vm migrate"),
    *("volume create", "volume copy", "volume migrate", "template create", "template deploy"),
)


@dataclass(frozen=True, slots=True)
class OrderedCommand:
    """The command that an order stands for, with the facts that its options imply."""

    #: Its name on the command line, such as ``host maintenance enter``.
    name: str = ""
    #: Its words after the target. The model passes them on, and does not read them.
    arguments: tuple[str, ...] = ()
    #: Whether it is a command for hosts that migrates their VMs.
    migrates_vms: bool = False
    #: Whether it shuts down all VMs of its host.
    shuts_down_vms: bool = False
    #: Names and patterns of the hosts of a rolling maintenance; none for whole clusters.
    rolled_hosts: tuple[str, ...] = ()
    #: Clusters to which a rolling maintenance is limited.
    rolled_clusters: tuple[str, ...] = ()

    @property
    def may_place_volumes(self) -> bool:
        """Whether volumes may be elsewhere afterwards than in the datacenter file."""
        return self.name in PLACING_VOLUMES

    @property
    def may_change_cluster(self) -> bool:
        """Whether its VM may be in another cluster afterwards."""
        return self.name == "vm migrate" and any(it.startswith("--to") for it in self.arguments)

    def rolls_host(self, host: str, cluster: str) -> bool:
        """Return whether it is a rolling maintenance that includes ``host`` of ``cluster``."""
        patterns, clusters = self.rolled_hosts, self.rolled_clusters
        if not patterns:
            return cluster in clusters
        is_named = any(fnmatchcase(host, pattern) for pattern in patterns)
        return is_named and (not clusters or cluster in clusters)


@dataclass(frozen=True, slots=True)
class ExperimentStep:
    """An order of an operator during the run. At most one of its four selectors is set.

    All fields but ``command`` have the order as its file has written it, and are keys of reports.
    """

    #: Time from the first measurement.
    at_s: float
    #: One of the short keys above, or the name of a command, such as ``vm snapshot create``.
    action: str
    vms: Selector | None = None
    hosts: Selector | None = None
    #: Whether its failure is only a result, and leaves the verdict as it is.
    may_fail: bool = False
    #: Groups of VMs that are copied to another site.
    groups: Selector | None = None
    datastores: Selector | None = None
    #: Devices by which ``expand`` enlarges a datastore.
    devices: tuple[str, ...] = ()
    #: Size to which ``expand`` enlarges a datastore; 0 if it has devices.
    size_bytes: int = 0
    #: Datastores that get the volumes of ``evacuate`` or ``move_volume``.
    to: tuple[str, ...] = ()
    #: Index of the volume that ``move_volume`` moves.
    volume: int = 0
    #: Words of a command after its target; none for a short key.
    arguments: tuple[str, ...] = ()
    #: The one form of both spellings, which is set when the file is read.
    command: OrderedCommand = field(default_factory=OrderedCommand)

    def about(self, role: PartyRole, targets: Selector) -> ExperimentStep:
        """Return this step with ``targets`` of the kind ``role``."""
        match role:
            case PartyRole.HOST:
                return replace(self, hosts=targets)
            case PartyRole.SITE_GROUP:
                return replace(self, groups=targets)
            case PartyRole.DATASTORE:
                return replace(self, datastores=targets)
        return replace(self, vms=targets)

    @property
    def is_command(self) -> bool:
        """Whether it was written as a command line, and not as a short key."""
        return " " in self.action

    @property
    def has_targets(self) -> bool:
        return any((self.vms, self.hosts, self.groups, self.datastores))

    @property
    def targets(self) -> Selector:
        return self.vms or self.hosts or self.groups or self.datastores or Selector()

    @property
    def role(self) -> PartyRole:
        """Kind of its targets."""
        if self.datastores:
            return PartyRole.DATASTORE
        if self.groups:
            return PartyRole.SITE_GROUP
        return PartyRole.HOST if self.hosts else PartyRole.VM


@dataclass(frozen=True, slots=True)
class Experiment:
    """A validated experiment. If it has faults, a control run of the same length without them
    precedes it.

    Times are emulated seconds: ``settle_s`` before the control, ``duration_s`` from the first
    measurement to the last, ``sample_every_s`` between two measurements.
    """

    name: str
    question: str
    scenario: str  # a packaged one, or the path of a datacenter file
    duration_s: float
    faults: tuple[PlannedFault, ...]
    hypotheses: tuple[Hypothesis, ...] = ()
    aborts: tuple[Condition, ...] = ()
    expectations: tuple[Condition, ...] = ()
    orders: tuple[ExperimentStep, ...] = ()
    settle_s: float = 30.0
    #: ``sample_every_s``, under its released name in ``report.json``. The file key is ``look``.
    look_s: float = 1.0
    seed: int = 1
    random_faults: bool = False  # adds those of the datacenter file, or the usual ones
    sources: dict[str, str] = field(default_factory=dict)  # SHA-256 of every input, by name
    live_expectations: tuple[Condition, ...] = ()
    #: Instant of a simulated world until which it settles and warms up, so that runs with and
    #: without some clusters begin alike; 0 to begin as soon as possible.
    ready_s: float = 0.0

    @property
    def sample_every_s(self) -> float:
        return self.look_s

    @property
    def has_faults(self) -> bool:
        return self.random_faults or bool(self.faults)

    @property
    def conditions(self) -> tuple[Condition, ...]:
        """Those of its hypotheses, and its expectations."""
        return (*(each.condition for each in self.hypotheses), *self.expectations)

    @property
    def can_run_exactly(self) -> bool:
        """Whether a run may store all of its measurements."""
        return self.duration_s / self.sample_every_s <= MOST_SAMPLES

    def for_live_world(self) -> Experiment:
        """Return a copy in which live expectations replace others on their figures and VMs."""
        live = self.live_expectations
        replaced = {(each.figure, each.pattern) for each in live}
        kept = (each for each in self.expectations if (each.figure, each.pattern) not in replaced)
        return replace(self, expectations=(*live, *kept), live_expectations=())
