"""Clients that show whether the VMs of services answer."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Protocol

from fusion.availability.services.client_names import MARK
from fusion.settings.services import ServiceSpec
from fusion.spec import SERVICE_PORT, ClientSpec, Datacenter, Durability, PlannedVm

#: Interval and time limit of their requests. A measured outage is longer by up to both.
EVERY_S = 0.5

#: VMs with a client that asks less often get one of these as well.
OFTEN_S = 1.0

#: A protected VM holds its answers until a checkpoint. Its time limit is at least these intervals.
CHECKPOINTS = 3


class Named(Protocol):
    """Client, or what is known of one."""

    @property
    def name(self) -> str: ...


def own_clients[N: Named](clients: Sequence[N]) -> Sequence[N]:
    """Return the ``clients`` that the datacenter file has, or all if there are none.

    So the figures of clients stay the same when a file gets services.
    """
    return [client for client in clients if not is_service_client(client.name)] or clients


def is_service_client(client: str) -> bool:
    """Return whether the client of that name was added to measure a service.

    Such a client always behaves as one with ``ClientSpec.all_volumes``.
    """
    return MARK in client


def with_service_clients(
    clients: Sequence[ClientSpec],
    services: Sequence[ServiceSpec],
    vms: Sequence[PlannedVm],
    like: Sequence[ClientSpec] = (),
    unfit: Collection[str] = (),
) -> tuple[ClientSpec, ...]:
    """Return ``clients``, and one for each VM of ``services`` that none of them asks often: nothing
    would be known of it.

    It uses the port of a client of that VM in ``like`` or ``clients``, since others may be closed.
    Clients with names in ``unfit`` do not count.
    """
    ports = {client.vm: client.port for client in (*clients, *like)}
    asked = {each.vm for each in clients if each.every_s <= OFTEN_S and each.name not in unfit}
    limits_s = {
        vm.spec.name: max(EVERY_S, CHECKPOINTS * vm.spec.fault_tolerance.interval_s)
        for vm in vms
        if vm.spec.fault_tolerance is not None
    }
    unasked = dict.fromkeys(vm for service in services for vm in service.vms if vm not in asked)
    added = (
        ClientSpec(
            f"{MARK}{vm}", vm, EVERY_S, limits_s.get(vm, EVERY_S), port=ports.get(vm, SERVICE_PORT)
        )
        for vm in unasked
    )
    return (*clients, *added)


def measuring_clients(datacenter: Datacenter) -> tuple[ClientSpec, ...]:
    """Return the clients of a datacenter, with all that its services need.

    A guest runs on while a pool blocks it. Only writes to the blocked volume notice that.
    """
    unfit = _missing_stalls(datacenter)
    services = datacenter.services
    clients = with_service_clients(datacenter.clients, services, datacenter.vms, unfit=unfit)
    shared = (store for array in datacenter.arrays if not array.local for store in array.datastores)
    if all(store.pool is None for store in shared):
        return clients
    # Any VM can get a volume on the pool later. A further client for that would add load.
    needed = {vm for service in services for vm in service.vms}
    measuring = {each.name for each in frequent(clients) if each.vm in needed and not each.members}
    return tuple(replace(each, all_volumes=each.name in measuring) for each in clients)


def _missing_stalls(datacenter: Datacenter) -> set[str]:
    """Return the names of the clients that may not write to a volume of their VM on a pool."""
    pools = datacenter.pools
    volumes = {it.spec.name: datacenter.volumes_of(it.spec) for it in datacenter.vms if pools}
    return {
        client.name
        for client in datacenter.clients
        if any(it.datastore in pools and not it.host for it in volumes.get(client.vm, ()))
        and (len(volumes[client.vm]) > 1 or client.durability is not Durability.DISK)
        and not is_service_client(client.name)
    }


def frequent(clients: Sequence[ClientSpec]) -> Iterator[ClientSpec]:
    """Yield the clients that notice the silence of their VM first: others can miss an outage."""

    def rank(client: ClientSpec) -> tuple[bool, float]:
        if is_service_client(client.name):
            return False, 0.0
        return client.every_s > OFTEN_S, client.every_s + client.time_limit_s

    best: dict[str, tuple[bool, float]] = {}
    for each in clients:
        best[each.vm] = min(rank(each), best.get(each.vm, (True, math.inf)))
    return (each for each in clients if rank(each) == best[each.vm])
