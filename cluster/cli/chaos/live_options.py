"""Options of a command for an experiment in the live world."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cluster.telemetry.observe.own_rules import RuleFile


@dataclass(frozen=True, slots=True)
class LiveOptions:
    """Settings of its datacenter, as for ``fusion up``."""

    speed: float | None = None
    netns: bool = False
    observe: bool = False
    ray_address: str | None = None
    rule_files: Sequence[RuleFile] = ()
