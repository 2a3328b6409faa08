"""Estates with other numbers of hosts and VMs, in the same proportions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.errors import InvalidInput
from fusion.studies.copies import (
    clusters_with_host_copies,
    clusters_with_vm_copies,
    copy_name,
    settings_with_copies,
)
from fusion.studies.estate import NO_HOST, Estate, Names

_MOST = 10_000_000


def resized(estate: Estate, values: Mapping[str, float]) -> Estate:
    """Return ``estate`` with the numbers of ``hosts`` and ``vms`` in ``values``.

    Each cluster keeps its share, and in it each size and each group. Further hosts and VMs are
    copies. Raises ``InvalidInput`` for impossible numbers.
    """
    counts = {name: count_of(name, value) for name, value in values.items()}
    if "hosts" in counts:
        estate = _with_hosts(estate, counts["hosts"])
    return _with_vms(estate, counts["vms"]) if "vms" in counts else estate


def count_of(name: str, value: float) -> int:
    """Return a number of hosts or VMs. Raises ``InvalidInput``."""
    if not (1 <= value <= _MOST and value == int(value)):
        raise InvalidInput(f"{name}: {value:g} is not valid; it must be a whole number, 1 or more")
    return int(value)


def _with_hosts(estate: Estate, count: int) -> Estate:
    sizes, kind, cluster = estate.host_sizes, estate.host_kind, estate.host_cluster
    order = np.lexsort((kind, sizes.core_mhz[kind], sizes.memory_bytes[kind], sizes.cores[kind]))
    chosen = _chosen(cluster, order, count, keeps_each=True)
    # Of equal hosts the first ones stay, as they do when hosts are removed.
    equal = cluster * len(estate.host_kinds) + kind
    number = np.bincount(equal, chosen, minlength=int(equal.max()) + 1).astype(np.int64)
    copies, more = np.divmod(number, np.maximum(np.bincount(equal), 1))
    rows = np.repeat(np.arange(estate.hosts), copies[equal] + (_ranks(equal) < more[equal]))
    place = np.full(estate.hosts, NO_HOST)
    place[rows[::-1]] = np.arange(count)[::-1]  # the first of several copies
    first = estate.vm_first_host
    found = estate.changed(
        clusters=clusters_with_host_copies(estate),
        host_kind=kind[rows],
        host_cluster=cluster[rows],
        host_rack=estate.host_rack[rows],
        host_names=_host_names(estate.host_names, rows),
        vm_first_host=np.where(first >= 0, place[first], NO_HOST),
    )
    if not estate.pools:
        return found
    return _with_pools(found, [estate.host_names[row] for row in rows.tolist()])


def _with_pools(estate: Estate, originals: Sequence[str]) -> Estate:
    """Return ``estate``, whose hosts are in the pools of their ``originals``.

    Raises ``InvalidInput`` if a pool has lost hosts that it needs.
    """
    pairs = list(zip(estate.host_names, originals, strict=True))
    pools, disk_hosts = [], dict(estate.disk_hosts)
    for old in estate.pools:
        domain_of = old.spec.domain_of
        pool = old.on({host: domain_of[its] for host, its in pairs if its in domain_of})
        if len(pool.spec.hosts) < len(domain_of) and not pool.suffices(0):
            why = pool.trouble(pool.worst())
            raise InvalidInput(f"hosts: with {estate.hosts:,}, {why}; use more hosts")
        pools.append(pool)
        disk_hosts |= dict.fromkeys(pool.spec.hosts, pool.title)
    return estate.changed(pools=pools, disk_hosts=disk_hosts)


def _with_vms(estate: Estate, count: int) -> Estate:
    """Return ``estate`` with so many VMs. Copies come last, and the policy chooses their hosts."""
    if not estate.vms:
        raise InvalidInput(
            "vms: the datacenter doesn't have any running VMs to scale; add some to the file"
        )
    sizes, group, load = estate.vm_sizes, estate.vm_group, estate.load.expected_mhz()
    entry = estate.vm_entry
    alone = np.bincount(entry)[entry] == 1
    order = np.lexsort(
        (load, np.where(alone, -1, entry), sizes.vcpus[group], sizes.memory_bytes[group])
    )
    times = _chosen(estate.vm_cluster, order, count)
    kept = np.flatnonzero(times)
    copied = np.repeat(np.arange(estate.vms), np.maximum(times - 1, 0))
    number = np.arange(len(copied)) - np.searchsorted(copied, copied) + 1
    by_number = np.argsort(number, kind="stable")
    copied, number = copied[by_number], number[by_number]
    rows = np.concatenate([kept, copied])
    return estate.changed(
        clusters=clusters_with_vm_copies(estate, times),
        vm_group=group[rows],
        vm_names=_vm_names(estate.vm_names, kept, copied, number),
        vm_first_host=np.concatenate([estate.vm_first_host[kept], np.full(len(copied), NO_HOST)]),
        vm_starts_s=estate.vm_starts_s[rows],
        vm_ends_s=estate.vm_ends_s[rows],
        load=estate.load.drawn(rows),
        vm_load_assumed=None if estate.vm_load_assumed is None else estate.vm_load_assumed[rows],
        settings=settings_with_copies(estate.settings),
    )


def _chosen(cluster: Ints, order: Ints, count: int, *, keeps_each: bool = False) -> Ints:
    """Return how often each row is there if there are ``count`` in all.

    Each cluster has its share. In a cluster, rows are chosen at equal distances in ``order``, so
    that any range of it, such as all VMs of one size, has its share as well. With ``keeps_each``,
    clusters only lose their last row if there are more clusters than ``count``.
    """
    rank = _ranks(cluster)
    size = np.bincount(cluster)
    times, rest = divmod(count, len(cluster))
    turn: Floats = (rank + 0.5) / size[cluster]  # the method of Webster
    if keeps_each and not times:
        turn[rank == 0] = -size[cluster[rank == 0]]
    of_cluster = np.bincount(cluster[np.argsort(turn, kind="stable")[:rest]], minlength=len(size))
    chosen = np.full(len(cluster), times)
    ordered = order[np.argsort(cluster[order], kind="stable")]
    first = np.cumsum(size) - size
    of_row = np.repeat(np.arange(len(size)), of_cluster)
    place = np.arange(rest) - (np.cumsum(of_cluster) - of_cluster)[of_row]
    step = (2 * place + 1) * size[of_row] // (2 * of_cluster[of_row])
    chosen[ordered[first[of_row] + step]] += 1
    return chosen


def _ranks(group: Ints) -> Ints:
    """Return the number of rows of the same ``group`` before each row."""
    by_group = np.argsort(group, kind="stable")
    size = np.bincount(group)
    rank = np.empty(len(group), dtype=np.int64)
    rank[by_group] = np.arange(len(group)) - (np.cumsum(size) - size)[group[by_group]]
    return rank


def _host_names(names: Names, rows: Ints) -> Names:
    """Return the names of ``rows`` in the same groups; copies have a number."""
    copy = np.arange(len(rows)) - np.searchsorted(rows, rows)
    found = [
        copy_name(names[row], number) if number else names[row]
        for row, number in zip(rows.tolist(), copy.tolist(), strict=True)
    ]
    return _grouped(names, rows, found)


def _vm_names(names: Names, kept: Ints, copied: Ints, number: Ints) -> Names:
    """Return the names of the VMs that are ``kept`` in the same groups, and those of copies."""
    found = _grouped(names, kept, [names[row] for row in kept.tolist()])
    copies = [
        copy_name(names[row], each)
        for row, each in zip(copied.tolist(), number.tolist(), strict=True)
    ]
    return Names([*found.groups, copies]) if copies else found


def _grouped(names: Names, rows: Ints, found: list[str]) -> Names:
    ends = np.searchsorted(rows, names.starts).tolist()
    return Names([found[start:end] for start, end in pairwise(ends)])
