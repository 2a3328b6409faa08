"""Join of measured loads with the VMs of an inventory."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence

import numpy as np

from cluster.files.importers.inventory import ASSUMED_LOADS, Host, ImportedInventory, Vm
from cluster.files.importers.live_optics.host_loads import state_loads
from cluster.files.importers.loads.joined import (
    ABOVE_PEAK,
    AMBIGUOUS,
    NO_VM,
    SEVERAL,
    UNTIMED,
    Joined,
    shortened,
)
from cluster.files.importers.loads.matching import VmFinder, has_lost_letters
from cluster.files.importers.loads.metrics import Unit
from cluster.files.importers.loads.peaks import courses
from cluster.files.importers.loads.readings import Measured, Readings, Summary
from cluster.files.importers.loads.timeline import Timeline, timeline_of
from cluster.files.importers.loads.unknown_units import units_of
from cluster.files.traces.quantities import CORES, PERCENT
from cluster.files.traces.trace_set import CLIPPED, FILLED, Samples
from fusion.arrays import Floats
from fusion.errors import InvalidInput
from fusion.units import format_count, format_duration

#: Share of instants with different loads up to which these are readings of one VM.
_FEW_APART = 0.05

#: Interval up to which means show the peaks that matter to sizes.
_LONGEST_S = 3600.0

#: Half hours in a day, for loads without times.
_HALF_HOUR_S, _HALF_HOURS = 1800.0, 48
_MOST_DAYS = 7

_SPREAD = "peaks are assumed to coincide, up to their host's peak"
_HIGHER_MEAN = "VMs whose peak raises their mean"


def join_loads(
    inventory: ImportedInventory, exports: Sequence[Measured], unit: Unit | None
) -> Joined:
    """Give the VMs of ``inventory`` the loads in ``exports``.

    ``unit`` is that of loads whose export does not tell it. Raises ``InvalidInput`` if it is
    needed, or if no load is one of these VMs.
    """
    joined = Joined()
    series: dict[Vm, list[Readings]] = {}
    summaries: dict[Vm, list[tuple[float, float]]] = {}  # means and peaks in per cent
    for export in exports:
        both: list[Readings | Summary] = [*export.series, *export.summaries]
        finder = VmFinder(inventory.vms, {(each.name, each.identity) for each in both})
        units = units_of(both, unit, joined.notes)
        for readings in export.series:
            vm = _only(finder, readings, joined)
            if vm is not None:
                unit_of_one = readings.metric.unit or units.get(readings.source)
                readings.metric = readings.metric._replace(unit=unit_of_one)
                series.setdefault(vm, []).append(readings)
        for summary in export.summaries:
            vm = _only(finder, summary, joined)
            if vm is not None:
                one = units.get(summary.source)
                summaries.setdefault(vm, []).append(_percent(vm, summary, one))
    joined.left_out = {why: list(dict.fromkeys(names)) for why, names in joined.left_out.items()}
    timed = {vm: _readings(vm, found) for vm, found in series.items()}
    for vm in [vm for vm, (at_s, _, apart) in timed.items() if apart or not len(at_s)]:
        reason = SEVERAL if timed[vm][2] else "no readings"
        if vm.start or timed[vm][2]:
            joined.leave_out(reason, vm.name)
        del timed[vm]
    _check_sizes([float(loads.mean()) for _, loads, _ in timed.values()])
    timeline = timeline_of([at_s for at_s, _, _ in timed.values()])
    for vm, (at_s, loads, _) in timed.items():
        _set(vm, timeline, at_s, loads, joined)
    untimed = {vm: found for vm, found in summaries.items() if vm.samples is None}
    for vm in (*timed, *untimed):
        if vm.host is not None:  # its load at one instant says nothing about that of days
            vm.host.stated.used_mhz = None
    for export in exports:
        state_loads(export.hosts, inventory.hosts)
    _set_summaries(untimed, inventory, timeline, joined)
    if not joined.vms:
        raise InvalidInput(f"--loads: no VM got a load: {'; '.join(joined.reasons())}")
    _state(inventory, timeline, joined)
    return joined


def _only(finder: VmFinder, load: Readings | Summary, joined: Joined) -> Vm | None:
    """Return the VM that a load belongs to, None if it is not certain."""
    found = finder.find(load.name, load.identity)
    if not found and isinstance(load, Readings) and load.title:
        found = finder.find(load.title, "")
    if len(found) == 1:
        if has_lost_letters(load.name):
            joined.guessed[load.name] = found[0].name
        return found[0]
    reason = AMBIGUOUS if found else NO_VM
    joined.leave_out(reason, load.name or load.identity)
    return None


def _readings(vm: Vm, series: Sequence[Readings]) -> tuple[Floats, Floats, bool]:
    """Return the instants and loads in per cent of a VM, in the order of time, and whether several
    loads exclude each other.

    Of several metrics, the preferred one counts for the time that it covers. A VM that moved has a
    series for each host.
    """
    at_s, loads = np.zeros(0), np.zeros(0)
    for rank in sorted({each.metric.rank for each in series}):
        same_rank = [each for each in series if each.metric.rank == rank]
        times = np.concatenate([np.array(each.at_s) for each in same_rank])
        values = np.concatenate(
            [np.array(each.loads) * _percent_of_one(vm, each.metric.unit) for each in same_rank]
        )
        used = ~np.isnan(values)
        if len(at_s):
            used &= (times < at_s.min()) | (times > at_s.max())
        at_s, loads = np.append(at_s, times[used]), np.append(loads, values[used])
    order = np.argsort(at_s, kind="stable")
    at_s, loads = at_s[order], loads[order]
    same = np.diff(at_s) == 0
    apart = same & ~np.isclose(np.diff(loads), 0, atol=0.01)
    return at_s, loads, bool(apart.sum() > _FEW_APART * len(at_s))


def _percent_of_one(vm: Vm, unit: Unit | None) -> float:
    """Return the load in per cent that one of ``unit`` is for ``vm``."""
    unit = unit or Unit(PERCENT)
    if unit.kind is PERCENT:
        return unit.factor
    return 100 * unit.factor / (vm.vcpus * (1 if unit.kind is CORES else vm.mhz))


def _check_sizes(means: Sequence[float]) -> None:
    """Raise ``InvalidInput`` if VMs have far more load than processors, by a wrong unit."""
    if means and np.median(means) > 100:
        raise InvalidInput(
            f"--loads: the VMs would run at {np.median(means):,.0f} % of their vCPUs; fix the "
            "unit in the column name or in --load-unit"
        )


def _set(vm: Vm, timeline: Timeline, at_s: Floats, loads: Floats, joined: Joined) -> None:
    samples, missing = timeline.samples(at_s, loads)
    if samples is None:
        joined.leave_out("readings only on days that the other VMs do not cover", vm.name)
        return
    joined.count(FILLED, missing)
    joined.count(CLIPPED, int((samples > 100.0005).sum()))
    _give(vm, samples, joined)


def _percent(vm: Vm, summary: Summary, unit: Unit | None) -> tuple[float, float]:
    """Return the mean and the peak of ``vm`` in per cent; without a peak, the mean twice."""
    both = summary.mean, summary.peak or summary.mean
    mean, peak = (each.amount * _percent_of_one(vm, each.unit or unit) for each in both)
    return mean, max(mean, peak)


def _set_summaries(
    summaries: Mapping[Vm, Sequence[tuple[float, float]]],
    inventory: ImportedInventory,
    timeline: Timeline,
    joined: Joined,
) -> None:
    """Give VMs without times a course with their mean and their peak."""
    _check_sizes([mean for found in summaries.values() for mean, _ in found])
    known = {}
    for vm, found in summaries.items():
        if any(each != found[0] for each in found):
            joined.leave_out(UNTIMED, vm.name)
        else:
            known[vm] = np.minimum(found[0], 100.0)
    if not known:
        return
    if not timeline.count:
        # A rare peak needs several days in which its VM keeps its mean.
        rarest = max((peak / mean for mean, peak in known.values() if mean), default=1.0)
        days = min(math.ceil(rarest / _HALF_HOURS), _MOST_DAYS)
        timeline.interval_s, timeline.count = _HALF_HOUR_S, days * _HALF_HOURS
    by_host: dict[Host | None, list[Vm]] = {}
    for vm in inventory.vms:
        limited = vm.start and vm.host is not None and vm.host.stated.peak_mhz
        by_host.setdefault(vm.host if limited else None, []).append(vm)
    for host, vms in by_host.items():
        _set_courses(host, vms, known, timeline.count, joined)
    _state_peaks(list(known), timeline, joined)


def _set_courses(
    host: Host | None, vms: Sequence[Vm], known: Mapping[Vm, Floats], count: int, joined: Joined
) -> None:
    """Give a course to the ``vms`` with a ``known`` mean and peak, within the peak of ``host``."""
    own = [vm for vm in vms if vm in known]
    if not own:
        return
    room = np.full(count, (host and host.stated.peak_mhz) or math.inf)
    for vm in vms:
        if vm not in known:
            room -= vm.used_mhz if vm.samples is None else vm.samples / 100 * vm.vcpus * vm.mhz
    percent_mhz = np.array([vm.vcpus * vm.mhz / 100 for vm in own])
    means, peaks = np.array([known[vm] for vm in own]).T * percent_mhz
    loads = courses(means, peaks, room)
    joined.count(ABOVE_PEAK, bool((loads.sum(axis=0) > room + 1).any()))
    joined.count(_HIGHER_MEAN, int((peaks > means * count).sum()))
    for vm, samples, varies in zip(own, loads / percent_mhz[:, None], peaks > means, strict=True):
        _give(vm, samples.astype(np.float32), joined)
        if varies:
            vm.assumed_peak = "together" if host is None else "spread"


def _state_peaks(vms: Sequence[Vm], timeline: Timeline, joined: Joined) -> None:
    counts = Counter(vm.assumed_peak for vm in vms if vm.assumed_peak)
    lasting = format_duration(timeline.interval_s)
    for kind, count in counts.items():
        how = "all peaks are assumed to coincide" if kind == "together" else _SPREAD
        which = f"{format_count(count, 'VM')} with a mean and a peak, but no timestamps"
        joined.notes.append(f"{which}: {how}; peaks last {lasting}")
    if not counts:
        joined.notes.append("loads without timestamps or peaks are treated as constant")


def _give(vm: Vm, samples: Samples, joined: Joined) -> None:
    vm.samples = samples.clip(0, 100)
    vm.percent, vm.assumes_load = float(vm.samples.mean()), False
    joined.vms += 1


def _state(inventory: ImportedInventory, timeline: Timeline, joined: Joined) -> None:
    """State what is assumed for VMs without a load."""
    inventory.loads_interval_s = timeline.interval_s
    inventory.loads_from = timeline.begin
    lasts = format_duration(timeline.count * timeline.interval_s)
    begin = f" from {timeline.begin}" if timeline.begin else ""
    joined.period = f", {lasts}{begin}, one sample every {format_duration(timeline.interval_s)}"
    if timeline.interval_s > _LONGEST_S:
        joined.notes.append(
            f"{format_duration(timeline.interval_s)} averages hide shorter peaks; export shorter "
            "intervals if you need accurate sizing"
        )
    if not any(vm.start and vm.assumes_load for vm in inventory.vms):
        places = inventory.assumptions
        inventory.assumptions = {text: at for text, at in places.items() if at != ASSUMED_LOADS}
    count_vms(inventory, joined)
    inventory.assume_counted("vms", lambda: _on_unmeasured(joined.without))


def count_vms(inventory: ImportedInventory, joined: Joined) -> None:
    """Record in ``joined`` which VMs of ``inventory`` have a measured load."""
    joined.vms = sum(vm.samples is not None for vm in inventory.vms)
    joined.without = [vm.name for vm in inventory.vms if vm.start and vm.samples is None]


def _on_unmeasured(names: Sequence[str]) -> str:
    if not names:
        return ""
    one = len(names) == 1
    vms = "1 running VM" if one else f"{len(names):,} running VMs"
    return (
        f"{vms} without a measured load keep{'s' * one} the load from the inventory "
        f"({shortened(names)})"
    )
