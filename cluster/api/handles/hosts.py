"""Hosts."""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any, Literal, overload

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.handles.ft_records import FtPair
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.host_resources import BlackBoxes, HostCpu, HostGpus, HostMemory, HostNuma
from cluster.api.handles.names import optional_name, plain_name, plain_names
from cluster.api.handles.records import Fields, Record, Records
from cluster.api.handles.rolling import Roll, RollPlan
from cluster.api.handles.tasks import Task, submitted
from cluster.api.operations import host_resources, rolling
from cluster.api.operations import hosts as operations
from cluster.api.operations.black_boxes import black_box
from cluster.api.operations.fault_tolerance import pairs_of_host
from cluster.api.operations.faults import crash_host, explain_escape
from cluster.api.operations.host_gpus import list_gpus
from cluster.api.operations.host_votes import explain_votes
from cluster.api.operations.hosts import host_details, host_row
from cluster.api.operations.rows import Row
from cluster.api.values import Duration, Frequency, Size
from cluster.api.worlds.driver import Driver, Operation
from cluster.rpc.v1 import vrm_pb2
from fusion.errors import InvalidInput
from fusion.hosts.states import HostState
from fusion.vms.states import VmState

__all__ = [
    "Dom0",
    "Host",
    "HostDetails",
    "HostNic",
    "HostState",
    "HostSummary",
    "Hosts",
    "LibvirtAddresses",
    "VmSummary",
]


class HostFields(Fields):
    """Attributes of a host."""

    state: HostState
    #: Whether power management has powered it off.
    standby: bool
    #: Whether it is powered on, but not responding because it doesn't have quorum.
    no_quorum: bool
    #: Whether it is missing the latest distributed switch configuration.
    out_of_sync: bool
    #: PID of its agent.
    pid: int | None
    address: str | None
    metrics_url: str | None
    cluster: str
    rack: str
    #: Increases with each boot.
    incarnation: int
    #: Capacity available to VMs.
    cpu_capacity_mhz: float
    cpu_demand_mhz: float
    cpu_used_mhz: float
    #: Memory available to VMs.
    memory_bytes: int
    memory_used_bytes: int
    #: Number of VMs.
    vms: int
    #: Time of its last heartbeat.
    last_report_s: float | None


class HostSummary(HostFields, Record):
    """A host at one point in time."""

    name: str


class VmSummary(Record):
    """A VM at one point in time. Usage values are None while its host isn't reporting."""

    id: str
    name: str
    state: VmState
    health: str
    cluster: str
    host: str | None
    vcpus: int
    memory_bytes: int
    cpu_demand_mhz: float | None
    cpu_used_mhz: float | None
    cpu_ready_s: float
    disk_wanted_iops: float | None
    disk_served_iops: float | None
    #: Its group in the datacenter file.
    group: str | None
    #: Whether it is the copy of a VM at another site.
    copy: bool


class Dom0(Record):
    """The host resources reserved for the hypervisor."""

    vcpus: int
    memory_bytes: int


class HostNic(Record):
    """A host's NIC."""

    name: str
    link_bps: float


class HostDetails(HostSummary):
    """A host with its hardware and its VMs."""

    sockets: int
    cores_per_socket: int
    threads_per_core: int
    numa_nodes: int
    core_mhz: float
    installed_memory_bytes: int
    dom0: Dom0
    nics: Records[HostNic]
    cpu_generation: str | None
    #: None if unlimited.
    migration_bps: float | None
    #: None means all networks.
    networks: list[str] | None
    #: Memory saved by page sharing between linked clones.
    memory_saved_bytes: int | None
    guests: Records[VmSummary]
    #: Fault-tolerant VMs that run on it.
    ft_primaries: Records[FtPair]
    #: Fault-tolerant VMs whose standby it holds.
    ft_standbys: Records[FtPair]


class LibvirtAddresses(Record):
    """A host's addresses for virsh and virt-manager."""

    host: str
    uri: str
    tcp_uri: str | None


class Host(HostFields, Handle):
    """A physical host."""

    async def _read(self, connection: Connection) -> Row:
        return host_row(only(await connection.hosts([self._key]), "host", self._name))

    def details(self) -> HostDetails:
        """Return the host with its hardware and its VMs."""
        host, guests = self._driver.do(lambda it: operations.host_with_vms(it, self._key))
        pairs = self._driver.read(lambda it: pairs_of_host(it, host.spec.name))
        return HostDetails(host_details(host, guests) | pairs)

    def libvirt(self) -> LibvirtAddresses:
        """Return its addresses for libvirt clients. Raises ``Refused`` if it doesn't have any."""
        found = self._driver.read(lambda it: operations.libvirt_addresses(it, self._key))
        return LibvirtAddresses(found)

    def memory(self) -> HostMemory:
        """Query its physical memory by use, how much it reclaims from VMs, and their slowdown."""
        return HostMemory(self._driver.do(lambda it: host_resources.memory(it, self._key)))

    def numa(self) -> HostNuma:
        """Query its NUMA nodes, and the nodes that each VM uses."""
        return HostNuma(self._driver.do(lambda it: host_resources.numa(it, self._key)))

    def cpu(self) -> HostCpu:
        """Query how fast its VMs are running on its CPUs."""
        return HostCpu(self._driver.do(lambda it: host_resources.processors(it, self._key)))

    def gpus(self) -> HostGpus | None:
        """Return its GPUs and the VMs that use them; None if it doesn't have any."""
        rows = self._driver.read(lambda it: list_gpus(it, self._key))
        return HostGpus(rows[0]) if rows else None

    def black_box(
        self, *, last: Duration | None = None, source: str | None = None, all: bool = False
    ) -> BlackBoxes:
        """Return its last minute, and the minute before it was last lost. Works without the VRM.

        ``last`` keeps only the most recent rows. ``source`` is ``host``, ``file``, ``vrm`` or
        ``array``; by default the newest copy is used. ``all`` adds earlier losses and incarnations.
        """
        return BlackBoxes(
            self._driver.do(
                lambda it: black_box(it, self._key, last=last, source=source, everything=all)
            )
        )

    def on(self, *, wait: bool = True) -> Task:
        """Power the host on; the task finishes once its agent has registered."""
        return submitted(self._driver, lambda it: operations.power_on(it, self._key), wait)

    def off(
        self,
        *,
        migrate: bool = False,
        shut_down: bool = False,
        force: bool = False,
        wait: bool = True,
    ) -> Task:
        """Power the host off. If it has running VMs, you must pass one of the three flags.

        ``migrate`` moves the VMs first, and ``shut_down`` stops them. ``force`` cuts the power
        immediately, and protected VMs are restarted on other hosts. You get a ``RuntimeWarning`` if
        this leaves the cluster without quorum, or without a spare vote.
        """
        return self._off(wait, migrate=migrate, shut_down=shut_down, force=force)

    def reboot(
        self,
        *,
        migrate: bool = False,
        shut_down: bool = False,
        force: bool = False,
        wait: bool = True,
    ) -> Task:
        """Power the host off and on again; the flags are the same as for ``off``."""
        return self._off(wait, migrate=migrate, shut_down=shut_down, force=force, reboot=True)

    def _off(self, wait: bool, **how: bool) -> Task:
        explain = partial(explain_votes, host=self._name, reboot="reboot" in how)
        return _with_warning(
            self._driver,
            lambda it: operations.power_off(it, self._key, **how),
            explain,
            wait,
            stacklevel=4,
        )

    def crash(self) -> None:
        """Inject the fault ``host_crash``. ``on`` or ``Faults.heal`` brings the host back."""
        self._driver.do(lambda it: crash_host(it, self._key))

    def enter_maintenance(
        self, *, shut_down: bool = False, with_disks: bool = False, wait: bool = True
    ) -> Task:
        """Put the host in maintenance mode. Its VMs are migrated, or stopped with ``shut_down``.

        VMs on local datastores migrate only if you pass ``with_disks``.
        """
        return submitted(
            self._driver,
            lambda it: operations.enter_maintenance(
                it, self._key, shut_down=shut_down, with_disks=with_disks
            ),
            wait,
        )

    def exit_maintenance(self, *, bring_back: bool = False, wait: bool = True) -> Task:
        """Put the host back in service; with ``bring_back``, its evacuated VMs migrate back."""
        return submitted(
            self._driver,
            lambda it: operations.exit_maintenance(it, self._key, bring_back=bring_back),
            wait,
        )

    def remove(self, *, wait: bool = True) -> Task:
        """Power off the host and remove it. It must be in maintenance mode or dead."""
        explain = partial(explain_votes, host=self._name, removed=True)
        return _with_warning(
            self._driver, lambda it: operations.remove(it, self._key), explain, wait
        )


class Hosts(Collection[Host]):
    """A datacenter's hosts, by name."""

    _handle, _noun = Host, "host"
    _counted = "host"

    async def _read(self, connection: Connection) -> list[Row]:
        return [host_row(host) for host in await connection.hosts()]

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return [host_row(host) for host in await connection.hosts([name])]

    def _hosts_in(self, rows: Sequence[Row]) -> list[str]:
        return [row["name"] for row in rows]

    @overload
    def add(
        self,
        name: str,
        *,
        cluster: str | Handle | None = None,
        like: str | Host | None = None,
        rack: str | None = None,
        sockets: int | None = None,
        cores: int | None = None,
        mhz: Frequency | None = None,
        memory: Size | None = None,
        threads_per_core: int | None = None,
        numa_nodes: int | None = None,
        cpu_generation: str | None = None,
        boot: Duration | None = None,
        wait: Literal[True] = True,
    ) -> Host: ...

    @overload
    def add(
        self,
        name: str,
        *,
        cluster: str | Handle | None = None,
        like: str | Host | None = None,
        rack: str | None = None,
        sockets: int | None = None,
        cores: int | None = None,
        mhz: Frequency | None = None,
        memory: Size | None = None,
        threads_per_core: int | None = None,
        numa_nodes: int | None = None,
        cpu_generation: str | None = None,
        boot: Duration | None = None,
        wait: Literal[False],
    ) -> Task: ...

    def add(
        self,
        name: str,
        *,
        cluster: str | Handle | None = None,
        like: str | Host | None = None,
        rack: str | None = None,
        sockets: int | None = None,
        cores: int | None = None,
        mhz: Frequency | None = None,
        memory: Size | None = None,
        threads_per_core: int | None = None,
        numa_nodes: int | None = None,
        cpu_generation: str | None = None,
        boot: Duration | None = None,
        wait: bool = True,
    ) -> Host | Task:
        """Add a host, and return it once it is in service.

        Settings that you omit are copied from the host ``like``, by default the first host in the
        same cluster and rack. ``cores`` is per socket. ``cluster`` is required only if there are
        several.
        """
        order = partial(
            operations.add,
            name=name,
            cluster=""
            if cluster is None
            else plain_name(self._driver, cluster, (Handle,), "cluster"),
            like=optional_name(self._driver, like, Host, "like"),
            rack=rack,
            sockets=sockets,
            cores=cores,
            mhz=mhz,
            memory=memory,
            threads_per_core=threads_per_core,
            numa_nodes=numa_nodes,
            cpu_generation=cpu_generation,
            boot=boot,
        )
        task = _with_warning(self._driver, order, partial(explain_escape, host=name), wait)
        return self[name] if wait else task

    @overload
    def roll_maintenance(
        self,
        hosts: str | Host | Iterable[str | Host] = ...,
        *,
        cluster: str | Iterable[str] | None = ...,
        work: Duration = ...,
        bring_back: bool = ...,
        use_reserve: bool = ...,
        with_disks: bool = ...,
        dry_run: Literal[False] = ...,
        wait: bool = ...,
    ) -> Task: ...

    @overload
    def roll_maintenance(
        self,
        hosts: str | Host | Iterable[str | Host] = ...,
        *,
        cluster: str | Iterable[str] | None = ...,
        work: Duration = ...,
        bring_back: bool = ...,
        use_reserve: bool = ...,
        with_disks: bool = ...,
        dry_run: Literal[True],
    ) -> RollPlan: ...

    def roll_maintenance(
        self,
        hosts: str | Host | Iterable[str | Host] = "*",
        *,
        cluster: str | Iterable[str] | None = None,
        work: Duration = 0,
        bring_back: bool = False,
        use_reserve: bool = False,
        with_disks: bool = False,
        dry_run: bool = False,
        wait: bool = True,
    ) -> Task | RollPlan:
        """Patch ``hosts`` in turn: evacuate, wait for ``work``, reboot, and return to service.

        Names can be patterns, and ``cluster`` excludes the hosts of all other clusters. With
        ``bring_back``, each host gets its VMs back. With ``use_reserve``, maintenance continues
        even if it uses up the admission control reserve. VMs on local datastores migrate only if
        you pass ``with_disks``. ``dry_run`` just returns the forecast and any obstacles. For the
        report, see ``rolls``.
        """
        names = plain_names(self._driver, hosts, (Host,), "hosts")
        clusters = plain_names(self._driver, cluster, (Handle,), "cluster")
        if cluster is not None and not clusters:
            raise InvalidInput("cluster: specify at least one, or omit the argument")
        options: dict[str, Any] = {
            "cluster": clusters,
            "work": work,
            "bring_back": bring_back,
            "use_reserve": use_reserve,
            "with_disks": with_disks,
        }
        if values.switch(dry_run, "dry_run"):
            return RollPlan(self._driver.read(lambda it: rolling.plan_roll(it, names, **options)))
        return submitted(self._driver, lambda it: rolling.roll_hosts(it, names, **options), wait)

    def rolls(self) -> Records[Roll]:
        """Return the rolling maintenance reports, oldest first."""
        return Records(map(Roll, self._driver.read(rolling.list_rolls)))

    def gpus(self) -> Records[HostGpus]:
        """Return the GPUs of every host that has any."""
        return Records(map(HostGpus, self._driver.read(list_gpus)))


class WithHosts(Driven):
    """Part of ``Datacenter``."""

    @property
    def hosts(self) -> Hosts:
        """Its hosts."""
        return Hosts(self._driver)


COMMANDS: dict[str, str] = {
    "host list": "Datacenter.hosts",
    "host show": "Host.details",
    "host memory": "Host.memory",
    "host numa": "Host.numa",
    "host cpu": "Host.cpu",
    "host gpus": "Hosts.gpus",
    "host black-box": "Host.black_box",
    "host add": "Hosts.add",
    "host remove": "Host.remove",
    "host on": "Host.on",
    "host off": "Host.off",
    "host reboot": "Host.reboot",
    "host maintenance enter": "Host.enter_maintenance",
    "host maintenance exit": "Host.exit_maintenance",
    "host maintenance roll": "Hosts.roll_maintenance",
    "host maintenance list": "Hosts.rolls",
}


def _with_warning(
    driver: Driver,
    order: Operation[vrm_pb2.Task],
    explain: Operation[str],
    wait: bool,
    stacklevel: int = 3,
) -> Task:
    """Submit ``order``, and issue the warning of ``explain`` once it has been accepted."""
    values.switch(wait, "wait")
    text = driver.read(explain)
    task = submitted(driver, order, wait=False)
    if text:
        warnings.warn(text, RuntimeWarning, stacklevel=stacklevel)
    return task.wait() if wait else task
