"""Room for a host failure that the measured memory use of hosts contradicts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping

from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.spec import Datacenter, HostSpec
from fusion.units import format_size


def uncounted_by_host(unknowns: Iterable[Unknown]) -> dict[str, int]:
    """Return the memory that hosts use beyond their Dom0 and the VMs of the file."""
    return {it.name: it.memory_bytes for it in unknowns if it.kind is UnknownKind.HOST_MEMORY}


class MeasuredRoom:
    """Physical memory of clusters against all that is in use, also what placement leaves out."""

    def __init__(self, site: Datacenter) -> None:
        uncounted = uncounted_by_host(site.unknowns)
        self._hosts: dict[str, list[HostSpec]] = {}
        self._used_bytes = Counter[str]()  # by cluster
        self._own_bytes = Counter[str]()  # by host, of the VMs that belong to it
        for host in (host for host in site.hosts if host.start):
            self._hosts.setdefault(host.cluster, []).append(host)
            self._used_bytes[host.cluster] += uncounted.get(host.name, 0)
        for vm in (vm.spec for vm in site.vms if vm.at_launch):
            if vm.belongs_to_host:
                self._own_bytes[vm.pinned_to] += vm.counted_bytes
            else:
                self._used_bytes[vm.cluster] += vm.counted_bytes
        #: Clusters whose hosts use memory that the file does not account for.
        self.with_uncounted = {host.cluster for host in site.hosts if host.name in uncounted}

    def shortage(self, cluster: str, lost: Collection[str]) -> str:
        """Return a clause on the memory that ``cluster`` lacks without the ``lost`` hosts."""
        left = [host for host in self._hosts.get(cluster, ()) if host.name not in lost]
        needed_bytes, left_bytes = self._used_bytes[cluster], sum(map(self._room_bytes, left))
        if not left or needed_bytes <= left_bytes:
            return ""
        return (
            f"based on measured host usage, it needs {format_size(needed_bytes)} of memory, but "
            f"only {format_size(left_bytes)} would remain"
        )

    def shortages_after_a_failure(self, clusters: Iterable[str]) -> Mapping[str, str]:
        """Return those of ``clusters`` that lack memory without their largest host, with why."""
        found = {}
        for cluster in sorted(self._hosts.keys() & set(clusters)):
            largest = max(self._hosts[cluster], key=self._room_bytes)
            if shortage := self.shortage(cluster, [largest.name]):
                found[cluster] = f"{shortage} without {largest.name}"
        return found

    def _room_bytes(self, host: HostSpec) -> int:
        return host.vm_frames_bytes - self._own_bytes[host.name]
