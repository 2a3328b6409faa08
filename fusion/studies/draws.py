"""Other VMs like those of an estate, for confidence intervals."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Ints
from fusion.base.seeds import generator
from fusion.studies.estate import Estate


def repeat_of(estate: Estate, number: int, among: tuple[float, float] = (0.0, 1.0)) -> Estate:
    """Return ``estate`` with the VMs of a repeat; number 0 has those of the file."""
    if not number:
        return estate
    return drawn(estate, generator(estate.seed, "studies", str(number)), among)


def drawn(
    estate: Estate, rng: np.random.Generator, among: tuple[float, float] = (0.0, 1.0)
) -> Estate:
    """Return ``estate`` with the load and the lifetime of each VM drawn, with replacement, from all
    VMs like it (the bootstrap of Efron). Loads are shares of the VMs' own processors.

    ``among`` is the part of the VMs of each kind from which they are drawn, at least one of them.
    """
    rows = _rows_of_equals(alike(estate), rng, among)
    return estate.changed(
        load=estate.load.drawn(rows).on(estate.load.full_mhz),
        vm_starts_s=estate.vm_starts_s[rows],
        vm_ends_s=estate.vm_ends_s[rows],
    )


def alike(estate: Estate) -> Ints:
    """Return a number for each VM ``[V]``, which VMs like it share.

    These are the VMs of its size in its entry of the datacenter file. Where it is alone there, as
    in imported estates, they are those of its cluster with as many vCPUs that are alone as well.
    """
    entry, sizes = estate.vm_entry, estate.vm_sizes
    alone = np.bincount(entry)[entry] == 1
    size = sizes.cluster * (int(sizes.vcpus.max(initial=0)) + 1) + sizes.vcpus
    like = np.where(alone, estate.vms + size[estate.vm_group], entry)
    _, found = np.unique(like, return_inverse=True)
    return found.astype(np.int64)


def why_all_equal(estate: Estate) -> str:
    """Return the reason why other VMs like those of ``estate`` do not differ from them; empty if
    they do.
    """
    kind = alike(estate)
    if estate.vms and np.bincount(kind).max() == 1:
        return "no two VMs in a cluster have the same number of vCPUs"
    distinct = kind
    for column in (estate.load.sources(), estate.vm_starts_s, estate.vm_ends_s):
        values, of_vm = np.unique(column, return_inverse=True)
        _, distinct = np.unique(distinct * len(values) + of_vm, return_inverse=True)
    if distinct.max(initial=0) == kind.max(initial=0):
        return "VMs of the same size have the same load"
    return ""


def _rows_of_equals(group: Ints, rng: np.random.Generator, among: tuple[float, float]) -> Ints:
    """Return for each row another one of the same ``group``, or itself."""
    by_group = np.argsort(group, kind="stable")
    count = np.bincount(group)
    begin, end = (np.rint(share * count).astype(np.int64) for share in among)
    begin = np.minimum(begin, count - 1)
    end = np.maximum(end, begin + 1)
    first = np.cumsum(count) - count + begin
    chosen = first[group] + (rng.random(len(group)) * (end - begin)[group]).astype(np.int64)
    rows: Ints = by_group[chosen]
    return rows
