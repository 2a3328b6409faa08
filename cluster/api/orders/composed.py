"""Commands that combine or choose among several operations, or that send theirs to a site."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.errors import TaskFailed
from cluster.api.operations import (
    alarms,
    balancing,
    hosts,
    reservations,
    site_protection,
    site_recovery,
    sites,
    vm_devices,
    vm_settings,
    vms,
    volumes,
)
from cluster.api.operations.arguments import Texts
from cluster.rpc.v1.vrm_pb2 import Task
from fusion.errors import InvalidInput
from fusion.storage.reservations import Action


@dataclass(frozen=True, slots=True)
class AtOtherSite:
    """A task that the VRM of the other site has."""

    task: Task


async def create_vm(
    connection: Connection, name: str, settings: vm_settings.NewVmSettings, start: bool = False
) -> Task:
    return await vms.create_vm(connection, vm_settings.new_vm(name, settings), start)


async def set_vm(connection: Connection, vm: str, settings: vm_settings.ChangedVmSettings) -> Task:
    return await vm_settings.change_vm(connection, vm, vm_settings.vm_change(settings))


async def attach(
    connection: Connection,
    vm: str,
    *,
    nic: str = "",
    port_group: str = "",
    address: str = "",
    kind: str = "",
    gpu: str = "",
    shared: bool = False,
    gpu_load: float | None = None,
    at_restart: bool = False,
) -> Task:
    vm_devices.check_one_device(bool(nic or port_group), bool(gpu))
    if gpu:
        if address or kind:
            raise InvalidInput("--address, --kind: only valid with --nic or --port-group")
        load = 50.0 if gpu_load is None else gpu_load
        return await vm_devices.attach_gpu(connection, vm, gpu, shared=shared, load=load)
    if shared or gpu_load is not None:
        raise InvalidInput("--shared, --gpu-load: only valid with --gpu")
    return await vm_devices.attach_nic(
        connection,
        vm,
        nic,
        port_group=port_group,
        address=address,
        kind=kind or "virtio",
        at_restart=at_restart,
    )


async def detach(
    connection: Connection, vm: str, *, nic: str = "", gpu: bool = False, at_restart: bool = False
) -> Task:
    vm_devices.check_one_device(bool(nic), gpu)
    if gpu:
        return await vm_devices.detach_gpu(connection, vm)
    return await vm_devices.detach_nic(connection, vm, nic, at_restart=at_restart)


async def create_volume(
    connection: Connection,
    words: Sequence[str] = (),
    *,
    source: str = "",
    datastore: str = "",
    thick: bool = False,
    shared: bool = False,
) -> Task:
    name, size = volumes.name_and_size(words, sized=not source)
    size_bytes = volumes.new_size(size, source)
    return await volumes.create_volume(
        connection, name, size_bytes, source=source, datastore=datastore, thick=thick, shared=shared
    )


def shuts_vms_down(migrate: bool = False, shut_down: bool = False) -> bool:
    hosts.vms_of_host(migrate, shut_down, force=False)  # refuses both together
    return shut_down


def volume_size(size: str) -> int:
    return values.size(size, "SIZE")


async def change_reservation(
    connection: Connection,
    volume: str,
    command: str,
    vm: str,
    *,
    key: str | None = None,
    kind: str | None = None,
    victim: str = "",
) -> object:
    action = values.word(Action, command, "COMMAND")
    reservations.check_options(action, key, kind, victim)
    order = reservations.reservation_order(volume, action, vm, key=key, kind=kind, victim=victim)
    return await reservations.change_reservation(connection, order)


async def apply_recommendations(
    connection: Connection, numbers: Sequence[int] = (), *, every: bool = False, cluster: str = ""
) -> None:
    applied = await balancing.apply(connection, numbers, every=every, cluster=cluster)
    if failure := balancing.failure_of(applied):
        raise TaskFailed(failure)


def port_group_state(up: bool = False, down: bool = False) -> bool | None:
    if up and down:
        raise InvalidInput("--up and --down can't be used together")
    return up if up or down else None


async def set_threshold(
    connection: Connection,
    alarm: str,
    *,
    critical: str | None = None,
    major: str | None = None,
    minor: str | None = None,
    warning: str | None = None,
    offset: str | None = None,
) -> object:
    return await alarms.thresholds(
        connection,
        alarm,
        critical=critical,
        major=major,
        minor=minor,
        warning=warning,
        offset=offset,
    )


async def pair_sites(
    connection: Connection, first: str, second: str, address: str = "", bandwidth: str = "1Gbit/s"
) -> object:
    return await sites.pair(connection.sites, first, second, address=address, bandwidth=bandwidth)


async def unpair_sites(connection: Connection) -> object:
    return await sites.unpair(connection.sites, connection.name)


async def protect_group(
    connection: Connection,
    group: str,
    vms: Texts,
    *,
    every: str = "15m",
    order: Texts = (),
    port_group: Texts = (),
) -> object:
    site = await site_protection.protect(
        connection.sites, None, group, vms, every=every, order=order, port_groups=port_group
    )
    return await site_protection.first_copy(connection.sites, site, group, wait=True)


async def try_recovery(connection: Connection, group: str, keep: str = "0s") -> object:
    return await _sent(connection, await site_recovery.try_recovery(connection.sites, group, keep))


async def fail_over(connection: Connection, group: str, force: bool = False) -> object:
    order = await site_recovery.fail_over(connection.sites, group, force=force)
    return await _sent(connection, order)


async def fail_back(connection: Connection, group: str, force: bool = False) -> object:
    order = await site_recovery.fail_back(connection.sites, group, force=force)
    return await _sent(connection, order)


async def unprotect_group(connection: Connection, group: str, force: bool = False) -> object:
    order = await site_recovery.unprotect(connection.sites, group, force=force)
    return await _sent(connection, order)


async def discard_changes(connection: Connection, group: str) -> object:
    return await site_recovery.discard(connection.sites, group)


async def _sent(connection: Connection, order: site_recovery.GroupOrder) -> Task | AtOtherSite:
    async with connection.sites.connect(order.site) as site:
        task = await order.send(site)
    return task if order.site == connection.name else AtOtherSite(task)
