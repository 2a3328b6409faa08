"""Sentences on what the model assumes about pools, for each answer that rests on it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from fusion.base.names import format_names
from fusion.spec import ArraySpec, DatastoreSpec
from fusion.storage.pool_spec import DEFAULTS, REBUILD_RATE, PoolKind, PoolSpec, default_monitors
from fusion.storage.witness import VOTES_MOVE_S
from fusion.units import format_duration, format_size

#: Datastores that a sentence names.
_MOST_NAMED = 5
#: Pools that an answer describes one by one.
_MOST_DESCRIBED = 2

_WITHOUT_DATA = (
    "; thin volumes take no space unless you specify the pool's data, such as used: 3TiB"
)


def pool_notes(arrays: Iterable[ArraySpec]) -> list[str]:
    """Return what the pools of ``arrays`` are taken to be; for many, in one short sentence."""
    pools = [it for array in arrays for it in array.datastores if it.pool and not it.host]
    return [_summary(pools)] if len(pools) > _MOST_DESCRIBED else pool_details(pools)


def pool_details(datastores: Iterable[DatastoreSpec]) -> list[str]:
    """Return all assumed values. Pools of which the same is to be said share a sentence."""
    found: dict[str, dict[str, None]] = {}  # a second site can repeat a name
    for store in datastores:
        if store.pool and not store.host:
            text = _described(store.pool) + ("" if store.other_bytes else _WITHOUT_DATA)
            found.setdefault(text, {})[store.name] = None
    return [
        f"pool{'s' * (len(names) > 1)} {format_names([*names], _MOST_NAMED)}: {text}"
        for text, names in found.items()
    ]


def _summary(stores: Sequence[DatastoreSpec]) -> str:
    pools = [store.pool for store in stores if store.pool]
    kinds = " or ".join(dict.fromkeys(pool.kind for pool in pools))
    text = f"{len(pools):,} pools: modelled on {kinds}"
    if without_data := sum(not store.other_bytes for store in stores):
        text += f"; thin volumes take no space in {without_data:,} of them"
    if any(any(_assumed(pool)) for pool in pools):
        text += "; 'fusion validate' lists assumed values"
    return text


def _described(pool: PoolSpec) -> str:
    copies = "1 copy" if pool.copies == 1 else f"{pool.copies} copies"
    text, assumed = f"modelled on {pool.kind}, with {copies}", ", ".join(_assumed(pool))
    if pool.controllers:
        text += f", served by {format_names([vm for _, vm in pool.controllers], 2)} (controllers)"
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
        yield (
            f"a surviving host needs the witness for {format_duration(VOTES_MOVE_S)} (up to 5m in "
            "reality)"
        )
    if pool.has_assumed_rate:
        yield f"rebuild_rate {format_size(int(REBUILD_RATE))}/s per host"
