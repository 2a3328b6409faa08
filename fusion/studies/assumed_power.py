"""Power curves that studies assume for hosts without one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from fusion.arrays import Ints

if TYPE_CHECKING:
    from fusion.spec import HostSpec
    from fusion.studies.estate import Estate


def with_assumed_power(kinds: Sequence[HostSpec]) -> Sequence[HostSpec]:
    """Return ``kinds`` of hosts, where those without a power curve have that of their processors.

    They stay as they are in clusters with hosts of an unknown class: the energy of these is unknown
    anyway, and policies would compare hosts with a power and hosts without one.
    """
    if all(kind.power_watts for kind in kinds):
        return kinds
    from fusion.hosts.compute.power_classes import assumed_watts, is_class  # most files do without

    unknown = {
        kind.cluster for kind in kinds if not (kind.power_watts or is_class(kind.cpu_generation))
    }
    return [
        kind
        if kind.power_watts or kind.cluster in unknown
        else replace(
            kind,
            power_watts=assumed_watts(kind.cpu_generation, kind.cores, kind.memory_bytes),
            assumes_power=True,
        )
        for kind in kinds
    ]


def hosts_with_assumed_power(estate: Estate, hosts: Ints | None = None) -> int:
    """Return how many of ``hosts``, by default of all, have an assumed power curve."""
    assumed = np.array([kind.assumes_power for kind in estate.host_kinds], dtype=np.bool_)
    return int(assumed[estate.host_kind if hosts is None else estate.host_kind[hosts]].sum())


def sentences_on(without: int, assumed: int, hosts: int) -> Iterator[str]:
    """Yield how many of so many ``hosts`` are ``without`` a power curve, and how many have an
    ``assumed`` one.
    """
    if without:
        yield (
            f"{without:,} of {hosts:,} hosts don't have a power curve, so their energy use is "
            "unknown; specify their CPU generation, such as power: icelake"
        )
    if assumed:
        yield (
            f"{assumed:,} of {hosts:,} hosts use an estimated power curve, typical for their CPU "
            "type"
        )
