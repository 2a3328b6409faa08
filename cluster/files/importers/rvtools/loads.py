"""Loads of VMs, and their shares of processors, in an RVTools export."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from cluster.files.importers.inventory import ASSUMED_LOADS, Cluster, Host, ImportedInventory, Vm
from cluster.files.importers.rvtools.vms import VmRows, links_to
from cluster.files.importers.tables.table import Table

#: Load up to which a host without VMs is really empty, as a share of the mean of its cluster.
_IDLE_SHARE = 0.25

#: Share of its processors that a host may use by itself.
_OWN_SHARE = 0.05


def read_loads(cpus: Table, vms: VmRows) -> None:
    """Set the load of running VMs at the time of the export, and their shares, limits and
    reservations.
    """
    if not vms:
        return
    links = links_to(cpus, vms[0][0].table)
    for own, vm in vms:
        row = next(iter(links.find(own) or ()), None)
        if row is None:
            continue
        used_mhz = row.amount("used")  # Max is no base: limits and small hosts lower it
        if vm.start and used_mhz is not None:
            vm.percent = min(max(100 * used_mhz / (vm.vcpus * vm.mhz), 0.0), 100.0)
        vm.limit_mhz = max(int(row.amount("limit") or 0), 0)  # -1: none
        vm.reservation_mhz, vm.shares = row.whole("reservation"), row.whole("shares")
    cpus.check()


def discard_zeros(inventory: ImportedInventory) -> None:
    """Take loads of 0 for missing ones on busy hosts where most VMs have them."""
    running: dict[Host, list[Vm]] = {}
    for vm in inventory.vms:
        if vm.start and vm.host is not None:
            running.setdefault(vm.host, []).append(vm)
    discarded: list[Vm] = []
    for host, vms in running.items():
        zeros = [vm for vm in vms if vm.percent == 0]
        rest_mhz = (host.stated.used_mhz or 0.0) - sum(vm.used_mhz for vm in vms)
        if 2 * len(zeros) > len(vms) and rest_mhz > _OWN_SHARE * host.all_cores * host.mhz:
            discarded += zeros
            for vm in zeros:
                vm.percent = None
    inventory.assume_of_vms(
        ASSUMED_LOADS,
        "a load of 0 is treated as unmeasured if most VMs on a busy host report it",
        discarded,
    )


def assume_loads(inventory: ImportedInventory) -> None:
    """Divide the load of each host among its running VMs without a load of their own, and do the
    same in each cluster for VMs whose hosts are not in the export.
    """
    running: dict[Host, list[Vm]] = {}
    elsewhere: dict[Cluster, list[Vm]] = {}
    known_mhz: defaultdict[Host, float] = defaultdict(float)
    for vm in inventory.vms:
        if not vm.start:
            continue
        if vm.percent is not None and vm.host is not None:
            known_mhz[vm.host] += vm.used_mhz
        elif vm.host is not None:
            running.setdefault(vm.host, []).append(vm)
        elif vm.percent is None:
            elsewhere.setdefault(vm.cluster, []).append(vm)
    for host, vms in running.items():
        if host.stated.used_mhz is None:
            continue
        _divide(max(host.stated.used_mhz - known_mhz[host], 0.0), vms)
        inventory.assume(
            ASSUMED_LOADS,
            "VMs with no load in the export get an equal share of their host's load",
        )
    divided = [vm for vms in elsewhere.values() for vm in _assume_of_cluster(vms, inventory)]
    inventory.assume_of_vms(
        ASSUMED_LOADS,
        "loads for running VMs without an initial host are estimated from the host loads in their "
        "cluster",
        divided,
    )


def _divide(load_mhz: float, vms: Sequence[Vm]) -> None:
    percent = min(100 * load_mhz / sum(vm.vcpus * vm.mhz for vm in vms), 100.0)
    for vm in vms:
        vm.percent, vm.assumes_load = percent, True


def _assume_of_cluster(vms: Sequence[Vm], inventory: ImportedInventory) -> Sequence[Vm]:
    """Assume the load of the ``vms`` of one cluster that have no host, and return them; none
    if the load of the hosts is not known.

    Where hosts have other names on one of the sheets, some seem to have no VMs. Then their load is
    that of these VMs. Hosts that are not exported at all are as busy as the others.
    """
    cluster = vms[0].cluster
    used_mhz = {
        host: host.stated.used_mhz
        for host in inventory.hosts
        if host.cluster is cluster and host.start and host.stated.used_mhz is not None
    }
    if not used_mhz:
        return ()
    running = [vm for vm in inventory.vms if vm.start and vm.cluster is cluster]
    taken, mean_mhz = {vm.host for vm in running}, sum(used_mhz.values()) / len(used_mhz)
    free = [
        mhz for host, mhz in used_mhz.items() if host not in taken and mhz > _IDLE_SHARE * mean_mhz
    ]
    missing = len({vm.missing_host for vm in running if vm.host is None})
    load_mhz = sum(free)
    if missing > len(free):
        load_mhz = max(load_mhz, missing * mean_mhz)
    load_mhz -= sum(vm.used_mhz for vm in running if vm.host is None)
    _divide(max(load_mhz, 0.0), vms)
    return vms
