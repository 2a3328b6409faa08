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
from cluster.api.operations.crashes import crash_host
from cluster.api.operations.fault_tolerance import pairs_of_host
from cluster.api.operations.faults import explain_escape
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
    #: Whether power management has switched it off.
    standby: bool
    #: Whether it has power, and is silent because it has no quorum.
    no_quorum: bool
    #: Whether it lacks the latest configuration of the distributed switch.
    out_of_sync: bool
    #: Process of its agent.
    pid: int | None
    address: str | None
    metrics_url: str | None
    cluster: str
    rack: str
    #: Grows with each boot.
    incarnation: int
    #: What VMs can have.
    cpu_capacity_mhz: float
    cpu_demand_mhz: float
    cpu_used_mhz: float
    #: What VMs can have.
    memory_bytes: int
    memory_used_bytes: int
    #: Number of its VMs.
    vms: int
    #: Instant of its last heartbeat.
    last_report_s: float | None


class HostSummary(HostFields, Record):
    """A host as it was."""

    name: str


class VmSummary(Record):
    """A VM as it was. Its usage is None while its host does not report."""

    id: str
    name: str
    state: VmState
    cluster: str
    host: str | None
    vcpus: int
    memory_bytes: int
    cpu_demand_mhz: float | None
    cpu_used_mhz: float | None
    cpu_ready_s: float
    disk_wanted_iops: float | None
    disk_served_iops: float | None
    #: Its group of VMs that are copied to another site.
    group: str | None
    #: Whether it is such a copy.
    copy: bool


class Dom0(Record):
    """Share of a host that its hypervisor keeps."""

    vcpus: int
    memory_bytes: int


class HostNic(Record):
    """A network card of a host."""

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
    #: None: unlimited.
    migration_bps: float | None
    #: None: all.
    networks: list[str] | None
    #: Saved since linked clones share pages.
    memory_saved_bytes: int | None
    guests: Records[VmSummary]
    #: Fault-tolerant VMs that run on it.
    ft_primaries: Records[FtPair]
    #: Fault-tolerant VMs whose standby it holds.
    ft_standbys: Records[FtPair]


class LibvirtAddresses(Record):
    """Addresses of a host for virsh and virt-manager."""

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
        """Return its addresses for clients of libvirt. Raises ``Refused`` if it has none."""
        found = self._driver.read(lambda it: operations.libvirt_addresses(it, self._key))
        return LibvirtAddresses(found)

    def memory(self) -> HostMemory:
        """Ask it for its frames by use, what it takes from VMs, and what that costs them."""
        return HostMemory(self._driver.do(lambda it: host_resources.memory(it, self._key)))

    def numa(self) -> HostNuma:
        """Ask it for its NUMA nodes, and the nodes of each VM."""
        return HostNuma(self._driver.do(lambda it: host_resources.numa(it, self._key)))

    def cpu(self) -> HostCpu:
        """Ask it how fast its VMs run on its processors."""
        return HostCpu(self._driver.do(lambda it: host_resources.processors(it, self._key)))

    def gpus(self) -> HostGpus | None:
        """Return its GPUs and the VMs that use them; None if it has none."""
        rows = self._driver.read(lambda it: list_gpus(it, self._key))
        return HostGpus(rows[0]) if rows else None

    def black_box(
        self, *, last: Duration | None = None, source: str | None = None, all: bool = False
    ) -> BlackBoxes:
        """Return its last minute, and that before its last loss; also without the VRM.

        ``last`` keeps only the last rows. ``source`` is ``host``, ``file``, ``vrm`` or ``array``;
        by default the newest copy is taken. ``all`` adds earlier losses and incarnations.
        """
        return BlackBoxes(
            self._driver.do(
                lambda it: black_box(it, self._key, last=last, source=source, everything=all)
            )
        )

    def on(self, *, wait: bool = True) -> Task:
        """Power it on; the task ends when its agent has registered."""
        return submitted(self._driver, lambda it: operations.power_on(it, self._key), wait)

    def off(
        self,
        *,
        migrate: bool = False,
        shut_down: bool = False,
        force: bool = False,
        wait: bool = True,
    ) -> Task:
        """Power it off. With running VMs, it needs one of the three switches.

        ``migrate`` moves them first, and ``shut_down`` stops them. ``force`` cuts the power at
        once, and protected VMs are restarted on other hosts. A ``RuntimeWarning`` tells that its
        cluster has no quorum without it, or no vote to spare.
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
        """Power it off and on again; the switches are those of ``off``."""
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
        """Cut its power without notifying the VRM. ``on`` or ``Faults.heal`` brings it back."""
        self._driver.do(lambda it: crash_host(it, self._key))

    def enter_maintenance(
        self, *, shut_down: bool = False, with_disks: bool = False, wait: bool = True
    ) -> Task:
        """Take it out of service. Its VMs are migrated first, or with ``shut_down`` stopped.

        VMs on local datastores migrate only ``with_disks``.
        """
        return submitted(
            self._driver,
            lambda it: operations.enter_maintenance(
                it, self._key, shut_down=shut_down, with_disks=with_disks
            ),
            wait,
        )

    def exit_maintenance(self, *, bring_back: bool = False, wait: bool = True) -> Task:
        """Put the host back in service; with ``bring_back``, its evacuated VMs return."""
        return submitted(
            self._driver,
            lambda it: operations.exit_maintenance(it, self._key, bring_back=bring_back),
            wait,
        )

    def remove(self, *, wait: bool = True) -> Task:
        """Power it off, and take it out of the datacenter. It has to be in maintenance, or dead."""
        explain = partial(explain_votes, host=self._name, removed=True)
        return _with_warning(
            self._driver, lambda it: operations.remove(it, self._key), explain, wait
        )


class Hosts(Collection[Host]):
    """The hosts of a datacenter, by their names."""

    _handle, _noun = Host, "host"

    async def _read(self, connection: Connection) -> list[Row]:
        return [host_row(host) for host in await connection.hosts()]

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
        """Add a host, and return it when it is in use.

        What is not given is as in the host ``like``, by default the first of its cluster and rack.
        ``cores`` are those of a socket. ``cluster`` is needed only if there are several.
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
        """Patch ``hosts`` in turn: empty each, wait for ``work``, reboot it, and use it again.

        Names can be patterns. With ``bring_back`` its VMs return to each host. With ``use_reserve``
        it goes on although admission control lacks its reserve meanwhile. ``dry_run`` only returns
        the forecast and the obstacles; ``rolls`` has the report. VMs on local datastores migrate
        only ``with_disks``. ``cluster`` leaves out the hosts of all other clusters.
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
        """Return the reports of rolling maintenance, the oldest first."""
        return Records(map(Roll, self._driver.read(rolling.list_rolls)))

    def gpus(self) -> Records[HostGpus]:
        """Return the GPUs of all hosts that have some."""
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
