"""Limits of memory snapshots: the size of a VM against that of its host's Dom0 (white paper 3.6.4),
and the settings that a guest needs again when it goes on from one.

Dom0 copies the memory, and carries the traffic of the network cards meanwhile.
"""

from __future__ import annotations

from typing import NamedTuple

from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.spec import GIB, Dom0, VmSpec
from fusion.units import format_size


class _Limit(NamedTuple):
    """Largest VMs whose memory a Dom0 of at least this size can store."""

    memory_bytes: int
    cards: int
    dom0: Dom0


_SMALL, _LARGE = Dom0(2, 3 * GIB), Dom0(6, 3 * GIB)

#: In the order of their Dom0.
_LIMITS = (
    _Limit(64 * GIB, 4, _SMALL),
    _Limit(1 * GIB, 12, _SMALL),
    _Limit(64 * GIB, 12, _LARGE),
)
_MOST_BYTES = max(limit.memory_bytes for limit in _LIMITS)
_MOST_CARDS = max(limit.cards for limit in _LIMITS)

#: More network cards than these should be idle meanwhile, if the VM has more memory than this.
IDLE_CARDS, IDLE_BYTES = 10, 1 * GIB


def check_size(vm: VmSpec, dom0: Dom0) -> None:
    """Raise ``Refused`` if ``dom0`` is too small for a memory snapshot of ``vm``.

    The work of a Dom0 without vCPUs is not modelled, so only the limits of all sizes apply to it.
    """
    cards = len(vm.vnics)
    size = f"VM {vm.name} has {format_size(vm.memory_bytes)} of memory and {_count(cards)}"
    if vm.memory_bytes > _MOST_BYTES or cards > _MOST_CARDS:
        raise Refused(
            blocked_by(
                ObstacleKind.SETTING,
                f"{size}; memory snapshots are limited to VMs with up to "
                f"{format_size(_MOST_BYTES)} and {_count(_MOST_CARDS)}, regardless of Dom0's size",
            )
        )
    needed = next(
        limit.dom0
        for limit in _LIMITS
        if vm.memory_bytes <= limit.memory_bytes and cards <= limit.cards
    )
    enough = dom0.vcpus >= needed.vcpus and dom0.memory_bytes >= needed.memory_bytes
    if dom0.vcpus and not enough:
        raise Refused(
            blocked_by(
                ObstacleKind.SETTING,
                f"{size}; to save its memory, its host's Dom0 needs {_described(needed)}, but has "
                f"{_described(dom0)}",
            )
        )


def should_be_idle(vm: VmSpec) -> bool:
    """Return whether a memory snapshot of ``vm`` is not advisable while it is busy."""
    return len(vm.vnics) > IDLE_CARDS and vm.memory_bytes > IDLE_BYTES


def changed_hardware(now: VmSpec, then: VmSpec) -> list[str]:
    """Return the settings of a VM that keep a guest from going on, as it had others ``then``."""
    remembered, present = _hardware(then), _hardware(now)
    return [name for name, value in present.items() if value != remembered[name]]


def _hardware(spec: VmSpec) -> dict[str, object]:
    """Return what a guest has in its memory about its VM."""
    return {
        "vcpus": spec.vcpus,
        "memory_bytes": spec.memory_bytes,
        "memory": spec.memory,
        "volumes": {index: volume.attachment for index, volume in spec.indexed_volumes()},
    }


def _count(cards: int) -> str:
    return f"{cards} NIC{'' if cards == 1 else 's'}"


def _described(dom0: Dom0) -> str:
    return f"{dom0.vcpus} vCPUs and {format_size(dom0.memory_bytes)}"
