"""Schema of hosts."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.values import (
    CoreSpeed,
    Count,
    DurationOrZero,
    HostMemory,
    LinkRate,
    MemoryOrZero,
    Name,
    NamePattern,
    Number,
    Whole,
    listed,
    number,
)
from fusion import spec
from fusion.errors import InvalidInput
from fusion.hosts.compute.power_classes import CLASSES, is_class
from fusion.hosts.numa.rules import MOST_NODES

if TYPE_CHECKING:  # files load what they have keys for
    from cluster.files.datacenter.schema import (
        gpu_schema,
        migration_schema,
        processor_schema,
    )


def _dom0(value: object) -> object:
    if value == "none":
        return {"vcpus": 0, "memory": 0}
    if not isinstance(value, dict):
        raise InvalidInput("must be none, or a mapping such as {vcpus: 2, memory: 3GiB}")
    return value


#: Number of points of a power curve, at 0, 10, …, 100 % load.
POWER_POINTS = 11
_WrittenPower = str | list[Number | list[Number]]


def _power(value: object) -> tuple[tuple[float, ...], ...] | str:
    if isinstance(value, str) and is_class(value):
        return value
    if isinstance(value, str) and value.isalpha():
        from fusion.base.names import suggestion

        hint = suggestion(value, CLASSES, f"use {', '.join(CLASSES)}, or specify the watts")
        raise InvalidInput(
            f"{shown(value)} is not a CPU generation with known power consumption; {hint}"
        )
    if isinstance(value, list) and value and all(isinstance(each, list) for each in value):
        return tuple(_curve(each) for each in value)
    return (_curve(value),)


def _curve(value: object) -> tuple[float, ...]:
    if not isinstance(value, list) or len(value) != POWER_POINTS:
        raise InvalidInput(
            f"{shown(value)} is not a power curve; specify {POWER_POINTS} numbers (the watts at "
            "0, 10, ..., 100 % load), or a CPU generation such as icelake"
        )
    return tuple(_watts(each) for each in value)


def _watts(value: object) -> float:
    watts = number(value)
    if isinstance(watts, bool) or not isinstance(watts, int | float) or not 0 <= watts < math.inf:
        raise InvalidInput(f"{shown(value)} is not a number of watts; it must be 0 or more")
    return float(watts)


#: Clock speed of hosts without ``mhz``, and speed of network cards without ``link``.
DEFAULT_MHZ, DEFAULT_LINK_BPS = 2600.0, 10e9

DEFAULT_MIGRATION_BPS = spec.HostSpec("", "", "", 1, 1, 0.0, 0).migration_bps


class Nic(Entry):
    name: Name
    """NIC name, such as `eth0`."""
    link: LinkRate = DEFAULT_LINK_BPS
    """Link speed."""
    planes: Annotated[list[Literal["management", "storage", "migration"]], Before(listed)] = []
    """Traffic the NIC carries besides VM traffic. It shares the NIC's bandwidth and is affected by
    its failures."""

    @property
    def carries_migrations(self) -> bool:
        return "migration" in self.planes


class Dom0(Entry):
    vcpus: Annotated[Whole, Limits(0, 1024)] = spec.Dom0().vcpus
    """Number of CPUs reserved for the management domain."""
    memory: MemoryOrZero = spec.Dom0().memory_bytes
    """Memory reserved for the management domain. Include memory used by Ceph, vSAN or the ZFS
    cache."""
    measured: bool = False
    """Whether `memory` is the host's own usage (excluding VMs) as recorded in an export. If so,
    results that report a memory shortage point out that some of it may be cache."""


class HostGroup(Entry):
    name: NamePattern
    """Host name. A group needs a pattern with a sequence number, such as `"cna-{:02d}"`."""
    cluster: Name | None = None
    """Cluster the hosts belong to. Default: the only cluster."""
    count: Count = 1
    """Number of hosts in the group."""
    first: Annotated[Whole, Limits(0, 10**9)] = 1
    """First sequence number used in the names."""
    rack: Name = "rack-1"
    """Rack name. Hosts in the same rack can go down together."""
    sockets: Annotated[Whole, Limits(1, 64)] = 1
    """Number of CPU sockets."""
    cores: Annotated[Whole, Limits(1, 1024)]
    """Cores per socket."""
    mhz: Annotated[list[CoreSpeed], Before(listed), Limits(1)] = [DEFAULT_MHZ]
    """Clock speed per core. If you give a list, its values are assigned to the group's hosts in
    turn."""
    memory: HostMemory
    """Memory per host, such as `128GiB`."""
    numa_nodes: Annotated[Whole, Limits(1, MOST_NODES)] = 1
    """Number of NUMA nodes, each with the same number of cores. See `fusion docs model`."""
    nics: list[Nic] = [Nic(name="eth0")]
    """Physical NICs (uplinks), which carry VM traffic. Default: one 10Gbit/s NIC named eth0."""
    dom0: Annotated[Dom0, Before(_dom0, Literal["none"])] = Dom0()
    """CPUs and memory reserved for the hypervisor's management domain and unavailable to VMs, or
    `none`."""
    cpu_generation: str = ""
    """CPU generation, such as `broadwell`, `icelake`, `milan` or `kunpeng920`. It determines where
    VMs can migrate. Hosts without one are compatible with each other."""
    power: Annotated[tuple[tuple[float, ...], ...] | str, Parsed(_power, _WrittenPower)] = ()
    """Power consumption in watts at 0, 10, ..., 100 % load: a list of 11 numbers, or several lists
    that are assigned to the group's hosts in turn. For an estimate, specify a CPU generation such
    as `icelake` instead. Default: unknown."""
    migration_network: migration_schema.RateLimit | None = None
    """Bandwidth in each direction, shared by all of a host's migrations. Default: the speed of the
    NIC that carries the `migration` plane, or else 10Gbit/s."""
    networks: Annotated[list[Name], Limits(1)] | None = None
    """Names of the networks that the host is attached to. Default: all."""
    boot: DurationOrZero = 0.0
    """Time from power-on until the host reports to the VRM, for every boot except at launch. During
    this time the host is `booting` and draws idle power."""
    start: bool = True
    """Whether the host is powered on at launch. You can power it on later."""
    threads_per_core: processor_schema.ThreadsPerCore = 1
    """Set to 2 for hyper-threading. See `fusion docs model`."""
    scheduler: processor_schema.SchedulerOrSwitch = None
    """Models the CPU scheduler's time slices and cache loss: `true`, or a mapping of settings. See
    `fusion docs model`. Default: `false`."""
    nested_paging_cost: processor_schema.NestedPagingCost = 0.0
    """Extra memory access time caused by second-level address translation."""
    gpus: gpu_schema.Gpus | None = None
    """GPUs in each host. See `fusion docs model`."""
