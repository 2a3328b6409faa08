"""Messages between the supervisor and a relay.

Both directions carry whole states, so that a message can be lost or repeated, and either side can
be restarted.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from cluster.live.actors.actors import ActorStart
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.machines import Machines, ProcessFacts
from cluster.live.run.origin import Origin
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.run.site_record import SiteRecord
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class News:
    """State of a run as its supervisor has it, and the processes of all machines."""

    state: RunState
    starts: tuple[ActorStart, ...]
    #: Only if its hosts have changed since the last news.
    datacenter: Datacenter | None = None


@dataclass(frozen=True, slots=True)
class RelayPlace:
    """Files and clock of a run on one machine, and the ``counters`` of the run before it there."""

    folder: str
    run_file: str
    #: Start of emulated time, by the clock of that machine.
    origin: Origin | None
    counters: dict[str, int]


@dataclass(frozen=True, slots=True)
class Orders:
    """The book of faults, and the machines. Processes have their identities for all machines."""

    faults: Sequence[WrittenFault]
    #: Names of the marks of all faults; see ``Mark``.
    marks: frozenset[str]
    #: None if they have not changed, or while a restarted supervisor has yet to hear from some.
    machines: Machines | None
    #: Processes of hosts that were switched off; Ray cannot end one that is stopped.
    to_kill: frozenset[RecordedProcess] = frozenset()
    #: Files of the healed faults that this relay has not got yet, by their names.
    healed: Mapping[str, str] = field(default_factory=dict)
    #: Record of the other site, as the supervisor has it.
    site: SiteRecord = field(default_factory=SiteRecord)


@dataclass(frozen=True, slots=True)
class Report:
    """Marks, processes and experiments of one machine, whose ``process_space`` is ``space``."""

    space: str
    marks: frozenset[str]
    processes: Mapping[RecordedProcess, ProcessFacts]
    #: Name of each running experiment, by the process of its command.
    experiments: Mapping[RecordedProcess, str]
    #: A fault is about to end the relay's Ray node, and no role lives on another node there.
    ends_machine: bool = False
    #: Fields of the record of the other site that were changed on this machine.
    site_changes: Mapping[str, object] = field(default_factory=dict)
