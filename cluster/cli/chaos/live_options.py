"""Options of a command for an experiment in the live world."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class LiveOptions:
    """Settings of its datacenter, as for ``fusion up``."""

    speed: float | None = None
    netns: bool = False
    observe: bool = False
    ray_address: str | None = None
