"""Hosts on which a VM may run, by its networks, the CPU baseline, its pin and disks."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from fusion.hosts.cpu_models import has_all_of
from fusion.hosts.gpus.room import has_gpu, listed
from fusion.hosts.numa.room import can_bind
from fusion.policy.memory_settings import memory_limit_share
from fusion.policy.placement import Mask, PlacementRequest
from fusion.settings.numa import VmNuma
from fusion.spec import AdmissionKind, ClusterSpec, HostSpec, VmSpec
from fusion.storage.local_volumes import binding


class Bounds:
    """Creates placement requests for ``hosts``. VMs with equal constraints share their mask."""

    def __init__(self, hosts: Sequence[HostSpec], clusters: Sequence[ClusterSpec]) -> None:
        self._hosts = hosts
        self._baseline = {cluster.name: cluster.cpu_baseline for cluster in clusters}
        self._with_gpus = listed(hosts)
        self._allowed: dict[tuple[object, ...], Mask] = {}
        self._wanted: dict[VmNuma, Mask] = {}
        sizes = sorted((it.largest_vm_bytes(counts_used_memory=True), it.cluster) for it in hosts)
        self._largest_bytes = {cluster: size_bytes for size_bytes, cluster in sizes}
        member_of = {host.cluster: host for host in hosts}
        self._limit_shares = {
            cluster.name: memory_limit_share(member_of[cluster.name], cluster)
            for cluster in clusters
            if cluster.name in member_of
        }

    def request_of(self, spec: VmSpec) -> PlacementRequest:
        """Return the requirements of a VM, with the hosts on which it may run."""
        if spec.counts_used_memory and spec.memory_bytes > self._largest_bytes.get(spec.cluster, 0):
            # A study has moved it to hosts on which it could not be created, whatever it uses.
            spec = replace(spec, counts_used_memory=False)
        request = self._bound_request(spec)
        limit_share = self._limit_shares.get(spec.cluster, 1.0)
        return replace(request, memory_limit_share=limit_share) if limit_share < 1 else request

    def _bound_request(self, spec: VmSpec) -> PlacementRequest:
        baseline = self._baseline[spec.cluster]
        gpu = spec.gpu if spec.cluster in self._with_gpus else ""
        wanted = self._with_nodes(spec.numa)
        if not (spec.only_host or spec.vnics or baseline or gpu):
            return PlacementRequest.of(spec, wanted=wanted)
        networks = spec.networks
        key = spec.pinned_to, spec.local_host, networks, baseline, gpu, spec.gpu_shared
        if key not in self._allowed:
            self._allowed[key] = np.array(
                [
                    spec.pinned_to in ("", host.name)
                    and spec.local_host in ("", host.name)
                    and attached(host, networks)
                    and _has_baseline(host, baseline)
                    and (not gpu or has_gpu(host, spec))
                    for host in self._hosts
                ],
                dtype=np.bool_,
            )
        bound = [f"it {binding(spec)}"] if spec.only_host else []
        bound += [f"it needs {' and '.join(networks)}"] if networks else []
        bound += [f"the baseline is {baseline}"] if baseline else []
        bound += [f"it needs GPU model {gpu}"] if gpu else []
        return PlacementRequest.of(spec, self._allowed[key], ", ".join(bound), wanted)

    def _with_nodes(self, numa: VmNuma) -> Mask | None:
        """Return the hosts with the NUMA nodes to which a VM is bound; ``None`` if it is not."""
        if not (numa.nodes or numa.cpus):
            return None
        if numa not in self._wanted:
            self._wanted[numa] = np.array(
                [can_bind(numa, host.numa, host.cpus) for host in self._hosts], dtype=np.bool_
            )
        return self._wanted[numa]


def spares(hosts: Sequence[HostSpec], clusters: Sequence[ClusterSpec]) -> Mask:
    """Return the hosts ``[H]`` that admission control keeps free for failovers."""
    kept = {
        (cluster.name, host)
        for cluster in clusters
        if cluster.admission.kind is AdmissionKind.SPARE_HOSTS
        for host in cluster.admission.spare_hosts
    }
    return np.array([(host.cluster, host.name) in kept for host in hosts], dtype=np.bool_)


def attached(host: HostSpec, networks: Sequence[str]) -> bool:
    """Return whether ``host`` has all ``networks``. A host without configured networks has all."""
    return not host.networks or all(network in host.networks for network in networks)


def _has_baseline(host: HostSpec, baseline: str) -> bool:
    """Return whether ``host`` supports the CPU ``baseline``. An unknown generation counts as
    supported.
    """
    if not (baseline and host.cpu_generation):
        return True
    return has_all_of(host.cpu_generation, baseline)
