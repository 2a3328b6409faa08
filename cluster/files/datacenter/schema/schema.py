"""Schema of a datacenter file: its keys, and the form of each value.

Values are checked separately here; ``checks`` has the rules for several entries together.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import Entry, like
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Before, ChosenBy, Limits, Parsed
from cluster.files.datacenter.schema.values import (
    MAX_COUNT,
    CoreSpeed,
    Count,
    CpuLimit,
    CpuReservation,
    Duration,
    DurationOrZero,
    GuestMemory,
    HostMemory,
    LinkRate,
    MemoryOrZero,
    Name,
    NamePattern,
    Number,
    Percent,
    PercentAboveZero,
    StepDuration,
    Whole,
    given,
    listed,
    lower,
    number,
    quantity,
)
from fusion import spec
from fusion.base.calendar import DEFAULT_START
from fusion.errors import InvalidInput
from fusion.hosts.compute.power_classes import CLASSES, is_class
from fusion.hosts.numa.rules import MOST_NODES
from fusion.units import parse_offset

if TYPE_CHECKING:  # files load what they have keys for
    from cluster.files.datacenter.schema import (
        alarm_schema,
        balancing_schema,
        disk_schema,
        fault_schema,
        fault_tolerance_schema,
        gpu_schema,
        guest_cluster_schema,
        hibernation_schema,
        hot_plug_schema,
        memory_schema,
        migration_schema,
        network_schema,
        numa_schema,
        processor_schema,
        program_schema,
        service_schema,
        site_schema,
        storage_schema,
        study_schema,
        traffic_schema,
    )


def _dom0(value: object) -> object:
    if value == "none":
        return {"vcpus": 0, "memory": 0}
    if not isinstance(value, dict):
        raise InvalidInput("write none, or a mapping such as {vcpus: 2, memory: 3GiB}")
    return value


#: Number of points of a power curve, at 0, 10, …, 100 % load.
POWER_POINTS = 11


def _power(value: object) -> tuple[tuple[float, ...], ...] | str:
    if isinstance(value, str) and is_class(value):
        return value
    if isinstance(value, str) and value.isalpha():
        from fusion.base.names import suggestion

        hint = suggestion(value, CLASSES, f"write {', '.join(CLASSES)}, or the watts")
        raise InvalidInput(
            f"{shown(value)} is not a CPU generation with a known power consumption; {hint}"
        )
    if isinstance(value, list) and value and all(isinstance(each, list) for each in value):
        return tuple(_curve(each) for each in value)
    return (_curve(value),)


def _curve(value: object) -> tuple[float, ...]:
    if not isinstance(value, list) or len(value) != POWER_POINTS:
        raise InvalidInput(
            f"{shown(value)} is not a power curve; write {POWER_POINTS} numbers, the watts at "
            "0, 10, ..., 100 % load, or the class of the processors, such as icelake"
        )
    return tuple(_watts(each) for each in value)


def _watts(value: object) -> float:
    watts = number(value)
    if isinstance(watts, bool) or not isinstance(watts, int | float) or not 0 <= watts < math.inf:
        raise InvalidInput(f"{shown(value)} is not a number of watts; write 0 or more")
    return float(watts)


def _phase(value: object) -> object:
    return value if value == "spread" else quantity(parse_offset)(value)


def _virtualization(value: object) -> object:
    if value != "hvm":
        raise InvalidInput(
            f"{shown(value)} is refused: only hardware-virtualised guests (hvm) exist, as "
            "FusionCompute supports full virtualisation only (white paper 3.2.1); "
            "write hvm or leave it out"
        )
    return value


def _misses(value: object) -> object:
    if value == 1 and value is not True:
        raise InvalidInput(
            "1 makes a timeout of one heartbeat, so every late one would count as a failure; "
            "misses * interval >= 2 * interval must hold: write at least 2"
        )
    return value


#: Profile of VMs without ``memory_profile``.
DEFAULT_PROFILE = "idle-linux"

#: Clock speed of hosts without ``mhz``, and speed of network cards without ``link``.
DEFAULT_MHZ, DEFAULT_LINK_BPS = 2600.0, 10e9

DEFAULT_MIGRATION_BPS = spec.HostSpec("", "", "", 1, 1, 0.0, 0).migration_bps


class Heartbeat(Entry):
    interval: Duration = 1.0
    misses: Annotated[Whole, Before(_misses), Limits(2, 1000)] = 3
    detector: Literal["fixed", "phi"] = "fixed"
    phi: Annotated[Number, Limits(above=0, most=100)] = spec.DetectorSpec().phi


class ClusterLimits(Entry):
    memory: PercentAboveZero = 100.0
    vcpus_per_core: Annotated[Number, Limits(above=0)] = math.inf


class Cluster(Entry):
    name: Name
    placement: Literal["balance", "pack"] = "balance"
    ha: bool = True
    drs: balancing_schema.BalancingOrSwitch = like({"automation": "off"})
    power_management: balancing_schema.PowerManagementOrSwitch = like({"automation": "off"})
    rules: list[balancing_schema.Rule] = []
    memory_overcommit: memory_schema.OvercommitOrSwitch = None
    host_numa: bool = True
    guest_numa: bool = False
    cpu_baseline: str = ""
    policy: str | None = None
    admission: storage_schema.Admission = None
    isolation_response: Literal["leave-running", "stop"] = "leave-running"
    storage_fault: Literal["wait", "restart"] = "wait"
    restarts_per_host: Annotated[Whole, Limits(1, 1000)] = 8
    protected_vms_per_host: Annotated[Whole, Limits(1, 1000)] = 4
    protected_vcpus_per_host: Annotated[Whole, Limits(1, 10_000)] = 8
    migration: migration_schema.Migration = like({})
    limits: ClusterLimits = ClusterLimits()


class Flavour(Entry):
    vcpus: Annotated[Whole, Limits(1, 1024)]
    mhz: CoreSpeed = 0.0
    memory: GuestMemory


class Nic(Entry):
    name: Name
    link: LinkRate = DEFAULT_LINK_BPS
    planes: Annotated[list[Literal["management", "storage", "migration"]], Before(listed)] = []


class Dom0(Entry):
    vcpus: Annotated[Whole, Limits(0, 1024)] = spec.Dom0().vcpus
    memory: MemoryOrZero = spec.Dom0().memory_bytes


class HostGroup(Entry):
    name: NamePattern
    cluster: Name | None = None
    count: Count = 1
    first: Annotated[Whole, Limits(0, 10**9)] = 1
    rack: Name = "rack-1"
    sockets: Annotated[Whole, Limits(1, 64)] = 1
    cores: Annotated[Whole, Limits(1, 1024)]
    mhz: Annotated[list[CoreSpeed], Before(listed), Limits(1)] = [DEFAULT_MHZ]
    memory: HostMemory
    numa_nodes: Annotated[Whole, Limits(1, MOST_NODES)] = 1
    nics: list[Nic] = [Nic(name="eth0")]
    dom0: Annotated[Dom0, Before(_dom0)] = Dom0()
    cpu_generation: str = ""
    power: Annotated[tuple[tuple[float, ...], ...] | str, Parsed(_power)] = ()
    migration_network: migration_schema.MigrationNetwork = DEFAULT_MIGRATION_BPS
    networks: Annotated[list[Name], Limits(1)] | None = None
    boot: DurationOrZero = 0.0
    start: bool = True
    threads_per_core: processor_schema.ThreadsPerCore = 1
    scheduler: processor_schema.SchedulerOrSwitch = None
    nested_paging_cost: processor_schema.NestedPagingCost = 0.0
    gpus: gpu_schema.Gpus | None = None


class ConstantLoad(Entry):
    kind: Literal["constant"] = "constant"
    percent: Percent
    assumed: bool = False  # nobody has measured it


class SineLoad(Entry):
    kind: Literal["sine"]
    mean: Percent
    amplitude: Percent
    period: Duration
    phase: Annotated[float | Literal["spread"], Parsed(_phase)] = 0.0


class Level(Entry):
    at: DurationOrZero
    percent: Percent


class StepLoad(Entry):
    kind: Literal["step"]
    levels: Annotated[list[Level], Limits(1)]


class BurstsLoad(Entry):
    kind: Literal["bursts"]
    base: Percent
    peak: Percent
    mean_gap: StepDuration
    mean_burst: StepDuration


class TraceLoad(Entry):
    kind: Literal["trace"]
    file: Annotated[str, Limits(1)]
    interval: StepDuration = 300.0
    assumed_peak: Literal["together", "spread"] | None = None  # nobody has measured its time


class TracesLoad(Entry):
    kind: Literal["traces"]
    folder: Annotated[str, Limits(1)]
    interval: StepDuration = 300.0
    format: Literal["planetlab", "bitbrains", "azure", "huawei-east-1", "csv"] | None = None
    percent: Percent = 10.0
    skip: DurationOrZero = 0.0
    length: Duration | None = None


Load = Annotated[
    ConstantLoad | SineLoad | StepLoad | BurstsLoad | TraceLoad | TracesLoad,
    ChosenBy("kind"),
]


class CpuQos(Entry):
    limit: CpuLimit | None = None
    shares: Annotated[Whole, Limits(1, 2**32 - 1)] | None = None
    reservation: CpuReservation = 0.0
    scheduling: Annotated[Literal["normal", "realtime"], Before(lower)] = "normal"


class VmGroup(Entry):
    name: NamePattern
    cluster: Name | None = None
    count: Count | None = None
    first: Annotated[Whole, Limits(0, 10**9)] = 1
    flavour: str | None = None
    flavours: Annotated[list[str], Limits(1)] | None = None
    vcpus: Annotated[Whole, Limits(1, 1024)] | None = None
    mhz: CoreSpeed | None = None
    memory: GuestMemory | None = None
    workload: Load = ConstantLoad(percent=10.0, assumed=True)
    cpu: CpuQos = CpuQos()
    start: bool = True
    boot: DurationOrZero = 10.0
    shutdown: DurationOrZero = 5.0
    virtualization: Annotated[Any, Parsed(_virtualization)] = "hvm"
    volumes: Annotated[list[storage_schema.Volume], Limits(1, 64)] | None = None
    ha: bool = True
    restart_priority: Literal["high", "medium", "low"] = "medium"
    memory_profile: str = DEFAULT_PROFILE
    nics: list[network_schema.Vnic] = []
    gpu: Annotated[str, Limits(1)] | None = None
    gpu_shared: bool = False
    gpu_load: Percent = 50.0
    pinned_to: Name | None = None
    initial_host: Annotated[list[Name], Before(listed), Limits(1)] | None = None
    created_at: DurationOrZero = 0.0
    deleted_at: Duration | None = None
    disk: disk_schema.DiskLoadOrProfile | None = None
    disk_device: Annotated[Literal["virtio", "emulated", "passthrough"], Before(lower)] = "virtio"
    hibernation: hibernation_schema.Hibernation = like({})
    fault_tolerance: fault_tolerance_schema.FaultToleranceOrSwitch = None
    memory_reservation: memory_schema.MemoryReservation = like("0%")
    numa: numa_schema.NumaOrNodes = like({})
    guest: hot_plug_schema.Guest = "linux"
    auto_scale: hot_plug_schema.AutoScale = None
    on_guest_fault: Literal["restart", "stop", "leave", "failover"] = "restart"
    program: Annotated[program_schema.Program | None, Before(given)] = None


class Vrm(Entry):
    standby: bool = False


class DatacenterFile(Entry):
    datacenter: Name
    seed: Annotated[Whole, Limits(0, 2**63 - 1)] = 1
    speed: Annotated[Number, Limits(above=0)] = 1.0
    starts_at: balancing_schema.Date = DEFAULT_START
    tick: Duration | None = None
    heartbeat: Heartbeat = Heartbeat()
    vrm: Vrm = Vrm()
    hosts_per_actor: Annotated[Whole, Limits(1, MAX_COUNT)] = 1
    first_port: Annotated[Whole, Limits(1024, 65535)] | None = None
    clusters: Annotated[list[Cluster], Limits(1)] = [Cluster(name="default")]
    flavours: dict[Name, Flavour] = {}
    hosts: Annotated[list[HostGroup], Limits(1)]
    vms: list[VmGroup] = []
    memory_profiles: dict[Name, migration_schema.MemoryProfile] = {}
    data_plane: migration_schema.DataPlane = like({})
    storage: storage_schema.Storage = like({})
    guest_clusters: list[guest_cluster_schema.GuestCluster] = []
    clients: list[storage_schema.Client] = []
    networks: Annotated[network_schema.Networks | None, Before(given)] = None
    security_groups: list[network_schema.SecurityGroup] = []
    traffic: list[traffic_schema.Traffic] = []
    services: list[service_schema.Service] = []
    probes: list[program_schema.Probe] = []
    client_environment: program_schema.ClientEnvironment = {}
    faults: Annotated[fault_schema.Faults | None, Before(given)] = None
    failure_rates: Annotated[fault_schema.Faults | None, Before(given)] = None
    alarms: alarm_schema.AlarmReceivers = like({})
    study: Annotated[study_schema.Study | None, Before(given)] = None
    second_site: Annotated[site_schema.SecondSite | None, Before(given)] = None
    site_groups: list[site_schema.SiteGroup] = []

    @property
    def has_switch(self) -> bool:
        """Whether there is a distributed switch, which traffic needs, too."""
        return self.networks is not None or bool(self.security_groups or self.traffic)

    @property
    def has_programs(self) -> bool:
        """Whether anything real would run."""
        return bool(self.probes) or any(group.program is not None for group in self.vms)
