"""Names that texts of changes can refer to."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from fusion.base.names import closest
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import Selector
from fusion.chaos.faults.kinds import PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.errors import InvalidInput, NotFound
from fusion.spec import Datacenter
from fusion.units import format_duration


@dataclass(frozen=True)
class Scene:
    """A run at the instant of a branch; it goes on until ``end_s``.

    ``vms`` exist there. Before that instant is reached, they are only ``expected``, and there may
    be others. ``faults`` are all that the run has. It has ``change_count`` changes so far.
    """

    at_s: float
    end_s: float
    datacenter: Datacenter
    vms: tuple[str, ...]
    faults: tuple[Fault, ...] = ()
    change_count: int = 0
    expected: bool = False

    @cached_property
    def parties(self) -> Parties:
        parties = Parties.of(self.datacenter)
        return replace(parties, names={**parties.names, PartyRole.VM: self.vms})

    def spelled(self, written: str, roles: Sequence[PartyRole]) -> str:
        """Return ``written`` in the letter case of the name that it is, if it is one."""
        names = self.parties.all_of(roles)
        same = [name for name in names if name.lower() == written.lower()]
        return same[0] if same and written not in names else written

    def matches(self, written: Sequence[str], roles: Sequence[PartyRole]) -> tuple[str, ...]:
        """Return the parties with one of ``roles`` that names or patterns match. Commas may
        separate them.

        Raises ``NotFound`` with the closest name.
        """
        if PartyRole.VM in roles and not self.vms:
            at = format_duration(self.at_s)
            raise NotFound(f"there are no VMs yet at {at}; choose a later --until")
        names = [name for word in written for name in word.split(",") if name] or written
        spelled = [self.spelled(each, roles) for each in names]
        try:
            return candidates(Selector(names=tuple(spelled)), roles, self.parties)
        except NotFound as mistake:
            if self.expected and PartyRole.VM in roles:
                return tuple(spelled)
            raise self.with_closest(mistake, spelled, roles) from None

    def with_closest(
        self, mistake: NotFound, written: Sequence[str], roles: Sequence[PartyRole]
    ) -> NotFound:
        """Return ``mistake`` with the name that is closest to the one that does not exist."""
        names = self.parties.all_of(roles)
        for each in written:
            close = closest(each, names) if repr(each) in str(mistake) else None
            if close and close != each:
                return NotFound(f"{str(mistake).partition(';')[0]}; did you mean {close}?")
        return mistake

    def cluster(self, written: str) -> str:
        """Return the name of a cluster. Raises ``InvalidInput`` where there is none."""
        names = [cluster.name for cluster in self.datacenter.clusters]
        for name in names:
            if name.lower() == written.lower():
                return name
        raise InvalidInput(f"cluster {written!r} not found; available: {', '.join(names)}")
