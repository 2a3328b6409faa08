"""Sentences on what the model lacks or assumes about storage, for each answer that rests on it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from fusion.base.names import format_names
from fusion.spec import ArraySpec
from fusion.storage.pool_spec import DEFAULTS, REBUILD_RATE, PoolKind, PoolSpec, default_monitors
from fusion.units import format_duration, format_size

#: Datastores that a sentence names.
_MOST_NAMED = 5

_WITHOUT_DATA = "; thin volumes are taken as empty, unless the pool has data, such as used: 3TiB"


def pool_notes(arrays: Iterable[ArraySpec]) -> list[str]:
    """Return what is not modelled of the datastores of ``arrays``, and what pools are taken to be.

    Datastores of which the same is to be said share a sentence.
    """
    found: dict[tuple[str, str], dict[str, None]] = {}  # a second site can repeat a name
    for store in (store for array in arrays for store in array.datastores):
        if store.not_modelled:
            text = f"not modelled, and may change the answer: {', '.join(store.not_modelled)}"
            found.setdefault(("datastore", text), {})[store.name] = None
        if store.pool and not store.host:
            text = _described(store.pool) + ("" if store.other_bytes else _WITHOUT_DATA)
            found.setdefault(("pool", text), {})[store.name] = None
    return [
        f"{noun}{'s' * (len(names) > 1)} {format_names([*names], _MOST_NAMED)}: {text}"
        for (noun, text), names in found.items()
    ]


def _described(pool: PoolSpec) -> str:
    copies = "1 copy" if pool.copies == 1 else f"{pool.copies} copies"
    text, assumed = f"calculated like {pool.kind}, with {copies}", ", ".join(_assumed(pool))
    return f"{text}; assumed: {assumed}" if assumed else text


def _assumed(pool: PoolSpec) -> Iterator[str]:
    """Yield the values that equal a default for which there is no source."""
    if pool.kind is PoolKind.FUSIONSTORAGE:
        usual = DEFAULTS[pool.kind]
        if pool.minimum == usual.minimum:
            yield f"minimum {pool.minimum}"
        if pool.monitors == default_monitors(pool.domain_of):
            yield f"monitors on {format_names(pool.monitors, _MOST_NAMED)}"
        if pool.stall_s == usual.stall_s:
            yield f"stall {format_duration(pool.stall_s)}"
        if pool.rebuild_after_s == usual.rebuild_after_s:
            yield f"rebuild_after {format_duration(pool.rebuild_after_s)}"
    if pool.has_witness:
        yield "a witness that never fails"
    if pool.rebuild_rate == REBUILD_RATE:
        yield f"rebuild_rate {format_size(int(REBUILD_RATE))}/s per host"
