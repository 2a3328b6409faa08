"""Draft of a datacenter file for a set of traces, with hosts that have room for its VMs."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from cluster.files.datacenter.schema.values import MAX_COUNT
from cluster.files.importers.migrations import migration_assumptions
from cluster.files.text_encoding import WrongEncoding
from cluster.files.traces.formats import Format, has_one_column, read, recognised, trace_files
from cluster.files.traces.selection import Selection
from cluster.files.traces.trace_set import CLIPPED, TracedVm, TraceSet
from cluster.files.yaml_text import escaped, mapping, scalar, size
from cluster.system.file_names import written_from
from fusion.availability.timers import default_timers
from fusion.base.valid_names import NAME
from fusion.errors import InvalidInput
from fusion.hosts.automatic_packing import PROCESSES
from fusion.hosts.compute.power_classes import assumed_watts
from fusion.settings.platforms import NO_PLATFORM
from fusion.spec import Dom0
from fusion.units import GIB, format_count, format_size

#: Size of a VM where the trace does not have it.
VCPUS, MHZ, MEMORY_GIB = 1, 2600, 2

#: Least size of a host; larger VMs get larger hosts.
SOCKETS, CORES, HOST_GIB = 2, 16, 256

#: vCPUs for each core.
VCPUS_PER_CORE = 4


#: Class of the processors of hosts, from which their power follows.
POWER_CLASS = "icelake"

#: Interval of heartbeats: a sample of most traces.
HEARTBEAT_S = 300


@dataclass(frozen=True, slots=True)
class Draft:
    """Text of a datacenter file, and what is worth knowing about it."""

    text: str
    summary: tuple[str, ...]
    timers: str
    assumptions: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Peak:
    """Most VMs, vCPUs and bytes of memory that are there at one time."""

    vms: int
    vcpus: int
    memory_bytes: int


def is_trace_set(path: Path, encoding: str | None = None) -> bool:
    """Return whether ``path`` is a file or folder of traces, or a folder of such folders.

    Raises ``WrongEncoding`` if that depends on text that can't be decoded.
    """
    try:
        if recognised(path, encoding) is not Format.PLANETLAB:
            return True
        files = trace_files(path)
    except InvalidInput as error:  # no text, or several folders
        if isinstance(error, WrongEncoding):
            raise
        folders = sorted(filter(Path.is_dir, path.iterdir()), key=str) if path.is_dir() else ()
        return any(is_trace_set(folder, encoding) for folder in folders)
    return path.is_dir() and bool(files) and has_one_column(files[0], encoding)


def draft(
    path: Path, target: Path, platform: str = NO_PLATFORM, encoding: str | None = None
) -> Draft:
    """Return a datacenter file for the traces at ``path``, to be written to ``target``.

    Raises ``InvalidInput`` if they cannot be read.
    """
    form = recognised(path, encoding)
    if form is Format.PLANETLAB:
        vms = [TracedVm(each.name) for each in trace_files(path)]
        found = TraceSet(tuple(vms[:MAX_COUNT]), 300.0)
    else:
        found = read(path, str(path), form, Selection(MAX_COUNT), encoding=encoding, loaded=False)
    if not found.vms:
        raise InvalidInput(f"{path} doesn't contain any VMs")
    if 2 * found.corrections[CLIPPED] > sum(len(vm.percent) for vm in found.vms) > 0:
        raise InvalidInput(
            f"{path}: most loads are above 100 %; put their unit in the column name, as in cpu "
            "[MHz]"
        )
    peak = peak_of(found.vms)
    lines = _lines(path, target, form, found, peak, platform=platform, encoding=encoding)
    changed = ("heartbeat.interval", "storage.lease") if platform == NO_PLATFORM else ()
    return Draft(
        "\n".join(lines) + "\n",
        (_summary(found, peak), *found.notes),
        default_timers(platform, changed),
        _assumptions(platform),
    )


def _assumptions(platform: str) -> tuple[str, ...]:
    others = (sentence for _, sentence in migration_assumptions(platform))
    return "VMs use all their memory (memory_used)", *others


def peak_of(vms: Sequence[TracedVm]) -> Peak:
    """Return the largest sums over the VMs that are there together."""
    created = np.array([vm.created_s for vm in vms])
    deleted = np.array([vm.deleted_s for vm in vms])
    sizes = np.array([(1, vm.vcpus or VCPUS, vm.memory_bytes or MEMORY_GIB * GIB) for vm in vms])
    # At one instant, deletions come first: their room is free for new VMs.
    creations_last = np.repeat([1, 0], len(vms))
    order = np.lexsort((creations_last, np.concatenate([created, deleted])))
    there = np.cumsum(np.concatenate([sizes, -sizes])[order], axis=0).max(axis=0)
    return Peak(*there.tolist())


def _lines(
    path: Path,
    target: Path,
    form: Format,
    found: TraceSet,
    peak: Peak,
    *,
    platform: str,
    encoding: str | None,
) -> Iterator[str]:
    """Yield the lines of the file."""
    folder = written_from(target.absolute().parent, path.absolute())
    if folder.startswith("../.."):
        folder = path.absolute().as_posix()
    name = path.absolute().name.partition(".")[0]
    yield f"# Generated from the traces in {escaped(folder)}: {_summary(found, peak)}."
    yield f"datacenter: {scalar(name) if NAME.fullmatch(name) else 'traces'}"
    yield f"platform: {platform}  # see 'fusion docs platforms'"
    if platform == NO_PLATFORM:  # rare heartbeats would stretch the timers of a real one
        yield f"heartbeat: {{interval: {HEARTBEAT_S}s}}  # shorter intervals slow down simulations"
    cores, memory_gib = _host(found.vms)
    hosts = _hosts(found.vms, peak, cores, memory_gib)
    if hosts > PROCESSES:
        yield "hosts_per_process: auto  # hosts share processes only in a live launch"
    yield ""
    yield f"# Assumed: hosts with {VCPUS_PER_CORE} vCPUs per core and some free memory."
    watts = assumed_watts(POWER_CLASS, SOCKETS * cores, memory_gib * GIB)
    yield (
        f"# They draw {watts[0]:.0f} to {watts[-1]:.0f} W, which is typical for servers with this "
        "CPU type."
    )
    yield "hosts:"
    yield "  - " + mapping(
        (
            ("name", f'"host-{{:0{len(str(hosts))}d}}"' if hosts > 1 else "host"),
            ("count", str(hosts) if hosts > 1 else ""),
            ("sockets", str(SOCKETS)),
            ("cores", str(cores)),
            ("mhz", str(MHZ)),
            ("memory", f"{memory_gib}GiB"),
            ("power", POWER_CLASS),
        )
    )
    count = len(found.vms)
    load = [("kind", "traces"), ("folder", scalar(folder)), ("format", form.value)]
    if encoding:
        load.append(("encoding", scalar(encoding)))
    assumed = _assumed_size(found.vms)
    yield ""
    if assumed:
        yield f"# Assumed: {', '.join(assumed)}, which the trace doesn't provide."
    yield from (f"# Assumed: {sentence}." for sentence in _assumptions(platform))
    yield "vms:"
    yield "  - " + mapping(
        (
            ("name", f'"vm-{{:0{len(str(count))}d}}"'),
            ("count", str(count) if count == MAX_COUNT else ""),
            *assumed.items(),
            ("memory_used", "100%"),
            ("workload", mapping(load)),
        )
    )


def _host(vms: Sequence[TracedVm]) -> tuple[int, int]:
    """Return the cores per socket and the GiB of a host that can take the largest VM twice."""
    cores, memory_gib, dom0 = CORES, HOST_GIB, Dom0()
    while SOCKETS * cores - dom0.vcpus < max(vm.vcpus for vm in vms):
        cores *= 2
    while memory_gib * GIB - dom0.memory_bytes < 2 * max(vm.memory_bytes for vm in vms):
        memory_gib *= 2
    return cores, memory_gib


def _hosts(vms: Sequence[TracedVm], peak: Peak, cores: int, memory_gib: int) -> int:
    """Return the number of hosts that have room for ``peak``.

    Where the VMs are spread evenly, each host can then take the largest one as well.
    """
    dom0 = Dom0()
    vcpus = (SOCKETS * cores - dom0.vcpus) * VCPUS_PER_CORE
    largest_bytes = max(vm.memory_bytes or MEMORY_GIB * GIB for vm in vms)
    memory_bytes = memory_gib * GIB - dom0.memory_bytes - largest_bytes
    return math.ceil(max(peak.vcpus / vcpus, peak.memory_bytes / memory_bytes))


def _assumed_size(vms: Sequence[TracedVm]) -> dict[str, str]:
    """Return the keys of a size that the trace does not have for all VMs, with assumed values."""
    keys = (
        ("vcpus", str(VCPUS), [vm.vcpus for vm in vms]),
        ("mhz", str(MHZ), [vm.mhz for vm in vms]),
        ("memory", size(MEMORY_GIB * GIB), [vm.memory_bytes for vm in vms]),
    )
    return {key: value for key, value, found in keys if not all(found)}


def _summary(found: TraceSet, peak: Peak) -> str:
    first = "the first " if len(found.vms) == MAX_COUNT else ""
    return (
        f"{first}{format_count(len(found.vms), 'VM')}, at most {peak.vms:,} at a time with "
        f"{format_count(peak.vcpus, 'vCPU')} and {format_size(peak.memory_bytes)} of memory"
    )
