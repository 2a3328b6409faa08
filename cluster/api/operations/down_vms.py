"""Adds the outages that only clients or hosts have seen to the VRM's view of VMs and clusters."""

from __future__ import annotations

from collections.abc import Iterable
from copy import deepcopy

from cluster.api.connection import Connection
from cluster.api.operations.outage_accounts import (
    Accounts,
    clients_with_gaps,
    gaps_by_vm,
    read_history,
    read_open_accounts,
)
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.health.accounts.history import History
from fusion.vms.states import VmHealth

#: Healths with which a VM can be down without the VRM's knowledge.
_UNNOTICED = VmHealth.UP, VmHealth.SILENT


def mark_down(
    accounts: Accounts, vms: Iterable[vrm.Vm], clusters: Iterable[vrm.Cluster] = ()
) -> None:
    """Correct the health of ``vms``, and the counts of their ``clusters``, in place."""
    down, by_name = accounts.down_vms, {cluster.name: cluster for cluster in clusters}
    for vm in vms:
        if vm.spec.name in down and vm.health in _UNNOTICED:
            if cluster := by_name.get(vm.spec.cluster):
                cluster.vms_up -= vm.health == VmHealth.UP
                cluster.vms_down += 1
            vm.health = VmHealth.DOWN


async def checked_vms(connection: Connection, vms: list[vrm.Vm]) -> list[vrm.Vm]:
    """Return ``vms`` with the health that ``fusion status`` gives them."""
    if any(vm.health in _UNNOTICED for vm in vms):
        accounts = await _open_accounts(connection, await _history(connection), vms)
        if down := accounts.down_vms:
            # A simulated VRM keeps the messages that it returns.
            vms = [deepcopy(vm) if vm.spec.name in down else vm for vm in vms]
            mark_down(accounts, vms)
    return vms


async def checked_clusters(connection: Connection, name: str = "") -> list[vrm.Cluster]:
    """Return all clusters, or the one named, with the VM counts of ``fusion status``."""
    history = await _history(connection)
    if history.may_be_down:
        status = await connection.status()  # has VMs and counts of the same instant
        mark_down(
            await _open_accounts(connection, history, status.vms), status.vms, status.clusters
        )
        if found := [it for it in status.clusters if name in ("", it.name)]:
            return found
    return await connection.clusters([name] if name else [])


async def _history(connection: Connection) -> History:
    """Return the history with only those clients that can show an open outage."""
    history = await read_history(connection, None, has_services=False)
    clients = await clients_with_gaps(connection, history.not_working)
    return history._replace(gaps=gaps_by_vm(clients))


async def _open_accounts(
    connection: Connection, history: History, vms: Iterable[vrm.Vm]
) -> Accounts:
    """Return the open accounts, unless they can't change the health of any of ``vms``."""
    suspected = history.not_working | history.gaps.keys()
    if any(vm.spec.name in suspected and vm.health in _UNNOTICED for vm in vms):
        return await read_open_accounts(connection, history)
    return Accounts(history.now_s)
