"""Changes of a running VM that its guest accepts, and those that wait for its next restart."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from fusion.errors import Refused
from fusion.settings.hot_plug import GuestSystem
from fusion.spec import VmSpec
from fusion.units import format_size

#: Fields that a host changes while a guest runs, by system. Guests take further vCPUs and memory
#: more often than they give them back; none gives memory back, and none takes a GPU.
_MORE = {
    GuestSystem.LINUX: frozenset({"vcpus", "memory_bytes", "vnics"}),
    GuestSystem.WINDOWS: frozenset({"vcpus", "vnics"}),
    GuestSystem.OTHER: frozenset[str](),
}
_LESS = {
    GuestSystem.LINUX: frozenset({"vcpus", "vnics"}),
    GuestSystem.WINDOWS: frozenset({"vnics"}),
    GuestSystem.OTHER: frozenset[str](),
}


class Split(NamedTuple):
    """Fields that change at once, and those that change at the next restart."""

    now: list[str]
    at_restart: list[str]


def split(vm: str, before: VmSpec, after: VmSpec, fields: Sequence[str]) -> Split:
    """Return when each of ``fields`` of a running VM changes from ``before`` to ``after``.

    Raises ``Refused`` if the guest would lose memory that it uses.
    """
    if "memory_bytes" in fields and after.memory_bytes < before.memory_bytes:
        raise Refused(
            f"memory_bytes: VM {vm} is running with {format_size(before.memory_bytes)}, and "
            "memory can't be removed from a running guest; stop it first, or add --at-restart"
        )
    found = Split([], [])
    for field in fields:
        grows = not field.startswith("gpu") and _amount(after, field) > _amount(before, field)
        (found.now if accepts(before, field, grows=grows) else found.at_restart).append(field)
    return found


def _amount(spec: VmSpec, field: str) -> int:
    """Return the size or the number of devices in ``field``."""
    value = getattr(spec, field)
    return value if isinstance(value, int) else len(value)


def accepts(spec: VmSpec, field: str, *, grows: bool) -> bool:
    """Return whether the guest of a VM accepts a change of ``field`` while it runs."""
    return field in (_MORE if grows else _LESS)[spec.guest_system]
