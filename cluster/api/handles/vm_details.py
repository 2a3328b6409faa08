"""Attributes of VMs."""

from __future__ import annotations

from cluster.api.handles.ft_records import FtPair
from cluster.api.handles.program_records import ProgramSummary
from cluster.api.handles.records import Fields, Record, Records
from cluster.api.operations.vm_settings import SchedulingClass
from fusion.hosts.devices.cards import VnicKind
from fusion.hosts.devices.disks import DiskDevice
from fusion.policy.hibernation_plan import WakeOnRequest
from fusion.spec import RestartPriority
from fusion.vms.guest_faults.faults import GuestFaultResponse
from fusion.vms.hot_plug.spec import GuestSystem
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
    """A level of a workload of the kind ``step``."""

    from_s: float
    percent: float


class Workload(Record):
    """CPU load of a guest, in per cent of its vCPUs. Figures of other kinds are None."""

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
    #: Origin of a trace.
    source: str | None
    interval_s: float | None
    #: Number of the samples of a trace.
    samples: int | None


class VmNic(Record):
    """A network card of a VM."""

    network: str
    kind: VnicKind


class Hibernation(Record):
    """Plan by which a VM hibernates and wakes."""

    #: Times such as ``mon-fri 20:00``.
    at: str | None
    wake_at: str | None
    #: It hibernates after this time with a load below ``idle_percent``.
    idle_s: float | None
    idle_percent: float | None
    wake_on_request: WakeOnRequest


class AutoScale(Record):
    """Numbers of vCPUs between which they follow the load."""

    least: int
    most: int


class PendingChanges(Record):
    """Values that a VM has after its next restart. ``to_dict()`` has only those that change."""

    vcpus: int | None
    memory_bytes: int | None
    vnics: Records[VmNic] | None
    gpu: str | None
    gpu_shared: bool | None


class VmFields(Fields):
    """Attributes that the VRM has in its own records."""

    id: str
    state: VmState
    cluster: str
    #: Name of its host; None while it is on none.
    host: str | None
    vcpus: int
    memory_bytes: int
    #: None while its host does not report.
    cpu_demand_mhz: float | None
    cpu_used_mhz: float | None
    #: Time that it has spent waiting for a processor.
    cpu_ready_s: float
    #: None without a disk load.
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
    #: Whether high availability restarts it after a failure.
    ha: bool
    autostart: bool
    autostart_delay_s: float
    #: Array without which its start was given up. It stays off until it is started.
    given_up_for: str | None
    restart_priority: RestartPriority
    memory_reservation_bytes: int
    memory_profile: str | None
    #: Memory that its guest fills, and that a migration has to send.
    memory_used_bytes: int
    #: Whether its cluster counts used memory.
    counts_used_memory: bool
    #: Memory that it takes of its host.
    memory_counted_bytes: int
    guest_system: GuestSystem
    #: ``hang``, ``crash``, ``disk_timeout``, ``awaits_needs`` or ``missed_needs``, while its guest
    #: does not work.
    guest_fault: str | None
    on_guest_fault: GuestFaultResponse
    #: Longest wait for storage that its guest survives; 0 if it survives any.
    disk_timeout_s: float
    #: Names or patterns of the VMs that its guest waits for after a boot.
    boot_needs: tuple[str, ...]
    #: Wait for them after which its guest gives up; 0 if it never does.
    boot_needs_timeout_s: float
    #: Model of its GPU.
    gpu: str | None
    gpu_shared: bool
    #: Part of a shared GPU that it uses under full load.
    gpu_percent: float
    disk_device: DiskDevice
    #: NUMA nodes of its host that it is bound to.
    numa_nodes: list[int] | None
    #: Physical processors that its vCPUs are pinned to.
    cpus: list[int] | None
    #: NUMA nodes that its guest sees; None leaves that to its host.
    virtual_nodes: int | None
    nics: Records[VmNic]
    #: The only host on which it may run.
    pinned_to: str | None
    #: Whether it stops and returns with that host.
    belongs_to_host: bool
    hibernation: Hibernation
    auto_scale: AutoScale | None
    at_restart: PendingChanges | None


class VmDetails(Record, VmFields):
    """A VM as ``fusion vm show`` has it, with figures for which its host was asked."""

    name: str
    #: Memory that it shares with clones; None if that is not known.
    memory_shared_bytes: int | None
    memory_shared_clones: int | None
    #: Its real program, if it has one.
    program: ProgramSummary | None
    #: Its protection by a standby, if it has fault tolerance.
    ft_pair: FtPair | None
