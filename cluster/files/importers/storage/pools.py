"""Pools from the datastores of products that keep copies on the disks of hosts."""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from cluster.files.importers.inventory import Datastore, Host, ImportedInventory, Vm
from cluster.files.importers.storage.witnesses import needs_witness
from cluster.files.importers.storage_products import ERASURE_CODING, VSAN, Product
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_count

#: Difference of free space up to which datastores count as parts of one pool. Their rows are not
#: written at the same instant.
_SAME_SPACE = 0.001

#: Names of fault domains. vSphere suggests Preferred and Secondary.
_PREFERRED = re.compile(r"prefer|primary", re.I)
_SECONDARY = re.compile(r"secondary|(non|not|un)[-_ ]?prefer", re.I)


def fit_pools(inventory: ImportedInventory) -> None:
    """Give pools their members and net sizes, or move them to an array if hosts are too few."""
    for datastore in inventory.pools:
        if ERASURE_CODING.search(datastore.name):
            datastore.lacks("erasure coding")
    _join_parts(inventory)
    for datastore, vms in inventory.vms_by_datastore().items():
        if (product := datastore.product) is None:
            continue
        if product is VSAN:
            _keep_own_cluster(datastore, vms)
        absent = max(datastore.stated_hosts - len(datastore.hosts), 0)
        if absent:
            datastore.lacks(f"{format_count(absent, 'host')} outside the export")
        # What is left of a larger vSAN has no witness.
        if len(datastore.hosts) < product.least_hosts + (product is VSAN and absent > 0):
            few = format_count(len(datastore.hosts), "host")
            datastore.move_to_array(f"{product.name} on {few} (too few for a pool)")
            continue
        _count_once(datastore, product, absent)
        if product is VSAN and len(datastore.hosts) == 2:  # the arbiter is their witness
            _put_preferred_first(datastore, inventory)
        else:
            datastore.unknown.add(UnknownKind.COPIES)
            if product is VSAN:
                _fit_domains(datastore)
        inventory.assume_of(datastore, _assumption(product))
    _start_hosts(inventory)


def _assumption(product: Product) -> str:
    monitors = "" if product is VSAN else ", runs monitors on the first three"
    sizes = "every copy" if product.has_raw_sizes else "only one copy"
    return (
        f"{product.name} keeps {product.copies} full copies of all data on hosts with equal disk "
        f"space{monitors}, and reports sizes that count {sizes}; if it runs elsewhere, use "
        "--table to assign an array"
    )


def _join_parts(inventory: ImportedInventory) -> None:
    """Join datastores that each report the free space of the same disks, which exists once."""
    parts: dict[Datastore, list[Datastore]] = {}
    for each in sorted(inventory.pools, key=lambda each: -(each.used_bytes or 0)):
        whole = next((other for other in parts if _share_disks(other, each)), each)
        parts.setdefault(whole, []).append(each)
    whole_of: dict[Datastore | None, Datastore] = {}
    for whole, (_, *others) in parts.items():
        for part in others:
            whole_of[part] = whole
            whole.remarks.append(f"merged with {part.name!r} from the export")
            whole.lacks(*part.not_modelled)
            inventory.datastores.remove(part)
        if others:
            # Parts of the same capacity each report the data of all.
            more = sum(
                it.used_bytes or 0 for it in others if it.capacity_bytes != whole.capacity_bytes
            )
            whole.capacity_bytes += more
            whole.used_bytes = (whole.used_bytes or 0) + more
            inventory.assume_of(
                whole, "datastores with the same hosts and free space are treated as one pool"
            )
    for vm in inventory.vms if whole_of else ():
        vm.volumes = tuple(
            replace(it, datastore=whole_of.get(it.datastore, it.datastore)) for it in vm.volumes
        )


def _share_disks(one: Datastore, other: Datastore) -> bool:
    if one.used_bytes is None or other.used_bytes is None or one.product is not other.product:
        return False
    free = one.capacity_bytes - one.used_bytes, other.capacity_bytes - other.used_bytes
    same_hosts = bool(one.hosts) and set(one.hosts) == set(other.hosts)
    return same_hosts and math.isclose(*free, rel_tol=_SAME_SPACE)


def _keep_own_cluster(datastore: Datastore, vms: Sequence[Vm]) -> None:
    """Keep the cluster with most VMs: a vSAN has the disks of one, and others only mount it."""
    sizes = Counter(host.cluster for host in datastore.hosts)
    users = Counter(vm.cluster for vm in vms)
    if 1 < len(sizes) < len(datastore.hosts):
        own = max(sizes, key=lambda it: (sizes[it] > 1, users[it], sizes[it]))
        datastore.stated_hosts -= len(datastore.hosts) - sizes[own]
        datastore.hosts = [host for host in datastore.hosts if host.cluster is own]
        datastore.lacks("mounts by several clusters")


def _start_hosts(inventory: ImportedInventory) -> None:
    """Leave at most one host of each pool off, since more could block volumes at the launch.

    That one keeps the pool degraded, so that it does not seem to tolerate a further failure.
    """
    off = {pool: [host for host in pool.hosts if not host.start] for pool in inventory.pools}
    for pool, hosts in off.items():
        if len(hosts) > 1:
            pool.lacks(f"{len(hosts)} hosts that are off (at most one stays off)")
        for host in [each for each in hosts if not each.start][:-1]:
            host.start = True
            host.remarks.append("powered on because its pool needs its disks")
            inventory.assume_of(host, "powered-off hosts are powered on if their pool needs them")


def _count_once(datastore: Datastore, product: Product, absent: int) -> None:
    """Reduce the sizes to one copy, and to the share of the hosts that the export has."""
    there = len(datastore.hosts)
    parts = (there + absent) * (product.copies if product.has_raw_sizes else 1)
    datastore.capacity_bytes = datastore.capacity_bytes * there // parts
    if not datastore.capacity_bytes:
        datastore.lacks("unknown capacity")
    if datastore.used_bytes is None:
        datastore.lacks("unknown space in use")
    else:
        datastore.used_bytes = datastore.used_bytes * there // parts


def _put_preferred_first(pool: Datastore, inventory: ImportedInventory) -> None:
    """Order the two hosts of a vSAN by their fault domains: the first one wins a split."""
    pool.hosts = sorted(pool.hosts, key=_rank_of_domain)
    first, second = pool.hosts
    if _rank_of_domain(first) == _rank_of_domain(second):
        first.unknown.add(UnknownKind.PREFERRED_HOST)
        inventory.assume_of(first, "the first host in a two-host vSAN is the preferred one")


def _rank_of_domain(host: Host) -> int:
    """Return -1 if the fault domain of ``host`` is named as preferred, 1 as secondary, else 0."""
    if _SECONDARY.search(host.fault_domain):
        return 1
    return -1 if _PREFERRED.search(host.fault_domain) else 0


def _fit_domains(datastore: Datastore) -> None:
    """Keep copies in different racks if these are the fault domains, and are enough."""
    hosts = datastore.hosts
    if needs_witness(hosts):
        datastore.lacks("stretched cluster", "witness host")
    elif any(host.fault_domain for host in hosts):
        pairs = {(host.fault_domain or host, host.rack) for host in hosts}
        domains, racks = ({pair[side] for pair in pairs} for side in (0, 1))
        if len(domains) == 1:
            datastore.lacks("single fault domain")
        elif len(pairs) == len(domains) == len(racks) and all(racks):
            datastore.spans_racks = True
        elif len(domains) < len(hosts):
            datastore.lacks("fault domains other than the racks")
