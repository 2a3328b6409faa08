"""Figures of a rolling maintenance, from the turns of its hosts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from cluster.rpc.v1 import rolling_pb2 as pb
from fusion.units import format_count, format_duration

#: Kind of its task.
ROLL = "host.roll-maintenance"

NO_HOSTS = "HOST: missing; specify at least one host, a pattern such as 'cna-*', or --cluster"

#: Stands for a pause or a throttle that was not measured.
UNKNOWN = -1.0

_TIMES = ("wait_s", "evacuation_s", "work_s", "boot_s", "return_s")
_SUMS = (*_TIMES, "migrations", "without_reserve_s", "unprotected_s")


def entity_of(order: pb.RollOrder) -> str:
    """Return the entity of its task."""
    return " ".join([*order.clusters, *order.hosts])


def duration_s(turn: pb.HostTurn) -> float:
    return float(sum(getattr(turn, name) for name in _TIMES))


def is_patched(turn: pb.HostTurn) -> bool:
    """Return whether the host has been worked on and rebooted."""
    return turn.phase > pb.ROLL_PHASE_BOOTING


def highest(figures: Sequence[float | None]) -> float:
    """Return the highest of ``figures``, which is unknown if any is."""
    known = [each for each in figures if each is not None and each != UNKNOWN]
    return max(known, default=0.0) if len(known) == len(figures) else UNKNOWN


def total(turns: Sequence[pb.HostTurn]) -> pb.HostTurn:
    """Return the figures of all ``turns`` together."""
    sums: dict[str, Any] = {name: sum(getattr(turn, name) for turn in turns) for name in _SUMS}
    return pb.HostTurn(
        longest_pause_s=highest([turn.longest_pause_s for turn in turns]),
        throttle_share=highest([turn.throttle_share for turn in turns]),
        **sums,
    )


def figures_phrase(turn: pb.HostTurn) -> str:
    """Return the migrations of ``turn``, and what it risked."""
    pause = "unknown" if turn.longest_pause_s < 0 else format_duration(turn.longest_pause_s)
    throttle = "unknown" if turn.throttle_share < 0 else f"{100 * turn.throttle_share:.0f} %"
    parts = [
        format_count(turn.migrations, "migration"),
        f"longest pause {pause}",
        f"highest throttle {throttle}",
        f"{format_duration(turn.without_reserve_s)} without failover reserve",
    ]
    if turn.unprotected_s:
        parts.append(f"protected VMs {format_duration(turn.unprotected_s)} without a standby")
    return ", ".join(parts)


def summary_phrase(roll: pb.Roll) -> str:
    """Return the figures of ``roll`` so far, and the hosts that remain."""
    whole, remaining = total(roll.turns), [it.host for it in roll.turns if not is_patched(it)]
    done = f"{len(roll.turns) - len(remaining)} of {format_count(len(roll.turns), 'host')}"
    text = f"{done} done in {format_duration(duration_s(whole))} ({figures_phrase(whole)})"
    if roll.plan.boots_instantly:
        text += "; hosts boot in 0 s"
    return f"{text}; remaining: {', '.join(remaining)}" if remaining else text
