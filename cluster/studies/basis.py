"""Period and assumptions on which an answer rests, the same in text, JSON and pages."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from fusion.base.calendar import DEFAULT_START
from fusion.policy.availability.quorum import surplus_hosts
from fusion.settings.unknowns import Unknown
from fusion.spec import ArraySpec
from fusion.studies import not_modelled
from fusion.studies.assumed_power import hosts_with_assumed_power, sentences_on
from fusion.studies.demands import longest_judged_s
from fusion.studies.estate import Estate
from fusion.units import format_count, format_duration
from fusion.unknowns.sentences import unknown_sentences

_DAY_S = 86400.0

_PEAKS = {
    "together": "all peaks are assumed to coincide, which is the worst case",
    "spread": "peaks are assumed to coincide, up to their host's measured peak",
}


@dataclass(frozen=True, slots=True)
class Basis:
    """Period of ``until_s`` from ``starts_at``, of loads whose longest trace has ``loads_s``.

    ``assumed_peaks`` are numbers of VMs by the assumption on the times of their peaks. Power
    matters to an answer that ``has_energy``, and half hours to one that ``has_capacity``.
    """

    until_s: float
    starts_at: datetime
    loads_s: float
    vms: int
    assumed_loads: int
    assumed_peaks: Mapping[str, int]
    hosts: int
    hosts_without_power: int
    hosts_with_assumed_power: int
    has_energy: bool = False
    has_capacity: bool = True
    more: tuple[str, ...] = ()  # assumptions of one kind of answer
    storage: tuple[str, ...] = ()  # what is assumed of pools
    unknowns: tuple[Unknown, ...] = ()  # facts that the file lacks, and the answer depends on
    disk_hosts: int = 0  # that no policy switches off
    voters: int = 0  # hosts that stay on for the quorums of their clusters
    host_vms: int = 0  # that belong to their hosts
    counts_used_memory: bool = False  # in any cluster

    @property
    def period(self) -> str:
        """Period in words, with the part of the loads that it leaves out."""
        begin = "" if self.starts_at == DEFAULT_START else f" from {self.starts_at:%Y-%m-%d %H:%M}"
        told, loads = f"{format_duration(self.until_s)}{begin}", format_duration(self.loads_s)
        if self.loads_s > self.until_s:
            rest = format_duration(self.loads_s - self.until_s)
            told += (
                f"; this leaves out {rest} of the {loads} of load data; omit --for to include it "
                "all"
            )
        elif self.loads_s == self.until_s:
            told += ", the full length of the load data"
        elif self.loads_s:
            told += f", with the {loads} of load data repeating"
        if self.has_capacity and self.until_s > (judged_s := longest_judged_s(self.loads_s)):
            told += f"; capacity is based on the first {format_duration(judged_s)} only"
        return told

    @property
    def assumptions(self) -> list[str]:
        """Sentences on the data that nobody has measured."""
        unknown = unknown_sentences(self.unknowns)
        return [
            *self._on_loads(),
            *self._on_memory(),
            *self._on_power(),
            *unknown,
            *self.storage,
            *self.more,
        ]

    def sentences(self) -> list[str]:
        """Return the period and the assumptions."""
        return [f"period: {self.period}", *self.assumptions]

    def document(self) -> dict[str, Any]:
        """Return the keys that all JSON documents of studies have."""
        return {
            "period": {
                "for_s": self.until_s,
                "starts_at": f"{self.starts_at:%Y-%m-%d %H:%M}",
                "loads_s": self.loads_s or None,
                "left_out_s": max(self.loads_s - self.until_s, 0.0),
                "text": self.period,
            },
            "assumptions": self.assumptions,
        }

    def _on_loads(self) -> Iterator[str]:
        vms = format_count(self.vms, "VM")
        if self.host_vms:
            yield (
                f"VMs that belong to their hosts ({self.host_vms:,}) use capacity there and go "
                "down with them; they aren't counted as workloads"
            )
        if self.assumed_loads:
            yield (
                f"{self.assumed_loads:,} of {vms} have an assumed load, not one measured over "
                "time (import --loads)"
            )
        for kind, count in self.assumed_peaks.items():
            yield (
                f"{count:,} of {vms} have only a mean and a peak load, without timestamps: "
                f"{_PEAKS[kind]}"
            )

    def _on_memory(self) -> Iterator[str]:
        if self.counts_used_memory:
            yield "used memory counts (memory_overcommit), and no VM exceeds its memory_used"

    def _on_power(self) -> Iterator[str]:
        if self.has_energy:
            yield from sentences_on(
                self.hosts_without_power, self.hosts_with_assumed_power, self.hosts
            )
        if self.has_energy and self.disk_hosts:
            yield (
                f"no policy can power off {self.disk_hosts:,} of "
                f"{format_count(self.hosts, 'host')}, because pools or local volumes need their "
                "disks"
            )
        if self.has_energy and self.voters:
            yield (
                f"at least {self.voters:,} of {format_count(self.hosts, 'host')} stay on, because "
                "quorum needs their votes"
            )


def basis_of(*estates: Estate, until_s: float | None = None) -> Basis:
    """Return the basis of an answer about ``estates``, which begins when the first one does.

    Without ``until_s``, the period is the whole length of their loads, and at least a day.
    """
    loads_s = max(each.load.length_s for each in estates)
    assumed = [each.vm_load_assumed for each in estates if each.vm_load_assumed is not None]
    return Basis(
        until_s=until_s or max(loads_s, _DAY_S),
        starts_at=estates[0].starts_at,
        loads_s=loads_s,
        vms=sum(each.vms for each in estates),
        assumed_loads=sum(int(each.sum()) for each in assumed),
        assumed_peaks=sum((Counter(each.assumed_peaks) for each in estates), Counter[str]()),
        hosts=sum(each.hosts for each in estates),
        hosts_without_power=sum(
            int((~each.host_sizes.metered[each.host_kind]).sum()) for each in estates
        ),
        hosts_with_assumed_power=sum(map(hosts_with_assumed_power, estates)),
        storage=tuple(
            dict.fromkeys(note for each in estates for note in storage_notes(each.arrays))
        ),
        host_vms=sum(each.host_vms for each in estates),
        unknowns=tuple(unknown for each in estates for unknown in _unknowns(each)),
        counts_used_memory=any(it.counts_used_memory for each in estates for it in each.clusters),
        disk_hosts=sum(len(each.disk_hosts) for each in estates),
        voters=sum(map(_voters, estates)),
    )


def _voters(estate: Estate) -> int:
    """Return the number of hosts that power management leaves on for their votes."""
    voters = 0
    for index, cluster in enumerate(estate.clusters):
        hosts = int((estate.host_cluster == index).sum())
        voters += hosts - surplus_hosts(cluster, hosts, on=hosts)
    return voters


def storage_notes(arrays: Sequence[ArraySpec]) -> list[str]:
    """Return what a study assumes about storage on the disks of hosts."""
    if not any(array.on_hosts for array in arrays):
        return []
    from fusion.storage.pool_notes import pool_notes  # most studies have no need of it

    return [*pool_notes(arrays), not_modelled.OF_STORAGE]


def _unknowns(estate: Estate) -> list[Unknown]:
    if not estate.arrays:
        return []
    from fusion.unknowns.questions import unknowns_of_capacity  # most scenarios have no need of it

    return unknowns_of_capacity(estate.unknowns, estate.arrays)
