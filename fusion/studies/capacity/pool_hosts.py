"""Hosts that the fewest of each cluster have to include for their disks.

They are chosen for all clusters together, so that the answers hold together where a pool spans
several.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from fusion.policy.balancing.disk_hosts import LOCAL_VOLUMES
from fusion.spec import Datacenter
from fusion.studies.capacity.bisection import first
from fusion.studies.capacity.cluster_search import ClusterSearch
from fusion.studies.capacity.fewest import Enough
from fusion.studies.capacity.pools import SizedPool
from fusion.units import format_count


class DiskNeed(NamedTuple):
    """``hosts`` that ``what`` needs, and why; all that it has if these are ``too_few``."""

    what: str
    hosts: frozenset[str]
    why: str
    too_few: bool = False


class WithDisks(NamedTuple):
    """Hosts of a cluster that are ``enough``, the disks that decide about them, and sentences."""

    enough: Enough
    limit: str = ""
    notes: tuple[str, ...] = ()


def fewest_with_disks(
    datacenter: Datacenter,
    pools: Sequence[SizedPool],
    clusters: Sequence[ClusterSearch],
    losses: int,
    local: Sequence[DiskNeed],
) -> list[WithDisks]:
    """Return the fewest hosts of all ``clusters`` for VMs and disks, if so many may fail.

    ``local`` are the needs of local volumes.
    """
    for_vms = {each: each.fewest(losses) for each in clusters}
    if not datacenter.pools:
        return [WithDisks(each) for each in for_vms.values()]
    needs = [*local, *_pool_needs(datacenter, pools, local, _remaining(for_vms), losses)]
    found = {each: _with_needs(each, for_vms[each], needs, losses) for each in clusters}
    remaining = _remaining({cluster: each.enough for cluster, each in found.items()})
    for pool in (each.only(remaining) for each in pools):
        for cluster, each in found.items():
            outcome = pool.worst(losses, cluster.names)
            if outcome.lost and outcome.degraded and pool.bears(outcome):
                note = _if_failing(losses) + pool.trouble(outcome)
                found[cluster] = each._replace(notes=(*each.notes, note))
    return list(found.values())


def _remaining(found: Mapping[ClusterSearch, Enough]) -> list[str]:
    """Return the hosts that clusters keep: all of them where they are too few."""
    return [
        host
        for cluster, each in found.items()
        for host in (cluster.names if each.hosts is None else cluster.kept(each))
    ]


def _with_needs(
    cluster: ClusterSearch, for_vms: Enough, needs: Sequence[DiskNeed], losses: int
) -> WithDisks:
    """Return the fewest hosts of a cluster that include its part of all ``needs``."""
    names = cluster.names
    parts = {need: own for need in needs if (own := need.hosts.intersection(names))}
    if unmet := [need for need in parts if need.too_few]:
        return WithDisks(Enough(None, len(names) + 1), unmet[0].what, tuple(it.why for it in unmet))
    if for_vms.kept is None or not parts:
        return WithDisks(for_vms)
    required = [row for row, name in enumerate(names) if any(name in it for it in parts.values())]
    both = np.union1d(for_vms.kept, required)
    found = for_vms._replace(hosts=len(both), kept=both)
    if len(both) > len(required):  # the VMs may fit on these, in place of hosts without disks
        other = cluster.fewest(losses, required)
        found = other if other.hosts is not None and other.hosts < len(both) else found
    largest = max(parts, key=lambda need: len(parts[need]))
    found = found._replace(at_least=max(for_vms.at_least, len(parts[largest])))
    if (found.hosts or 0) <= len(for_vms.kept):
        return WithDisks(found)
    notes = (
        need.why
        if need.what == LOCAL_VOLUMES or own == need.hosts
        else f"{need.why}; this cluster keeps {len(own):,} of them"
        for need, own in parts.items()
    )
    return WithDisks(found, largest.what, tuple(notes))


def _if_failing(losses: int) -> str:
    return {0: "", 1: "if a host dies, "}.get(losses, f"if {losses} hosts die, ")


def _pool_needs(
    datacenter: Datacenter,
    pools: Sequence[SizedPool],
    local: Sequence[DiskNeed],
    kept: Collection[str],
    losses: int,
) -> Iterator[DiskNeed]:
    """Yield the needs of ``pools``, if possible among the hosts that are ``kept`` anyway."""
    needed = {host for need in local if not need.too_few for host in need.hosts}
    shared = Counter(host for pool in pools for host in pool.spec.hosts)
    largest = sorted(datacenter.hosts, key=lambda it: (-it.vm_memory_bytes, -it.vm_cpu_mhz))
    for pool in sorted(pools, key=lambda pool: len(pool.spec.hosts)):
        hosts = [host.name for host in largest]
        hosts.sort(key=lambda host: (host not in needed, host not in kept, -shared[host]))
        free = pool.only(host for host in hosts if host in needed or host in kept)
        need = _need(free if free.suffices(losses) else pool.only(hosts), losses)
        needed |= need.hosts
        yield need


def _need(pool: SizedPool, losses: int) -> DiskNeed:
    """Return the fewest hosts of ``pool``: the first ones, from each rack in turn."""
    sizes, turn = Counter[str](), dict[str, int]()
    for host, domain in pool.spec.domain_of.items():
        sizes[domain] = turn[host] = sizes[domain] + 1
    hosts = sorted(turn, key=turn.__getitem__)
    count = first(lambda count: pool.only(hosts[:count]).suffices(losses), 1, len(hosts))
    failing = _if_failing(losses)
    if count is None:
        why = f"{failing}{pool.trouble(pool.worst(losses))}; {_remedy(pool, losses)}"
        return DiskNeed(pool.title, frozenset(hosts), why, too_few=True)
    fewer = pool.only(hosts[: count - 1])
    why = f"{failing}{pool.title} needs {format_count(count, 'host')}"
    if count > 1:
        trouble = fewer.trouble(fewer.worst(losses)).removeprefix(pool.title)
        why += f"; with {count - 1:,}, it{trouble}"
    return DiskNeed(pool.title, frozenset(hosts[:count]), why)


def _remedy(pool: SizedPool, losses: int) -> str:
    """Return a clause on what a pool needs whose hosts are too few."""
    if more := pool.further_hosts(losses):
        return f"it needs {format_count(more, 'more host')}"
    spec, needs = pool.spec, []
    if spec.copies < (copies := spec.minimum + losses):
        needs.append(f"{copies} copies")
    if spec.striped and len(spec.monitors) < (monitors := 2 * losses + 1):
        needs.append(f"{monitors} monitors")
    return f"more hosts alone won't help: it needs {' and '.join(needs) or 'larger disks'}"
