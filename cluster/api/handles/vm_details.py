"""Attributes of VMs."""

from __future__ import annotations

from cluster.api.handles.ft_records import FtPair
from cluster.api.handles.program_records import ProgramSummary
from cluster.api.handles.records import Fields, Record, Records
from cluster.api.operations.vm_settings import SchedulingClass
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.hibernation import WakeOnRequest
from fusion.settings.hot_plug import GuestSystem
from fusion.settings.vnics import VnicKind
from fusion.spec import RestartPriority
from fusion.vms.states import VmState

__all__ = [
    "AutoScale",
    "DiskDevice",
    "GuestFaultResponse",
    "GuestSystem",
    "Hibernation",
    "PendingChanges",
    "RestartPriority",
    "SchedulingClass",
    "VmDetails",
    "VmNic",
    "VmState",
    "VnicKind",
    "WakeOnRequest",
    "Workload",
    "WorkloadLevel",
]


class WorkloadLevel(Record):
    """One level of a ``step`` workload."""

    from_s: float
    percent: float


class Workload(Record):
    """A guest's CPU load, in percent of its vCPUs. Values that don't apply to its kind are None."""

    #: ``constant``, ``sine``, ``step``, ``bursts``, ``trace`` or ``none``.
    kind: str
    percent: float | None
    mean_percent: float | None
    amplitude_percent: float | None
    period_s: float | None
    phase_s: float | None
    levels: Records[WorkloadLevel] | None
    base_percent: float | None
    peak_percent: float | None
    mean_gap_s: float | None
    mean_burst_s: float | None
    #: Where a trace came from.
    source: str | None
    interval_s: float | None
    #: Number of samples in a trace.
    samples: int | None


class VmNic(Record):
    """A VM's NIC."""

    network: str
    kind: VnicKind


class Hibernation(Record):
    """A VM's schedule for hibernating and waking."""

    #: Times such as ``mon-fri 20:00``.
    at: str | None
    wake_at: str | None
    #: The VM hibernates once its load has been below ``idle_percent`` for this long.
    idle_s: float | None
    idle_percent: float | None
    wake_on_request: WakeOnRequest


class AutoScale(Record):
    """The range in which a VM's vCPU count follows its load."""

    least: int
    most: int


class PendingChanges(Record):
    """Values that apply after a VM's next restart. ``to_dict()`` lists only those that change."""

    vcpus: int | None
    memory_bytes: int | None
    vnics: Records[VmNic] | None
    gpu: str | None
    gpu_shared: bool | None


class VmFields(Fields):
    """Attributes that the VRM has in its own records."""

    id: str
    state: VmState
    #: ``up``, ``at-rest``, ``starting``, ``silent``, or the reason why it is down.
    health: str
    cluster: str
    #: Name of its host; None if it isn't on a host.
    host: str | None
    vcpus: int
    memory_bytes: int
    #: None while its host isn't reporting.
    cpu_demand_mhz: float | None
    cpu_used_mhz: float | None
    #: Time spent waiting for a CPU.
    cpu_ready_s: float
    #: None if it doesn't have a disk load.
    disk_wanted_iops: float | None
    disk_served_iops: float | None
    #: Its group in the datacenter file.
    group: str | None
    #: Whether it is the copy of a VM at another site.
    copy: bool
    vcpu_mhz: float
    cpu_shares: int
    cpu_limit_mhz: float | None
    cpu_reservation_mhz: float
    cpu_scheduling: SchedulingClass
    workload: Workload
    boot_s: float
    shutdown_s: float
    #: Whether it restarts to migrate.
    container: bool
    #: Whether high availability restarts it after a failure.
    ha: bool
    autostart: bool
    autostart_delay_s: float
    #: The unavailable array that caused its start to be abandoned. It stays off until you start it.
    given_up_for: str | None
    restart_priority: RestartPriority
    memory_reservation_bytes: int
    memory_profile: str | None
    #: Memory that its guest uses, which a migration has to send.
    memory_used_bytes: int
    #: Whether its cluster counts used memory.
    counts_used_memory: bool
    #: Memory counted against its host.
    memory_counted_bytes: int
    guest_system: GuestSystem
    #: ``hang``, ``crash``, ``disk_timeout``, ``awaits_needs`` or ``missed_needs`` while its guest
    #: isn't working.
    guest_fault: str | None
    on_guest_fault: GuestFaultResponse
    #: Longest storage wait that its guest survives; 0 for no limit.
    disk_timeout_s: float
    #: Names or patterns of the VMs that its guest waits for after booting.
    boot_needs: tuple[str, ...]
    #: How long its guest waits for them before giving up; 0 for no limit.
    boot_needs_timeout_s: float
    #: Its GPU model.
    gpu: str | None
    gpu_shared: bool
    #: Percentage of a shared GPU that it uses under full load.
    gpu_percent: float
    disk_device: DiskDevice
    #: Host NUMA nodes that it is bound to.
    numa_nodes: list[int] | None
    #: Physical CPUs that its vCPUs are pinned to.
    cpus: list[int] | None
    #: NUMA nodes that its guest sees; None lets the host decide.
    virtual_nodes: int | None
    nics: Records[VmNic]
    #: The only host it can run on.
    pinned_to: str | None
    #: Whether it stops and restarts with that host.
    belongs_to_host: bool
    hibernation: Hibernation
    auto_scale: AutoScale | None
    at_restart: PendingChanges | None


class VmDetails(Record, VmFields):
    """A VM as ``fusion vm show`` reports it, including values queried from its host."""

    name: str
    #: Memory that it shares with clones; None if unknown.
    memory_shared_bytes: int | None
    memory_shared_clones: int | None
    #: Its real program, if it has one.
    program: ProgramSummary | None
    #: Its FT pair, if it has fault tolerance.
    ft_pair: FtPair | None
