"""Groups of VMs that another site can start: their members, steps of the start, and copies."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from fnmatch import fnmatchcase

from fusion.base.names import suggestion
from fusion.errors import InvalidInput

#: Shortest and longest interval between two copies, in emulated seconds.
SHORTEST_S, LONGEST_S = 10.0, 7 * 86_400.0

#: Share of the interval for which a copy may have to wait.
RESERVE = 0.2

#: Heartbeats without an answer after which the other site counts as silent.
SILENT_HEARTBEATS = 6

#: Heartbeats that a step takes beside the boot: the host reports the guest, the gateway finds it,
#: reports its answer, and the VRM reads that.
STEP_HEARTBEATS = 4


def members(patterns: Sequence[str], names: Collection[str], key: str = "vms") -> list[str]:
    """Return the names that match any of ``patterns``, in their order.

    Raises ``InvalidInput`` for a pattern without any.
    """
    for pattern in patterns:
        if not any(fnmatchcase(name, pattern) for name in names):
            hint = suggestion(pattern.strip("*"), names, "'fusion vm list' shows all VMs")
            among = "" if key == "vms" else "in the group "
            raise InvalidInput(f"{key}: no VM {among}matches {pattern!r}; {hint}")
    return [name for name in names if any(fnmatchcase(name, each) for each in patterns)]


def start_steps(names: Sequence[str], order: Sequence[str]) -> list[list[str]]:
    """Return the names that start together, step by step.

    Those that match the first pattern of ``order`` come first, and those that match none last.
    """
    steps: list[list[str]] = [[] for _ in range(len(order) + 1)]
    for name in names:
        place = next((i for i, pattern in enumerate(order) if fnmatchcase(name, pattern)), -1)
        steps[place].append(name)
    return [step for step in steps if step]


def check_interval(interval_s: float) -> None:
    """Raise ``InvalidInput`` for an interval at which no group can be copied."""
    if not SHORTEST_S <= interval_s <= LONGEST_S:  # also for what is no number
        raise InvalidInput(
            f"every: must be from {SHORTEST_S:.0f} s to {LONGEST_S / 86400:.0f} days"
        )


def next_copy_s(copied_s: float, interval_s: float, expected_s: float, heartbeat_s: float) -> float:
    """Return when the next copy is to begin, so that it is complete before the last one is too old.

    It may take twice as long as expected, after a wait for VMs that migrate or boot.
    """
    reserve_s = max(RESERVE * interval_s, 2.0 * heartbeat_s)
    return copied_s + max(interval_s - 2.0 * expected_s - reserve_s, 0.0)


def start_bound_s(boots_s: Iterable[float], heartbeat_s: float) -> float:
    """Return the longest time from the takeover of a group until its last VM answers.

    ``boots_s`` has the longest boot of each step, and those of the hosts that steps wait for.
    """
    return heartbeat_s + sum(boot_s + STEP_HEARTBEATS * heartbeat_s for boot_s in boots_s)


def silence_bound_s(heartbeat_s: float) -> float:
    """Return the longest time from an order with force to the takeover from a site that is lost."""
    return (SILENT_HEARTBEATS + 1) * heartbeat_s
