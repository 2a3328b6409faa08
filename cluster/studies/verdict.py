"""Answer of a comparison of policies, in a sentence or two."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cluster.studies.comparison import Compared
from fusion.studies.figures import FIGURES, format_share
from fusion.units import format_count

#: Measures that decide, with the words for less of them. The first that differs counts.
_LESS = {
    "energy_kwh": "uses {} less energy",
    "hosts_on": "keeps {} fewer hosts on",
    "ready_share": "has {} less CPU ready time",
    "migrations": "needs {} fewer migrations",
}

#: Share of a measure from which a difference is one.
_LEAST_SHARE = 0.0005


class Verdict(NamedTuple):
    """The ``answer``, and the ``caveats`` that belong to it."""

    answer: str
    caveats: Sequence[str] = ()

    def __str__(self) -> str:
        """Return both as a sentence."""
        return "; ".join([self.answer, *self.caveats])


def verdict_of(results: Sequence[Compared]) -> Verdict | None:
    """Return how the best of several ``results`` differs from the first one, or if it is that one,
    from the worst. A policy that leaves more VMs without a host is never the best.
    """
    if len(results) < 2:
        return None
    if any(each.variant.of_estate for each in results):
        return _of_sizes(results)
    fewest = min(map(_without_host, results))
    complete = [each for each in results if _without_host(each) == fewest]
    others = [
        f"{each.variant.name} leaves {format_count(_without_host(each), 'VM')} without a host"
        for each in results
        if _without_host(each) > fewest
    ]
    if len(complete) == 1:
        return Verdict(f"{complete[0].variant.name} places the most VMs", others)
    for name, less in _LESS.items():
        if any(name not in each.measures for each in complete):
            continue
        best, *_, worst = sorted(complete, key=lambda each: each.measures[name].value)
        other = complete[0] if _saved(name, best, complete[0]) >= _LEAST_SHARE else worst
        saved = _saved(name, best, other)
        if saved >= _LEAST_SHARE:
            share = f"{100 * saved:.{0 if 0.01 <= saved < 0.99 else 1}f} %"
            answer = f"{best.variant.name} {less.format(share)} than {other.variant.name}"
            return Verdict(answer, [*_caveats(name, best, other, results[0]), *others])
    which = "the other policies" if others else "the policies"
    return Verdict(
        f"{which} do not differ in hosts powered on, CPU ready time or migrations", others
    )


def _saved(name: str, best: Compared, other: Compared) -> float:
    most = other.measures[name].value
    return 1 - best.measures[name].value / most if most else 0.0


def _caveats(name: str, best: Compared, other: Compared, first: Compared) -> Iterator[str]:
    """Yield whether chance explains a difference, and what the ``best`` pays for it."""
    if other is first or best is first:  # the others are compared with the first one
        difference = (best if other is first else other).differences.get(name)
        if difference is not None and difference.low is not None and difference.is_zero:
            yield "the difference is not statistically significant"
    waits, waited = (_value(each, "ready_share") for each in (best, other))
    lacking, before = format_share(waits), format_share(waited)
    if waits > waited and lacking != before:
        yield f"its CPU ready time is {lacking} instead of {before}"
    moves, moved = (_value(each, "migrations") for each in (best, other))
    if moves > moved:
        shown = FIGURES["migrations"].shown
        yield f"it needs {format_count(round(moves), 'migration')} instead of {shown(moved)}"


def _of_sizes(results: Sequence[Compared]) -> Verdict:
    """Return which sizes of the datacenter work: that fewer VMs take less energy is no answer."""
    full = [each for each in results if _without_host(each)]
    worst = max(results, key=lambda each: _value(each, "ready_share"))
    waits = _value(worst, "ready_share")
    caveat = (
        f"CPU ready time reaches {format_share(waits)} with {worst.variant.name}"
        if waits
        else "all running VMs get the CPU they demand"
    )
    if not full:
        return Verdict(f"all VMs fit in all {len(results):,} variants", [caveat])
    nearest = min(full, key=_without_host)
    return Verdict(
        f"some VMs don't fit in {len(full):,} of {len(results):,} variants; the closest of these "
        f"is {nearest.variant.name}, with {format_count(_without_host(nearest), 'VM')} left over",
        [caveat],
    )


def _without_host(result: Compared) -> int:
    return sum(len(each.vms) for each in result.without_room)


def _value(result: Compared, name: str) -> float:
    return result.measures[name].value if name in result.measures else 0.0
