"""Targets of the faults of an experiment, as far as its seed decides them before the run."""

from __future__ import annotations

from dataclasses import dataclass, replace

from cluster.tools.chaos.actions.planned_faults import all_planned_faults, target_generator
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.added_hosts import changes_hosts, with_added_hosts
from cluster.tools.chaos.file.contradictions import certain_matches, excludes
from fusion.chaos.experiment.selection import Parties, candidates, select, size_of
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.unexpected_reach import also_affected, intact_links
from fusion.errors import NotFound
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class ExpectedTargets:
    """A fault with its candidates and, if they are decided, its targets. The host of a VM, for
    example, is only known during the run.
    """

    fault: PlannedFault
    candidates: tuple[str, ...]  # empty if they are yet to be created
    targets: tuple[str, ...]

    @property
    def count(self) -> int:
        """Number of targets."""
        return size_of(self.fault.targets, len(self.candidates)) if self.candidates else 0

    @property
    def radius(self) -> tuple[str, ...]:
        return self.targets or self.candidates

    def bars(self, fault: PlannedFault) -> bool:
        """Return whether the targets of this fault cannot suffer the later ``fault`` as well."""
        return fault.at_s < self.fault.at_s + self.fault.lasts_s and excludes(
            self.fault.kind, fault.kind
        )


def expected_targets(loaded: Loaded) -> list[ExpectedTargets]:
    """Return the expected targets of all faults, in the order of their beginning."""
    parties, earlier = Parties.of(loaded.datacenter), list[ExpectedTargets]()
    planned = all_planned_faults(loaded.experiment, loaded.datacenter)
    for fault in sorted(planned, key=lambda fault: fault.at_s):
        undecided = changes_hosts(loaded.experiment, fault.at_s)
        if undecided:
            parties = Parties.of(with_added_hosts(loaded.datacenter, loaded.experiment, fault.at_s))
        try:
            found = candidates(fault.targets, fault.kind.spec.targets, parties)
        except NotFound:  # VMs that are created during the run
            found = ()
        before = [each for each in earlier if each.bars(fault)]
        is_known = len(found) == 1 if undecided else bool(found)
        targets = _drawn(fault, before, parties, loaded.experiment.seed) if is_known else ()
        earlier.append(ExpectedTargets(fault, found, targets))
    return earlier


def expected_intact_links(expected: ExpectedTargets, loaded: Loaded) -> str:
    """Return the clause of the result on links that stay, as far as it is known before the run."""
    return intact_links(*_expected_fault(expected, loaded))


def expected_further_hosts(expected: ExpectedTargets, loaded: Loaded) -> str:
    """Return a clause on the hosts that share a process with targets that are known."""
    return also_affected(*_expected_fault(expected, loaded)) if expected.targets else ""


def _expected_fault(expected: ExpectedTargets, loaded: Loaded) -> tuple[Fault, Datacenter]:
    planned = expected.fault
    datacenter = with_added_hosts(loaded.datacenter, loaded.experiment, planned.at_s)
    parties = Parties.of(datacenter)
    # The clause on NICs is the same for whichever host the run selects.
    is_open = planned.kind.spec.of_links and (
        planned.targets.depends_on_run or expected.count < len(expected.candidates)
    )
    targets = expected.targets or (() if is_open else expected.candidates[: expected.count])
    parameters = planned.parameters
    if isinstance(parameters, LinkFault):
        peers = parties.all_others(targets)
        if planned.peers is not None:
            peers = certain_matches(planned, planned.peers, parties)
        parameters = replace(parameters, peers=peers)
    return Fault(planned.kind, 0.0, 0.0, targets, parameters), datacenter


def _drawn(
    fault: PlannedFault, before: list[ExpectedTargets], parties: Parties, seed: int
) -> tuple[str, ...]:
    """Return the targets that the seed draws; empty if the run influences them."""
    if fault.targets.depends_on_run or not all(each.targets for each in before):
        return ()
    barred = frozenset(name for each in before for name in each.targets)
    rng = target_generator(fault, seed)
    try:
        return select(fault.targets, fault.kind.spec.targets, parties, {}, rng, barred=barred)
    except NotFound:  # all candidates suffer another fault by then
        return ()
