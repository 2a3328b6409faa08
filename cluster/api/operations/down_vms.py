"""Adds the outages that only clients or hosts have seen to the VRM's view of VMs and clusters."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from copy import deepcopy

from cluster.api.connection import Connection
from cluster.api.operations.outage_accounts import (
    Accounts,
    clients_with_gaps,
    read_history,
    read_open_accounts,
)
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.vms.states import VmHealth


def mark_down(
    accounts: Accounts, vms: Iterable[vrm.Vm], clusters: Iterable[vrm.Cluster] = ()
) -> None:
    """Correct the health of ``vms``, and the counts of their ``clusters``, in place."""
    down, by_name = accounts.down_vms, {cluster.name: cluster for cluster in clusters}
    for vm in vms:
        if vm.spec.name in down and vm.health in (VmHealth.UP, VmHealth.SILENT):
            if cluster := by_name.get(vm.spec.cluster):
                cluster.vms_up -= vm.health == VmHealth.UP
                cluster.vms_down += 1
            vm.health = VmHealth.DOWN


async def checked_vms(connection: Connection, vms: list[vrm.Vm]) -> list[vrm.Vm]:
    """Return ``vms`` with the health that ``fusion status`` gives them."""
    accounts = await _open_accounts(connection)
    if accounts.down_vms:
        vms = deepcopy(vms)  # a simulated VRM keeps the messages that it returns
        mark_down(accounts, vms)
    return vms


async def checked_clusters(connection: Connection, names: Sequence[str] = ()) -> list[vrm.Cluster]:
    """Return all clusters, or those named, with the VM counts of ``fusion status``."""
    accounts = await _open_accounts(connection)
    if not accounts.down_vms:
        return await connection.clusters(names)
    status = await connection.status()  # has VMs and counts of the same instant
    mark_down(accounts, status.vms, status.clusters)
    wanted = {cluster.name for cluster in await connection.clusters(names)}
    return [cluster for cluster in status.clusters if cluster.name in wanted]


async def _open_accounts(connection: Connection) -> Accounts:
    clients = await clients_with_gaps(connection)
    history = await read_history(connection, clients, has_services=False)
    return await read_open_accounts(connection, history)
