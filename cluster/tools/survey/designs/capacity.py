"""Capacity of a design according to a study, as plain data.

Surveys and studies do not import each other, so the command fills this in.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from cluster.tools.survey.findings.worst_cases import FailureKind


@dataclass(frozen=True, slots=True)
class Usage:
    """The ``share`` that is in use of the fullest cluster or datastore.

    It is infinite if nothing is left to use. ``where`` is empty if there is only one.
    """

    share: float = 0.0
    where: str = ""


@dataclass(frozen=True, slots=True)
class Shortage:
    """VMs that find no host at the launch, and a clause on ``how_much`` is lacking.

    There are no ``vms`` if the design can't be launched at all, as for lack of storage.
    """

    vms: int
    memory_bytes: int
    how_much: str


@dataclass(frozen=True, slots=True)
class Redundancy:
    """Time from a failure until lost copies are replaced: 0 if it loses none, infinite if only the
    repair brings them back, and None if that is unknown. ``how`` says what happens or is lacking.
    """

    back_s: float | None = 0.0
    how: str = ""
    #: Whether the time rests on a value without a source.
    is_assumed: bool = False


@dataclass(frozen=True, slots=True)
class Capacity:
    """Use of a design at its launch, and after the worst failure of one host."""

    cpu: Usage = Usage()
    memory: Usage = Usage()
    memory_after_failure: Usage = Usage()
    storage: Usage = Usage()
    storage_after_failure: Usage = Usage()
    #: Both are without the copies of pools and of replicated volumes, so that designs can be
    #: compared. The size is None if the file describes no storage.
    storage_bytes: int | None = 0
    storage_used_bytes: int = 0
    vms_without_ha: int = 0
    #: Clusters that cannot tolerate a host failure, and those for which that is doubtful.
    intolerant: tuple[str, ...] = ()
    doubtful: tuple[str, ...] = ()
    #: Reason for the first of these.
    why_intolerant: str = ""
    #: None if all VMs fit.
    shortage: Shortage | None = None
    #: Clauses on the clusters that lack CPU even with all their hosts. Their VMs run, but slowly.
    cpu_shortages: tuple[str, ...] = ()
    #: Slowest rebuild of a pool after the failure of a host, and of a rack.
    rebuilds: Mapping[FailureKind, Redundancy] = field(default_factory=dict)
    #: Whether a datastore with copies of local volumes lacks the space for them.
    lacks_space_for_copies: bool = False
    #: Sentences on what is wrong with the design, and on what the study has assumed.
    warnings: tuple[str, ...] = ()
    assumptions: tuple[str, ...] = ()
