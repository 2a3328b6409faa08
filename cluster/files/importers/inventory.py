"""Hosts, VMs and datastores of an export, independent of the program that wrote it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from fusion.base.names import format_names
from fusion.settings.platforms import NO_PLATFORM
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_count

if TYPE_CHECKING:
    from cluster.files.importers.storage_products import Product
    from cluster.files.traces.trace_set import Samples

#: Speed of cores where an export does not have it.
ASSUMED_MHZ = 2500

#: Place of assumptions on loads, in the section of VMs. Measured loads can replace them.
ASSUMED_LOADS = "loads"

#: Names in a sentence.
_MOST_NAMES = 3


@dataclass(slots=True, eq=False)
class Cluster:
    """Cluster with the settings that exports have.

    Here as below, ``group`` tells entries of equal names apart, and ``remarks`` follow the line of
    an entry in the file. ``unknown`` has the facts about it that answers have to name as missing.
    """

    name: str
    group: str = ""
    ha: bool = True
    drs: str = "off"  # off, manual or automatic
    power_management: str = "off"
    stops_isolated_vms: bool = False
    has_majority: bool = True  # of hosts that are on
    baseline: str = ""
    memory_ratio: float = 1.0  # memory of VMs for each byte of a host, if they may have more
    counts_used_memory: bool = False
    rules: list[Rule] = field(default_factory=list)
    unknown: set[UnknownKind] = field(default_factory=set)
    stated_hosts: int = 0  # their number according to the export; 0: it has none
    remarks: list[str] = field(default_factory=list)


@dataclass(slots=True, eq=False)
class Rule:
    """Rule for VMs that share a host, or avoid it."""

    name: str
    together: bool
    vms: list[Vm]
    strength: str = "should"


@dataclass(slots=True)
class Stated:
    """Sums that an export has for a host, beside the rows of its VMs; None where it has none."""

    used_mhz: float | None = None
    peak_mhz: float | None = None
    used_bytes: float | None = None
    running_vms: int | None = None
    vms: int | None = None  # running ones or all, depending on the version


@dataclass(slots=True, eq=False)
class Host:
    name: str
    cluster: Cluster
    sockets: int
    cores: int  # of each socket
    mhz: int
    memory_bytes: int
    rack: str = ""
    fault_domain: str = ""  # of a vSAN
    is_virtual: bool = False
    has_vsan: bool = False  # its hardware or its fault domain suggests one
    generation: str = ""
    power_class: str = ""  # class of its processors, from which its power follows
    start: bool = True
    stated: Stated = field(default_factory=Stated)
    has_unlisted_vms: bool = False  # that take memory, and do not run in the file
    dom0_bytes: int = 0  # that it uses beyond its VMs
    uncounted_bytes: int = 0  # that it uses beyond these and ``dom0_bytes``
    unknown: set[UnknownKind] = field(default_factory=set)
    group: str = ""
    remarks: list[str] = field(default_factory=list)

    @property
    def all_cores(self) -> int:
        return self.sockets * self.cores

    @property
    def room_bytes(self) -> int:
        """Physical memory for VMs."""
        return self.memory_bytes - self.dom0_bytes


@dataclass(slots=True, eq=False)
class Datastore:
    """Pool of a ``product``, datastore that ``is_local``, or else one of an array.

    Sizes are those of the export until pools are fitted, and then count data once. Without a
    capacity, one is assumed.
    """

    name: str
    capacity_bytes: int = 0
    used_bytes: int | None = None
    foreign_bytes: int = 0  # part of the used ones that clusters take which are left out
    array: str = ""
    product: Product | None = None
    is_local: bool = False
    replication_s: float = 0.0  # between copies to the local datastores of the same name
    hosts: list[Host] = field(default_factory=list)  # that reach it, or have its disks
    names_hosts: bool = False  # they are from the export, and not assumed
    stated_hosts: int = 0  # their number according to the export; 0: it has none
    spans_racks: bool = False  # its copies are in different racks
    not_modelled: list[str] = field(default_factory=list)
    unknown: set[UnknownKind] = field(default_factory=set)
    group: str = ""
    remarks: list[str] = field(default_factory=list)

    @property
    def has_one_host(self) -> bool:
        return self.stated_hosts == 1

    @property
    def is_on_array(self) -> bool:
        return self.product is None and not self.is_local

    @property
    def lacks_type(self) -> bool:
        return UnknownKind.TYPE in self.unknown

    def lacks(self, *properties: str) -> None:
        """Record properties of the real datastore that the model does not have, once."""
        self.not_modelled = list(dict.fromkeys([*self.not_modelled, *properties]))

    def move_to_array(self, *lacking: str) -> None:
        self.product, self.is_local = None, False
        self.not_modelled[:0] = lacking


@dataclass(frozen=True, slots=True)
class Volume:
    size_bytes: int
    datastore: Datastore | None = None
    thin: bool = True


@dataclass(slots=True, eq=False)
class Vm:
    """VM with its host there, if that is known. ``percent`` is its load, None if that is not.

    ``assumes_load`` is set where it follows from the load of hosts, and ``missing_host`` where the
    export has a VM without its host. ``identity`` is that of the program that runs it, and
    ``guest_name`` the name that its guest has in the network, with these IP ``addresses``.

    ``samples`` are measured loads in per cent, one for each interval of the inventory's loads, and
    ``trace`` is the file that has them. Where the export has no times, ``assumed_peak`` tells how
    the time of their peak was chosen.
    """

    name: str
    cluster: Cluster
    host: Host | None
    vcpus: int
    mhz: int
    memory_bytes: int
    start: bool
    percent: float | None = None
    assumes_load: bool = False
    missing_host: str = ""
    assumed_host: Host | None = None  # on which it starts, if it cannot start on ``host``
    identity: str = ""
    guest_name: str = ""
    addresses: tuple[str, ...] = ()
    has_made_up_name: bool = False  # its own was taken, or had no usable character
    samples: Samples | None = None
    trace: str = ""
    assumed_peak: str = ""
    is_pinned: bool = False  # only its host reaches one of its disks
    belongs_to_host: bool = False
    is_container: bool = False
    volumes: tuple[Volume, ...] = ()
    networks: tuple[str, ...] = ()
    ha: bool = True
    priority: str = "medium"
    on_guest_fault: str = ""  # empty: as on the platform
    used_bytes: float = 0.0  # of its memory; 0: not known
    reservation_bytes: int = 0
    limit_mhz: int = 0
    reservation_mhz: int = 0
    shares: int = 0
    unknown: set[UnknownKind] = field(default_factory=set)
    group: str = ""
    remarks: list[str] = field(default_factory=list)

    @property
    def first_host(self) -> Host | None:
        return self.assumed_host or self.host

    @property
    def stays_on_host(self) -> bool:
        """Whether it is pinned, and no other host has a copy of its disks."""
        return self.is_pinned and not all(each.replication_s for each in self.datastores)

    @property
    def datastores(self) -> list[Datastore]:
        return list(dict.fromkeys(it.datastore for it in self.volumes if it.datastore))

    @property
    def used_mhz(self) -> float:
        """Load in MHz, 0 if it is not known."""
        return (self.percent or 0.0) / 100 * self.vcpus * self.mhz

    def fits_on(self, host: Host) -> bool:
        return self.vcpus <= host.all_cores and self.memory_bytes <= host.memory_bytes

    @property
    def used_percent(self) -> float:
        """Used memory with two digits: it is of one instant, and equal VMs share forecasts."""
        percent = min(max(100 * self.used_bytes / self.memory_bytes, 0.1), 100.0)
        return float(f"{percent:.2g}")


@dataclass(frozen=True, slots=True)
class Manager:
    """vCenter or VRM of some ``clusters``. Unless it ``is_certain``, its ``vms`` are candidates."""

    platform: str
    clusters: frozenset[Cluster]
    vms: tuple[Vm, ...]
    is_certain: bool

    @property
    def title(self) -> str:
        return "vCenter" if self.platform == "vsphere" else "the VRM"


type Entry = Cluster | Host | Vm | Datastore

_NOUNS = {Cluster: "cluster", Host: "host", Vm: "VM", Datastore: "datastore"}
_SECTIONS = {Cluster: "clusters", Host: "hosts", Vm: "vms", Datastore: "storage"}


def counted(entries: Sequence[Entry]) -> str:
    """Return the number of entries of each kind, and the first names: ``2 VMs (db, web)``."""
    return ", ".join(
        f"{format_count(len(names), noun)} ({format_names(names, _MOST_NAMES)})"
        for kind, noun in _NOUNS.items()
        if (names := [each.name for each in entries if type(each) is kind])
    )


@dataclass(slots=True, eq=False)
class Skipped:
    """Rows of a sheet that are left out for one reason; in other exports, numbers of entries."""

    reason: str
    source: str
    noun: str
    rows: list[int] = field(default_factory=list)


@dataclass(slots=True, eq=False)
class ImportedInventory:
    """Content of an export.

    ``assumptions`` are sentences on what it lacks, by the key of the file to which they apply.
    Those among ``minor`` change details of answers, and not whether VMs survive a failure or fit.
    ``differences`` are sentences on sums of the export that its rows contradict.
    ``left_out`` has the entries with an HA setting that the file lacks, by that setting, and
    ``assumed_of`` those to which an assumption applies.
    ``omitted`` names hosts and datastores that were read, and that the file does not have.
    ``shared`` are sentences on what it shares with ``other_clusters``, which were not chosen.
    Measured loads begin at ``loads_from``, a date, and have a sample each ``loads_interval_s``.
    """

    name: str
    source: str
    platform: str = NO_PLATFORM
    #: Whether hosts restart VMs without the VRM; a setting of FusionCompute.
    has_host_autonomy: bool = False
    managers: list[Manager] = field(default_factory=list)
    #: VMs for ``vrm.vms``.
    manager_vms: list[Vm] = field(default_factory=list)
    clusters: list[Cluster] = field(default_factory=list)
    hosts: list[Host] = field(default_factory=list)
    vms: list[Vm] = field(default_factory=list)
    datastores: list[Datastore] = field(default_factory=list)
    skipped: dict[str, Skipped] = field(default_factory=dict)
    assumptions: dict[str, str] = field(default_factory=dict)
    minor: set[str] = field(default_factory=set)
    differences: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    omitted: list[str] = field(default_factory=list)
    left_out: dict[str, list[Entry]] = field(default_factory=dict)
    assumed_of: dict[str, list[Entry]] = field(default_factory=dict)
    loads_from: str = ""
    loads_interval_s: float = 0.0
    other_clusters: list[Cluster] = field(default_factory=list)
    shared: list[str] = field(default_factory=list)
    _counters: dict[str, Callable[[], str]] = field(default_factory=dict)

    @property
    def pools(self) -> list[Datastore]:
        return [each for each in self.datastores if each.product is not None]

    @property
    def decisive_assumptions(self) -> list[str]:
        """The assumptions that can reverse an answer."""
        return [sentence for sentence in self.assumptions if sentence not in self.minor]

    def vms_by_datastore(self) -> dict[Datastore, list[Vm]]:
        """Return all datastores, each with the VMs that have a volume on it."""
        found: dict[Datastore, list[Vm]] = {each: [] for each in self.datastores}
        for vm in self.vms:
            for datastore in vm.datastores:
                found[datastore].append(vm)
        return found

    def running_vms_by_host(self) -> dict[Host, list[Vm]]:
        """Return all hosts, each with the VMs that start on it."""
        found: dict[Host, list[Vm]] = {each: [] for each in self.hosts}
        for vm in self.vms:
            if vm.start and vm.first_host is not None:
                found[vm.first_host].append(vm)
        return found

    def skip(self, reason: str, source: str, row: int, noun: str = "rows") -> None:
        """Record a row that is left out."""
        self.skipped.setdefault(reason, Skipped(reason, source, noun)).rows.append(row)

    def assume(self, key: str, sentence: str, *, is_minor: bool = False) -> None:
        """Record an assumption on the values below ``key``, once."""
        self.assumptions[sentence] = key
        if is_minor:
            self.minor.add(sentence)

    def assume_counted(self, key: str, write: Callable[[], str], *, is_minor: bool = False) -> None:
        """Record an assumption that counts entries. ``write`` returns it, or "" if there are none.

        ``state_entries`` calls it again, since entries may be left out until then.
        """
        if sentence := write():
            self.assume(key, sentence, is_minor=is_minor)
            self._counters[sentence] = write

    def leave_out(self, entry: Entry, setting: str) -> None:
        """Record an HA setting of ``entry`` that the file will not have."""
        self.left_out.setdefault(setting, []).append(entry)

    def assume_of(self, entry: Entry, sentence: str, *, is_minor: bool = False) -> None:
        """Record an assumption on one entry; ``state_entries`` joins equal ones."""
        self.assumed_of.setdefault(sentence, []).append(entry)
        if is_minor:
            self.minor.add(sentence)

    def assume_state(self, entry: Host | Vm, state: str) -> None:
        """Record that ``entry`` has a ``state`` that is neither on nor off."""
        written = f"the state {state[:40]!r}" if state else "a missing state"
        sentence = f"{written} is treated as {'running' if entry.start else 'stopped'}"
        self.assume_of(entry, sentence, is_minor=not entry.start)
        entry.remarks.append(f"{state[:40] or 'no state'} in the export")

    def state_entries(self) -> None:
        """State the assumptions on single entries, once these have their final names."""
        recounted = {sentence: write() for sentence, write in self._counters.items()}
        self.assumptions = {recounted.get(it, it): key for it, key in self.assumptions.items()}
        self.assumptions.pop("", None)
        self.minor = {recounted.get(sentence, sentence) for sentence in self.minor}
        for sentence, entries in self.assumed_of.items():
            # A host that counts as stopped takes room from its cluster.
            is_minor = sentence in self.minor and not any(isinstance(it, Host) for it in entries)
            key = _SECTIONS[type(entries[0])]
            self.assume(key, f"{sentence}: {counted(entries)}", is_minor=is_minor)

    def state_power(self) -> None:
        """State how many hosts have a power that follows from their processors."""
        self.assume_counted("hosts", self._on_power, is_minor=True)

    def _on_power(self) -> str:
        known = sum(bool(host.power_class) for host in self.hosts)
        if not known:
            return ""
        return (
            f"the power curve is estimated from the CPU type for {known:,} of "
            f"{format_count(len(self.hosts), 'host')}; enter the watts if you have measured them"
        )

    def state_missing_hosts(self, remedy: str) -> None:
        """State how many VMs run on hosts that the export does not have."""
        self.assume_counted("vms", lambda: self._on_missing_hosts(remedy))

    def _on_missing_hosts(self, remedy: str) -> str:
        without = [vm for vm in self.vms if vm.missing_host]
        if not without:
            return ""
        names = format_names(list(dict.fromkeys(vm.missing_host for vm in without)), _MOST_NAMES)
        return (
            f"{len(without):,} of {format_count(len(self.vms), 'VM')} have no initial host, "
            f"because their hosts aren't in the export ({names}); {remedy}"
        )

    def assume_of_vms(self, key: str, sentence: str, vms: Sequence[Vm]) -> None:
        """Record an assumption with the number of its ``vms``, if there are any."""

        def write() -> str:
            count = len(set(vms).intersection(self.vms))
            return f"{sentence} ({count:,})" if count else ""

        self.assume_counted(key, write)
