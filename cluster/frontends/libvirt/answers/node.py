"""Answers about the host: its processors, its memory, and what its guests can have."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.libvirt.answers.found import Found
from cluster.frontends.libvirt.answers.lists import counted
from cluster.frontends.libvirt.documents import host as documents
from cluster.frontends.libvirt.machines import Host
from cluster.frontends.libvirt.topology import cpu_count, topology

_MODEL = tuple(b"x86_64".ljust(32, b"\0"))
_MOST_VCPUS = 255

#: Names and values.
Figures = tuple[Sequence[tuple[str, int]], int]


def cpu_map(cpus: int, size: int | None = None) -> bytes:
    """Return a bit for each processor, in at least as many bytes as ``size``."""
    return ((1 << cpus) - 1).to_bytes(max(size or 0, (cpus + 7) // 8), "little")


class NodeAnswers:
    def __init__(self, host: Host, found: Found) -> None:
        self._host, self._found = host, found

    def _free_kib(self) -> int:
        used = sum(each.current_kib for each in self._found.all() if each.active)
        return max(0, self._host.memory_kib - used)

    def connect_get_hostname(self) -> str:
        return self._host.name

    def connect_get_max_vcpus(self, type: str | None) -> int:
        return _MOST_VCPUS

    def connect_get_capabilities(self) -> str:
        return documents.capabilities(self._host)

    def connect_get_domain_capabilities(self, *_: object) -> str:
        return documents.domain_capabilities()

    def node_get_info(self) -> tuple[object, ...]:
        host = self._host
        return _MODEL, host.memory_kib, cpu_count(host), host.mhz, *topology(host)

    def node_get_free_memory(self) -> int:
        return self._free_kib() * 1024

    def node_get_cells_free_memory(self, first: int, most: int) -> list[int]:
        nodes = self._host.nodes
        return ([self.node_get_free_memory() // nodes] * nodes)[max(first, 0) :][: max(most, 0)]

    def node_get_cpu_stats(self, cpu: int, most: int, flags: int) -> Figures:
        share = cpu_count(self._host) if cpu >= 0 else 1  # a negative number means all together
        figures = [
            ("kernel", 0),
            ("user", self._host.busy_ns // share),
            ("idle", self._host.idle_ns // share),
            ("iowait", 0),
        ]
        return counted(figures, most)

    def node_get_memory_stats(self, most: int, cell: int, flags: int) -> Figures:
        share = self._host.nodes if cell >= 0 else 1
        figures = [
            ("total", self._host.memory_kib // share),
            ("free", self._free_kib() // share),
            ("buffers", 0),
            ("cached", 0),
        ]
        return counted(figures, most)

    def node_get_cpu_map(
        self, map_wanted: int, online_wanted: int, flags: int
    ) -> tuple[bytes, int, int]:
        return cpu_map(cpu_count(self._host)), cpu_count(self._host), cpu_count(self._host)

    def node_get_security_model(self) -> tuple[str, str]:
        return "none", "0"
