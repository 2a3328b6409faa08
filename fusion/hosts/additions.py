"""Defaults and rules for a host that is added to a running datacenter."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from fusion.base import plausible
from fusion.base.host_names import HostNames
from fusion.base.names import suggestion
from fusion.base.valid_names import (
    is_name,
    name_remedy,
)
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.hosts.changes import HostChange, is_packed, new_host
from fusion.hosts.chassis import RESERVED
from fusion.hosts.cpu_models import has_all_of
from fusion.hosts.numa.rules import MOST_NODES
from fusion.settings.scheduler import MOST_CORES, MOST_SOCKETS
from fusion.spec import HostSpec, PresentDatacenter
from fusion.units import format_size

_VRM_NODES = re.compile(r"vrm-[12]", re.ASCII)

#: Largest counts, by field of a change, with its name in the datacenter file.
_MOST = {
    "sockets": ("sockets", MOST_SOCKETS),
    "cores_per_socket": ("cores", MOST_CORES),
    "threads_per_core": ("threads_per_core", 2),
    "numa_nodes": ("numa_nodes", MOST_NODES),
}


def completed(datacenter: PresentDatacenter, change: HostChange) -> HostChange:
    """Return the addition ``change`` with its cluster, its rack and the host that it is like.

    Raises ``InvalidInput``, ``NotFound`` and ``Refused``.
    """
    _check_name(datacenter, change.name)
    for mistake in _mistakes_of_values(change):
        raise InvalidInput(mistake)
    like = _model(datacenter, change)
    change = replace(
        change,
        like=like.name,
        cluster=change.cluster or like.cluster,
        rack=change.rack or like.rack,
    )
    host = new_host(datacenter, change)
    for mistake in _mistakes_of_host(datacenter, host):
        raise InvalidInput(mistake)
    former = next((each for each in datacenter.all_hosts if each.name == host.name), None)
    if former is not None and is_packed(datacenter, host.name):
        same = HostChange(host.name, like=host.name, cluster=former.cluster, rack=former.rack)
        if new_host(datacenter, same) != host:
            raise Refused(
                f"a multi-host process still has a slot for {host.name} with its previous "
                "cluster, rack and hardware; add it with the same settings, or choose another name"
            )
    return change


def _check_name(datacenter: PresentDatacenter, name: str) -> None:
    if not is_name(name):
        raise InvalidInput(_no_name("name", name))
    if any(host.name == name for host in datacenter.hosts):
        raise Refused(f"host {name} already exists; choose another name")
    arrays = (*(array.name for array in datacenter.arrays), *datacenter.array_nodes)
    is_node = datacenter.standby_vrm and _VRM_NODES.fullmatch(name)
    if RESERVED.fullmatch(name) or is_node or name in arrays:
        raise InvalidInput(
            f"name: {name!r} is already used by another datacenter component; choose another name"
        )


def _no_name(place: str, name: str) -> str:
    return f"{place}: {name[:80]!r} is not a valid name; {name_remedy(name)}"


def _model(datacenter: PresentDatacenter, change: HostChange) -> HostSpec:
    """Return the host whose hardware is taken: the one that is named, else the one that had this
    name, else the first of the cluster, in the same rack if there is one.
    """
    clusters = [cluster.name for cluster in datacenter.clusters]
    if change.cluster and change.cluster not in clusters:
        raise _no_such("cluster", change.cluster, clusters)
    if change.like:
        hosts = {host.name: host for host in datacenter.hosts}
        like = HostNames(hosts).full_name(change.like)
        if like not in hosts:
            raise _no_such("host", like, hosts)
        return hosts[like]
    for former in datacenter.all_hosts:
        if former.name == change.name and change.cluster in ("", former.cluster):
            return former
    if not change.cluster and len(clusters) > 1:
        raise InvalidInput(f"cluster: specify one of {', '.join(clusters)}")
    members = [host for host in datacenter.hosts if change.cluster in ("", host.cluster)]
    if not members:
        raise InvalidInput(
            f"like: cluster {change.cluster} has no hosts; specify a host from another cluster"
        )
    return next((host for host in members if host.rack == change.rack), members[0])


def _no_such(noun: str, name: str, known: Iterable[str]) -> NotFound:
    hint = suggestion(name, known, f"'fusion {noun} list' shows all {noun}s")
    return NotFound(f"{noun} {name!r} not found; {hint}")


def _mistakes_of_values(change: HostChange) -> Iterator[str]:
    if change.rack and not is_name(change.rack):
        yield _no_name("rack", change.rack)
    for field, (place, most) in _MOST.items():
        count = getattr(change, field)
        if count is not None and not 1 <= count <= most:
            yield f"{place}: must be a whole number from 1 to {most}, not {count}"
    for place, amount, bounds in (
        ("mhz", change.core_mhz, plausible.CORE),
        ("memory", change.memory_bytes, plausible.HOST_MEMORY),
    ):
        if amount is None:
            continue
        if not 0 < amount < math.inf:
            yield f"{place}: must be a number above 0, not {amount}"
        try:
            bounds.check(amount)
        except InvalidInput as mistake:
            yield f"{place}: {mistake}"
    if (change.memory_bytes or 0) > (most_bytes := plausible.HOST_MEMORY.usual[1]):
        yield f"memory: a host can have at most {format_size(int(most_bytes))}"
    if change.boot_s is not None and not 0 <= change.boot_s < math.inf:
        yield f"boot: {change.boot_s} is not a valid duration"


def _mistakes_of_host(datacenter: PresentDatacenter, host: HostSpec) -> Iterator[str]:
    if host.dom0.vcpus >= host.cpus:
        yield (
            f"cores: Dom0 has {host.dom0.vcpus} vCPUs, which leaves none of the {host.cpus} for VMs"
        )
    if host.dom0.memory_bytes >= host.memory_bytes:
        yield (
            f"memory: Dom0 has {format_size(host.dom0.memory_bytes)}, which leaves none of the "
            f"{format_size(host.memory_bytes)} for VMs"
        )
    if host.cores % host.numa.nodes:
        yield (
            f"numa_nodes: {host.cores} cores can't be divided evenly among {host.numa.nodes} nodes"
        )
    baseline = next(each for each in datacenter.clusters if each.name == host.cluster).cpu_baseline
    if baseline and host.cpu_generation and not has_all_of(host.cpu_generation, baseline):
        yield (
            f"cpu_generation: {host.cpu_generation} doesn't support all instructions in cluster "
            f"{host.cluster}'s baseline, {baseline}"
        )
