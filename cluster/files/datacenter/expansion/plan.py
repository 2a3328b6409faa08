"""Groups of the file with resolved references, ready to be checked and expanded."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import cycle, islice

from cluster.files.datacenter.expansion.group_parts import GroupPart, GroupParts, Span
from cluster.files.datacenter.expansion.trace_group import GroupTraces, MissingSize, sizes_of
from cluster.files.datacenter.expansion.traces import TraceFinder
from cluster.files.datacenter.reading.totals import MOST, too_many
from cluster.files.datacenter.schema.host_schema import DEFAULT_MHZ, HostGroup
from cluster.files.datacenter.schema.mistakes import DatacenterFileError, did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.values import MAX_COUNT, unit_of_size
from cluster.files.datacenter.schema.vm_schema import Flavour, VmGroup
from cluster.files.datacenter.schema.workload_schema import ConstantLoad, TraceLoad, TracesLoad
from fusion.base.blocks import block_of
from fusion.base.reasons import caused_by, is_lack_of_room
from fusion.base.valid_names import MAX_NAME_LENGTH, size_of_name
from fusion.errors import InvalidInput
from fusion.spec import Workload
from fusion.units import format_duration

#: Keys of a size, with examples.
_SIZE = {"vcpus": "2", "mhz": "2000", "memory": "4GiB"}

#: Keys of hosts and VMs with lists whose values the members of a group take in turn.
_IN_TURN = frozenset({"mhz", "power", "initial_host"})


class Mistakes:
    """Collector of mistakes with their places.

    Given a list of ``shortfalls``, a lack of room is added to that, and is no mistake.
    """

    def __init__(self, shortfalls: list[str] | None = None) -> None:
        self.sentences: list[str] = []
        self._shortfalls = shortfalls

    def add(self, place: str, sentence: str) -> None:
        """Add ``sentence``; each of its lines is a mistake of its own."""
        if self._shortfalls is not None and is_lack_of_room(sentence):
            self._shortfalls.append(sentence)
        else:
            self.sentences += [caused_by(f"{place}: {it}", sentence) for it in sentence.split("\n")]


@dataclass(frozen=True, slots=True)
class HostPlan:
    """Host group with its place in the file, its cluster and the names of its hosts."""

    place: str
    group: HostGroup
    cluster: str
    names: list[str]


@dataclass(frozen=True, slots=True)
class VmPlan:
    """VM group; ``sizes`` are ``(place, flavour)`` of its equal consecutive blocks.

    VMs are created and deleted at times since the launch: one for all, or one for each.
    """

    place: str
    group: VmGroup
    cluster: str
    names: list[str]
    sizes: list[tuple[str, Flavour]]
    traces: Sequence[Workload]  # empty, one for all VMs, or one per VM
    created_s: Sequence[float] = (0.0,)
    deleted_s: Sequence[float] = (math.inf,)
    notes: Sequence[str] = ()  # on corrections of its traces
    assumed_mhz: float = 0.0  # of the sizes that have no clock speed in the file
    #: Host of the local volumes of each VM, empty until it is chosen; none without such volumes.
    disk_hosts: Sequence[str] = ()
    part: GroupPart | None = None
    #: For a part of a group: the name that the group of each VM has in tasks and events.
    group_names: Sequence[str] = ()
    #: Place of the workload as users find it, if there are notes.
    load_place: str = ""

    def span_of(self, key: str) -> Span:
        """Return the position of its VMs among those that share the value of ``key``."""
        count = len(self.names)
        return Span(0, count, count) if self.part is None else self.part.span_of(key)

    @property
    def distinct_sizes(self) -> list[tuple[str, Flavour]]:
        """Sizes with their places, each once; those of traces repeat."""
        return [*{(place, id(size)): (place, size) for place, size in self.sizes}.values()]

    @property
    def assumed_load(self) -> bool:
        """Whether nobody has measured the load."""
        return isinstance(self.group.workload, ConstantLoad) and self.group.workload.assumed

    @property
    def assumed_peak(self) -> str:
        """Assumption on the time of the peak; empty if there is none."""
        load = self.group.workload
        return load.assumed_peak or "" if isinstance(load, TraceLoad) else ""

    def size_of(self, index: int) -> Flavour:
        """Return the flavour of the ``index``-th VM."""
        return self.sizes[block_of(index, len(self.names), len(self.sizes))][1]


def host_plans(
    file: DatacenterFile, mistakes: Mistakes, parts: GroupParts | None = None
) -> list[HostPlan]:
    """Return the plans of valid host groups; the others are added to ``mistakes``."""
    plans = []
    for index, group in enumerate(file.hosts):
        place = f"hosts[{index}]"
        cluster = _cluster(group.cluster, place, file, mistakes)
        names = _names(group.name, group.count, group.first, place, mistakes)
        if cluster is not None and names:
            part = None if parts is None else parts.of_groups.get(place)
            plans.append(HostPlan(place, _own_turns(group, part), cluster, names))
    return plans


def vm_plans(
    file: DatacenterFile,
    hosts: Sequence[HostPlan],
    finder_at: Callable[[str], TraceFinder],
    mistakes: Mistakes,
    parts: GroupParts,
) -> list[VmPlan]:
    """Return the plans of valid VM groups; the others are added to ``mistakes``.

    ``finder_at`` returns the finder for the workload at a place.
    """
    plans, total, slowest = [], 0, _slowest_mhz(hosts)
    for index, group in enumerate(file.vms):
        place = f"vms[{index}]"
        cluster = _cluster(group.cluster, place, file, mistakes)
        part = parts.of_groups.get(place)
        traces = _traces(group, place, finder_at, part, mistakes)
        if place in parts.resized:
            sizes = _resized(_flavours(group, place, file, mistakes), group, place)
        else:
            sizes = _sizes(group, place, file, traces, mistakes)
        if cluster is None or not sizes or traces is None:
            continue
        count = len(traces.workloads) if isinstance(group.workload, TracesLoad) else group.count
        total += count or 1
        if total > MOST["VMs"]:  # only now are the VMs of traces known
            raise DatacenterFileError([f"{place}: {too_many('VMs', total)}"])
        names = _names(group.name, count or 1, group.first, place, mistakes)
        if names:
            lifetimes = _lifetimes(group, place, traces, mistakes)
            loads, notes = traces.workloads, traces.notes
            plan = VmPlan(place, group, cluster, names, sizes, loads, *lifetimes, notes)
            plans.append(_with_mhz(_as_part(plan, part), slowest.get(cluster, DEFAULT_MHZ)))
    return _with_group_names(plans) if parts.of_groups else plans


def _own_turns[Group: (HostGroup, VmGroup)](group: Group, part: GroupPart | None) -> Group:
    """Return a part of a group with lists that give its members the values that they had."""
    if part is None:
        return group
    turns = {}
    for key in _IN_TURN & group.given:
        values = getattr(group, key)
        if isinstance(values, list | tuple) and values:
            turns[key] = type(values)(part.span_of(key).in_turn(values))
    return group.changed(**turns)


def _as_part(plan: VmPlan, part: GroupPart | None) -> VmPlan:
    """Return the plan of a part, whose VMs have the hosts and flavours that they had."""
    if part is None:
        return plan
    sizes = plan.sizes
    if plan.group.flavours is not None:
        span = part.span_of("flavours")
        sizes = [sizes[block_of(index, span.total, len(sizes))] for index in span.indices]
    return replace(plan, group=_own_turns(plan.group, part), sizes=sizes, part=part)


def _with_group_names(plans: Sequence[VmPlan]) -> list[VmPlan]:
    """Return ``plans`` with names that keep the parts of each group together.

    The launch places one VM of each group in turn, so further groups would get other hosts.
    """
    parts_of_groups: dict[str, list[VmPlan]] = {}
    for plan in plans:
        parts_of_groups.setdefault(plan.part.group if plan.part else plan.place, []).append(plan)
    named: list[VmPlan] = []
    for parts in parts_of_groups.values():
        names = [name for plan in parts for name in plan.names]
        created_s = [it for plan in parts for it in islice(cycle(plan.created_s), len(plan.names))]
        called = iter(group_names(names, created_s))
        named += (replace(it, group_names=[*islice(called, len(it.names))]) for it in parts)
    return named


def group_names(names: Sequence[str], created_s: Sequence[float]) -> Sequence[str]:
    """Return the group of each VM, or of all: those that are created at once are one."""
    if len(created_s) == 1:
        return [name_of_group(names)]
    members: dict[float, list[str]] = {}
    for name, at_s in zip(names, created_s, strict=True):
        members.setdefault(at_s, []).append(name)
    called = {at_s: name_of_group(together) for at_s, together in members.items()}
    return [called[at_s] for at_s in created_s]


def name_of_group(names: Sequence[str]) -> str:
    """Return the name of a group in tasks and events: that of its VM, or the first and last one."""
    return names[0] if len(names) == 1 else f"{names[0]}..{names[-1]}"


def _slowest_mhz(hosts: Sequence[HostPlan]) -> dict[str, float]:
    """Return the clock speed of the slowest host of each cluster."""
    slowest: dict[str, float] = {}
    for plan in hosts:
        mhz = min(plan.group.mhz[: len(plan.names)])
        slowest[plan.cluster] = min(mhz, slowest.get(plan.cluster, mhz))
    return slowest


def _with_mhz(plan: VmPlan, mhz: float) -> VmPlan:
    """Return ``plan`` with ``mhz`` for the sizes that have no clock speed."""
    lacking = {id(size): size for _, size in plan.sizes if not size.mhz}
    if not lacking:
        return plan
    whole = {key: size.changed(mhz=mhz) for key, size in lacking.items()}
    sizes = [(place, whole.get(id(size), size)) for place, size in plan.sizes]
    return replace(plan, sizes=sizes, assumed_mhz=mhz)


def _cluster(
    written: str | None, place: str, file: DatacenterFile, mistakes: Mistakes
) -> str | None:
    names = [cluster.name for cluster in file.clusters]
    if written is None:
        if len(names) == 1:
            return names[0]
        mistakes.add(f"{place}.cluster", f"missing; specify one of {', '.join(names)}")
        return None
    if written not in names:
        hint = did_you_mean(written, names, "available")
        mistakes.add(f"{place}.cluster", f"cluster {written!r} not found in this file; {hint}")
        return None
    return written


def _names(pattern: str, count: int, first: int, place: str, mistakes: Mistakes) -> list[str]:
    if "{" not in pattern:
        if count == 1:
            return [pattern]
        mistakes.add(
            f"{place}.name",
            f"{pattern!r} would give all {count} the same name; use a pattern, such as "
            f"{pattern[:40]}-{{:02d}}",
        )
        return []
    names = [pattern.format(number) for number in range(first, first + count)]
    if size_of_name(names[-1]) > MAX_NAME_LENGTH:
        mistakes.add(
            f"{place}.name",
            f"{names[-1]!r} is too long; a name can have at most {MAX_NAME_LENGTH} "
            f"{unit_of_size(pattern)}",
        )
        return []
    return names


def _lifetimes(
    group: VmGroup, place: str, traces: GroupTraces, mistakes: Mistakes
) -> tuple[Sequence[float], Sequence[float]]:
    """Return the times of creation and deletion: those of the group, or of its traces."""
    written = [key for key in ("created_at", "deleted_at") if key in group.given]
    if not written:
        return traces.created_s, traces.deleted_s
    if len(traces.created_s) > 1:
        mistakes.add(
            f"{place}.{written[0]}", "the trace already defines its VMs' lifetimes; remove this key"
        )
    deleted_s = math.inf if group.deleted_at is None else group.deleted_at
    if deleted_s <= group.created_at:
        mistakes.add(
            f"{place}.deleted_at",
            f"{format_duration(deleted_s)} must be later than created_at, which is "
            f"{format_duration(group.created_at)}",
        )
    return (group.created_at,), (deleted_s,)


def _sizes(
    group: VmGroup,
    place: str,
    file: DatacenterFile,
    traces: GroupTraces | None,
    mistakes: Mistakes,
) -> list[tuple[str, Flavour]]:
    own = [key for key in _SIZE if getattr(group, key) is not None]
    named = [key for key in ("flavour", "flavours") if getattr(group, key) is not None]
    if len(named) == 2 or (named and own):
        keys = named + own
        mistakes.add(
            f"{place}.{keys[-1]}", f"can't be used together with {keys[0]}; remove one of the two"
        )
        return []
    if named:
        return _flavours(group, place, file, mistakes)
    if traces is None and isinstance(group.workload, TracesLoad) and len(own) < len(_SIZE):
        return []  # the trace may have what is missing
    if traces is not None and traces.sizes and len(own) < len(_SIZE):
        try:
            return [(place, size) for size in sizes_of(traces, group)]
        except MissingSize as error:
            mistakes.add(f"{place}.{error.keys[0]}", str(error))
            return []
    if group.vcpus is None or group.memory is None:
        missing = [key for key in ("vcpus", "memory") if key not in own]
        examples = ", ".join(f"{key}: {_SIZE[key]}" for key in missing)
        sentence = f"missing; for example, {examples}"
        if not own:
            sentence = "missing; specify a flavour, or vcpus and memory"
        mistakes.add(f"{place}.{missing[0] if own else 'flavour'}", sentence)
        return []
    return [(place, Flavour(vcpus=group.vcpus, mhz=group.mhz or 0.0, memory=group.memory))]


def _flavours(
    group: VmGroup, place: str, file: DatacenterFile, mistakes: Mistakes
) -> list[tuple[str, Flavour]]:
    if group.flavours is None:
        written = [(f"{place}.flavour", str(group.flavour))]
    else:
        written = [
            (f"{place}.flavours[{index}]", name) for index, name in enumerate(group.flavours)
        ]
    unknown = [(where, name) for where, name in written if name not in file.flavours]
    for where, name in unknown:
        hint = did_you_mean(name, file.flavours, "available")
        mistakes.add(where, f"flavour {name!r} not found in this file; {hint}")
    return [] if unknown else [(where, file.flavours[name]) for where, name in written]


def _resized(
    flavours: Sequence[tuple[str, Flavour]], group: VmGroup, place: str
) -> list[tuple[str, Flavour]]:
    """Return ``flavours`` with the sizes that a change has given the group."""
    own = {key: getattr(group, key) for key in _SIZE if getattr(group, key) is not None}
    return [(place, flavour.changed(**own)) for _, flavour in flavours]


def _traces(
    group: VmGroup,
    place: str,
    finder_at: Callable[[str], TraceFinder],
    part: GroupPart | None,
    mistakes: Mistakes,
) -> GroupTraces | None:
    load = group.workload
    try:
        if isinstance(load, TraceLoad):
            return GroupTraces([finder_at(f"{place}.workload").trace(load.file, load.interval)])
        if isinstance(load, TracesLoad):
            span = None if part is None else part.span_of("workload")
            count = group.count if span is None else span.total
            found = finder_at(f"{place}.workload").group(load, count)
            if len(found.workloads) > MAX_COUNT:
                mistakes.add(
                    f"{place}.count",
                    f"missing, and {load.folder} has {len(found.workloads):,} VMs; specify at "
                    f"most {MAX_COUNT:,}",
                )
                return None
            return found if span is None else found.part(span)
    except InvalidInput as error:
        key = "file" if isinstance(load, TraceLoad) else "folder"
        mistakes.add(f"{place}.workload.{key}", str(error))
        return None
    return GroupTraces()
