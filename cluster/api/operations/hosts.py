"""Hosts: their figures, power and maintenance mode."""

from __future__ import annotations

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.operations.down_vms import checked_vms
from cluster.api.operations.rows import Row
from cluster.api.operations.vms import vm_row
from cluster.rpc.enumerations import HOST_STATE_OF
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.base import plausible
from fusion.base.host_names import HostNames
from fusion.base.names import closest
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.hosts.numa.rules import MOST_NODES
from fusion.settings.scheduler import MOST_CORES, MOST_SOCKETS


def host_row(host: vrm.Host) -> Row:
    return {
        "name": host.spec.name,
        "state": host_state(host),
        "standby": host.standby,
        "no_quorum": host.no_quorum,
        "out_of_sync": host.out_of_sync,
        "pid": host.pid or None,
        "address": host.address or None,
        "metrics_url": host.metrics_url or None,
        "cluster": host.spec.cluster,
        "rack": host.spec.rack,
        "incarnation": host.incarnation,
        "cpu_capacity_mhz": host.cpu_capacity_mhz,
        "cpu_demand_mhz": host.cpu_demand_mhz,
        "cpu_used_mhz": host.cpu_used_mhz,
        "memory_bytes": host.memory_bytes,
        "memory_used_bytes": host.memory_used_bytes,
        "vms": host.vms,
        "last_report_s": host.last_report_s if host.last_report_s >= 0 else None,
    }


def host_details(host: vrm.Host, vms: list[vrm.Vm]) -> Row:
    """Return the row of a host with its hardware and the rows of its VMs."""
    spec = host.spec
    return {
        **host_row(host),
        "sockets": spec.sockets,
        "cores_per_socket": spec.cores_per_socket,
        "threads_per_core": spec.threads_per_core or 1,
        "numa_nodes": spec.numa_nodes or 1,
        "core_mhz": spec.core_mhz,
        "installed_memory_bytes": spec.memory_bytes,
        "dom0": {"vcpus": spec.dom0_vcpus, "memory_bytes": spec.dom0_memory_bytes},
        "nics": [{"name": nic.name, "link_bps": nic.link_bps} for nic in spec.nics],
        "cpu_generation": spec.cpu_generation or None,
        "migration_bps": spec.migration_bps or None,
        "networks": list(spec.networks) or None,
        "memory_saved_bytes": host.memory_saved_bytes
        if host.HasField("memory_saved_bytes")
        else None,
        "guests": [vm_row(vm) for vm in vms],
    }


def host_state(host: vrm.Host) -> str:
    state = HOST_STATE_OF.get(host.state)
    return state.value if state else "unknown"


async def host_with_vms(connection: Connection, name: str) -> tuple[vrm.Host, list[vrm.Vm]]:
    """Return a host, with the memory that its VMs share, and these VMs."""
    found = only(await connection.hosts([name], shared_memory=True), "host", name)
    return found, await checked_vms(connection, await connection.vms(host=name))


async def libvirt_addresses(connection: Connection, host: str) -> Row:
    """Return the addresses at which ``host`` answers clients of libvirt; also without the VRM."""
    names = [each.name for each in connection.deployment.spec().hosts]
    host = HostNames(names).full_name(host)
    if host not in names:
        close = closest(host, names)
        raise NotFound(f"host {host!r} not found" + (f"; did you mean {close}?" if close else ""))
    places = connection.deployment.libvirt
    if places is None:
        raise Refused(
            f"the hosts in {connection.name} don't serve the libvirt API; launch it with 'fusion "
            "up --libvirt'. For an in-process simulation, serve_libvirt() returns the addresses"
        )
    return places.addresses(host)


async def add(
    connection: Connection,
    name: str,
    *,
    cluster: str = "",
    like: str = "",
    rack: str | None = None,
    sockets: int | None = None,
    cores: int | None = None,
    mhz: values.Frequency | None = None,
    memory: values.Size | None = None,
    threads_per_core: int | None = None,
    numa_nodes: int | None = None,
    cpu_generation: str | None = None,
    boot: values.Duration | None = None,
) -> vrm.Task:
    """Add a host, and power it on. What is not given is as in the host ``like``."""

    def count(value: int | None, place: str, most: int) -> int | None:
        return None if value is None else values.whole(value, place, 1, most)

    def text(value: str | None, place: str) -> str | None:
        return None if value is None else values.text(value, place)

    host = common_pb2.HostChange(
        name=values.text(name, "name"),
        cluster=cluster,
        like=like,
        rack=text(rack, "rack") or "",
        sockets=count(sockets, "sockets", MOST_SOCKETS),
        cores_per_socket=count(cores, "cores", MOST_CORES),
        core_mhz=None if mhz is None else values.parsed(plausible.CORE.parsed, mhz, "mhz"),
        memory_bytes=None if memory is None else min(values.size(memory, "memory"), 2**63),
        threads_per_core=count(threads_per_core, "threads_per_core", 2),
        numa_nodes=count(numa_nodes, "numa_nodes", MOST_NODES),
        cpu_generation=text(cpu_generation, "cpu_generation"),
        boot_s=None if boot is None else values.duration(boot, "boot"),
    )
    connection.deployment.check_new_host(host.name)
    order = vrm.AddHostOrder(request_id=connection.request_id(), host=host)
    return await connection.call(VrmStub(connection.channel).AddHost, order)


async def remove(connection: Connection, host: str) -> vrm.Task:
    """Power off a host that is in maintenance, and take it out of the datacenter."""
    order = vrm.RemoveHostOrder(request_id=connection.request_id(), host=host)
    return await connection.call(VrmStub(connection.channel).RemoveHost, order)


async def power_on(connection: Connection, host: str) -> vrm.Task:
    return await _power(connection, host, vrm.POWER_ACTION_ON, vrm.VMS_OF_HOST_REFUSE)


async def power_off(
    connection: Connection,
    host: str,
    *,
    migrate: bool = False,
    shut_down: bool = False,
    force: bool = False,
    reboot: bool = False,
) -> vrm.Task:
    """Power a host off; with ``reboot``, on again. The other switches are about its VMs."""
    action = vrm.POWER_ACTION_REBOOT if reboot else vrm.POWER_ACTION_OFF
    return await _power(connection, host, action, vms_of_host(migrate, shut_down, force))


async def enter_maintenance(
    connection: Connection,
    host: str,
    *,
    migrate: bool = True,
    shut_down: bool = False,
    force: bool = False,
    with_disks: bool = False,
) -> vrm.Task:
    """Take a host out of service; its VMs are migrated, or shut down."""
    vms = vms_of_host(migrate and not shut_down, shut_down, force)
    if values.switch(with_disks, "--with-disks"):
        if vms != vrm.VMS_OF_HOST_MIGRATE:
            raise InvalidInput("--with-disks and --shut-down can't be used together")
        vms = vrm.VMS_OF_HOST_MIGRATE_WITH_DISKS
    order = vrm.MaintenanceOrder(request_id=connection.request_id(), host=host, vms=vms)
    return await connection.call(VrmStub(connection.channel).EnterMaintenance, order)


async def exit_maintenance(
    connection: Connection, host: str, *, bring_back: bool = False
) -> vrm.Task:
    values.switch(bring_back, "bring_back")
    order = vrm.MaintenanceOrder(
        request_id=connection.request_id(), host=host, bring_back=bring_back
    )
    return await connection.call(VrmStub(connection.channel).LeaveMaintenance, order)


def vms_of_host(migrate: bool, shut_down: bool, force: bool) -> vrm.VmsOfHost.ValueType:
    """Return what becomes of the VMs of a host. Raises ``InvalidInput`` for a contradiction."""
    given = {"migrate": migrate, "shut_down": shut_down, "force": force}
    if sum(values.switch(value, name) for name, value in given.items()) > 1:
        raise InvalidInput("use only one of --migrate, --shut-down and --force")
    if migrate:
        return vrm.VMS_OF_HOST_MIGRATE
    if shut_down:
        return vrm.VMS_OF_HOST_SHUT_DOWN
    return vrm.VMS_OF_HOST_ABANDON if force else vrm.VMS_OF_HOST_REFUSE


async def _power(
    connection: Connection,
    host: str,
    action: vrm.PowerAction.ValueType,
    vms: vrm.VmsOfHost.ValueType,
) -> vrm.Task:
    order = vrm.PowerHostOrder(
        request_id=connection.request_id(), host=host, action=action, vms=vms
    )
    return await connection.call(VrmStub(connection.channel).PowerHost, order)
