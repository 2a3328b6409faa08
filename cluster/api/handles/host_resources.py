"""Answers about the memory, processors, GPUs and black boxes of a host."""

from __future__ import annotations

from cluster.api.handles.records import Record, Records

__all__ = [
    "BlackBox",
    "BlackBoxEvent",
    "BlackBoxRow",
    "BlackBoxVm",
    "BlackBoxes",
    "GpuUser",
    "GuestMemory",
    "GuestNodes",
    "GuestSpeed",
    "HostCpu",
    "HostGpus",
    "HostHang",
    "HostLoss",
    "HostMemory",
    "HostNuma",
    "HostNumaNode",
    "MemoryMechanism",
]


class MemoryMechanism(Record):
    """A mechanism that a host uses to reclaim memory from its VMs."""

    #: ``sharing``, ``ballooning`` or ``swapping``.
    name: str
    active: bool
    since_s: float | None
    reclaimed_bytes: int


class GuestMemory(Record):
    """A VM's memory usage on its host."""

    id: str
    name: str
    memory_bytes: int
    #: Physical memory allocated to it.
    frames_bytes: int
    shared_bytes: int
    ballooned_bytes: int
    swapped_bytes: int
    needed_bytes: int
    #: Share of its speed lost to memory shortage.
    slower_share: float
    #: Swapped pages read per second.
    swap_reads_s: float
    #: Share of its time spent waiting for those pages.
    waiting_share: float


class HostMemory(Record):
    """A host's physical memory by use, and how much it reclaims from its VMs."""

    host: str
    memory_bytes: int
    used_bytes: int
    free_bytes: int
    #: Maximum total memory that its VMs may have.
    promised_bytes: int
    #: VM memory counted against that limit: either configured or used memory.
    counted_bytes: int
    #: Shared by linked clones.
    cloned_bytes: int
    #: Reserved for incoming VMs.
    expected_bytes: int
    #: Empty without overcommitment.
    mechanisms: Records[MemoryMechanism]
    #: Sorted by slowdown, highest first.
    vms: Records[GuestMemory]


class HostNumaNode(Record):
    """A NUMA node of a host."""

    node: int
    cpu_mhz: float
    cpu_demand_mhz: float
    memory_bytes: int
    memory_used_bytes: int
    vms: int


class GuestNodes(Record):
    """The NUMA nodes that a VM runs on."""

    id: str
    name: str
    vcpu_nodes: list[int]
    memory_nodes: list[int]
    #: Share of its memory accesses that go to another node.
    remote_share: float
    slower_share: float
    #: Whether its guest sees NUMA nodes.
    virtual_nodes: bool


class HostNuma(Record):
    """A host's NUMA nodes, and how far its VMs are from their memory."""

    host: str
    #: Whether the host keeps vCPUs near their memory.
    placement: bool
    #: Empty if the host has only one node.
    nodes: Records[HostNumaNode]
    #: Sorted by slowdown, highest first.
    vms: Records[GuestNodes]


class GuestSpeed(Record):
    """A VM's speed on its host's CPUs."""

    id: str
    name: str
    #: ``normal`` or ``realtime``.
    scheduling: str
    demand_mhz: float
    used_mhz: float
    #: Share of its full speed.
    speed: float
    #: Speed relative to a dedicated core.
    core_speed: float
    #: Share of its time spent waiting for memory.
    memory_share: float
    #: Delay before a waking vCPU runs.
    wake_s: float


class HostCpu(Record):
    """A host's CPUs, and how fast its VMs are running."""

    host: str
    capacity_mhz: float
    dom0_demand_cores: float | None
    dom0_cores: float | None
    #: Slowest first.
    vms: Records[GuestSpeed]


class GpuUser(Record):
    """A VM with a GPU. The percentages are None unless the GPU is shared."""

    vm: str
    shared: bool
    wanted_percent: float | None
    used_percent: float | None


class HostGpus(Record):
    """A host's GPUs."""

    host: str
    model: str | None
    #: Number of GPUs that are each dedicated to one VM.
    passthrough: int
    #: Number of GPUs that VMs share.
    shared: int
    users: Records[GpuUser]


class HostLoss(Record):
    """The loss of a host, as detected by the VRM."""

    cause: str
    found_s: float
    failovers: list[int]


class HostHang(Record):
    """A period in which a host was hung."""

    from_s: float
    until_s: float


class BlackBoxEvent(Record):
    """An event in a black box."""

    at_s: float
    kind: str
    message: str
    traceback: str | None


class BlackBoxVm(Record):
    """A VM in a black box."""

    id: str
    name: str
    state: str
    epoch: int
    #: By array.
    leases_until_s: dict[str, float]


class BlackBoxRow(Record):
    """A host's state at one point in time. Each age is the time since the last response."""

    at_s: float
    cpu_demand_mhz: float
    cpu_used_mhz: float
    cpu_capacity_mhz: float
    memory_used_bytes: int
    memory_bytes: int
    vms: Records[BlackBoxVm]
    lease_until_s: float | None
    vrm_age_s: float | None
    array_ages_s: dict[str, float | None]
    peer: str | None
    peer_age_s: float | None
    #: Events since the previous row.
    events: Records[BlackBoxEvent]


class BlackBox(Record):
    """A one-minute record of one host incarnation."""

    host: str
    incarnation: int
    #: ``host``, ``file``, ``vrm`` or ``array``.
    source: str
    #: Name of that file or array.
    origin: str | None
    loss: HostLoss | None
    from_s: float | None
    until_s: float | None
    hangs: Records[HostHang]
    rows: Records[BlackBoxRow]


class BlackBoxes(Record):
    """A host's black boxes."""

    host: str
    boxes: Records[BlackBox]
    #: A note for each component or file that didn't provide one.
    missing: list[str]


COMMANDS: dict[str, str] = {}
