"""Columns of a cluster's state that have to be derived from what is known about its VMs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from fusion.arrays import Bools, Ints, places, some, sums
from fusion.hosts.cpu_models import has_all_of
from fusion.policy.balancing.state import HostColumns, VmColumns
from fusion.policy.rules import NOWHERE


def possible_hosts(
    bounds: Sequence[tuple[Bools | None, str]], rows: Ints, generations: Sequence[str]
) -> tuple[Bools, Ints]:
    """Return masks ``[B, H]`` of the hosts ``rows``, and the row ``[V]`` of each VM's mask.

    Each VM has as ``bounds`` a mask of all hosts, if not all are allowed, and the processors whose
    instructions it uses, if these matter. Hosts have processors of the ``generations`` ``[H]``.
    """
    masks: list[Bools] = []
    found: dict[tuple[int, str], int] = {}
    of_vms = np.zeros(len(bounds), dtype=np.int64)
    for place, (allowed, generation) in enumerate(bounds):
        key = id(allowed), generation
        if key not in found:
            found[key] = len(masks)
            mask = np.ones(len(rows), dtype=np.bool_)
            if allowed is not None:
                mask &= allowed[rows]
            if generation:
                mask &= [has_all_of(each, generation) for each in generations]
            masks.append(mask)
        of_vms[place] = found[key]
    return np.array(masks, dtype=np.bool_).reshape(len(masks), len(rows)), of_vms


def former_hosts(vms: Sequence[int], left: Mapping[int, Sequence[int]]) -> Ints:
    """Return the rows ``[V, K]`` of the hosts that ``vms`` have ``left``, by their numbers."""
    former = np.full((len(vms), max(map(len, left.values()), default=1)), NOWHERE)
    for place in places(np.isin(vms, list(left))).tolist() if left else ():
        hosts = left[vms[place]]
        former[place, : len(hosts)] = hosts
    return former


def with_taken(hosts: HostColumns, vms: VmColumns, rows: Ints, taking: Bools) -> HostColumns:
    """Return ``hosts`` with what the VMs ``taking`` ``[V]`` take on ``rows`` ``[V]``, in addition
    to the hosts where they count: on their sources until they have migrated, or for standbys.
    """
    if not some(taking):
        return hosts
    rows, count = rows[taking], len(hosts.names)
    taken_bytes = sums(rows, vms.memory_bytes[taking], count).astype(np.int64)
    taken_vcpus = sums(rows, vms.vcpus[taking], count)
    return replace(
        hosts,
        most_vcpus=None if hosts.most_vcpus is None else hosts.most_vcpus - taken_vcpus,
        leaving_bytes=hosts.leaving_bytes + taken_bytes,
        leaving_mhz=hosts.leaving_mhz + sums(rows, vms.reservation_mhz[taking], count),
    )
