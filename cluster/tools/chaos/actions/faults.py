"""Faults of one run: their targets, their effects, and their end."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count

import numpy as np

from cluster.roles.faults.inventory import InventoryClient
from cluster.runtime.injector import Health, Injector
from cluster.tools.chaos.file.contradictions import excludes
from fusion.base.seeds import generator
from fusion.chaos.experiment.epilogue import longest_epilogue_s
from fusion.chaos.experiment.evidence import ObservedFault
from fusion.chaos.experiment.selection import Parties, candidates, select, size_of
from fusion.chaos.experiment.spec import Experiment, PlannedFault, Selector
from fusion.chaos.faults.drawing import draw
from fusion.chaos.faults.kinds import ENDS, FaultMechanism
from fusion.chaos.faults.late_effects import acts_after_s, unnoticed_s
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.plan import random_plan
from fusion.chaos.faults.reach import why_empty
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.unexpected_reach import further_hosts, intact_links
from fusion.errors import FusionError
from fusion.health.faults import planes_of
from fusion.spec import Datacenter, PresentDatacenter

#: Function that returns the time since the beginning of the run.
Elapsed = Callable[[], float]

_BUSY = "it conflicted with another fault there"

#: Time for reading the results. A live fault expires by itself, in case its experiment is killed.
_READING_S = 600.0


def all_planned_faults(experiment: Experiment, datacenter: Datacenter) -> tuple[PlannedFault, ...]:
    """Return the faults of ``experiment``, with random ones from its seed if it wants them."""
    if not experiment.random_faults:
        return experiment.faults
    plan = datacenter.faults or random_plan()
    drawn = draw(plan, datacenter, experiment.duration_s, experiment.seed)
    taken = {fault.name for fault in experiment.faults}
    names = (name for k in count(1) if (name := f"random-{k}") not in taken)
    random = map(as_planned, drawn, names)
    return (*experiment.faults, *_without_contradictions(random, Parties.of(datacenter)))


def _without_contradictions(
    drawn: Iterable[PlannedFault], parties: Parties
) -> Iterator[PlannedFault]:
    """Yield random faults without the targets that an earlier one excludes."""
    active: list[PlannedFault] = []
    for fault in drawn:
        active = [each for each in active if each.at_s + each.lasts_s > fault.at_s]
        busy = {n for it in active if excludes(it.kind, fault.kind) for n in it.targets.names}
        ends_s = fault.at_s + fault.lasts_s
        crashes = (it for it in active if it.kind.spec.keeps_hosts_off)
        off = {
            host for it in crashes if it.at_s + it.lasts_s >= ends_s for host in it.targets.names
        }
        busy.update(uplink for uplink in fault.targets.names if parties.host_of.get(uplink) in off)
        if names := tuple(name for name in fault.targets.names if name not in busy):
            active.append(replace(fault, targets=Selector(names=names)))
            yield active[-1]


def target_generator(planned: PlannedFault, seed: int) -> np.random.Generator:
    """Return the generator that draws the targets of ``planned``."""
    return generator(seed, "experiment", planned.name)


def as_planned(fault: Fault, name: str) -> PlannedFault:
    """Return ``fault`` in the form in which an experiment has it."""
    parameters, peers = fault.parameters, None
    if isinstance(parameters, LinkFault):
        peers = Selector(names=parameters.peers)
        parameters = replace(parameters, peers=())
    return PlannedFault(
        name=name,
        kind=fault.kind,
        at_s=fault.at_s,
        lasts_s=fault.lasts_s if fault.has_duration else 0.0,
        targets=Selector(names=fault.targets),
        peers=peers,
        parameters=parameters,
    )


def _shows_after_s(episode: _Episode, datacenter: Datacenter) -> float:
    """Return the time by which the VRM has noticed a fault that stops VMs or is never healed."""
    planned = episode.planned
    matters = planned.to_the_end or planned.kind.spec.stops_vms
    return episode.acts_after_s + unnoticed_s(planned.kind, datacenter) if matters else 0.0


@dataclass(slots=True)
class _Episode:
    """A fault of the run; ``handle`` is set while it is active."""

    planned: PlannedFault
    targets: tuple[str, ...]
    peers: tuple[str, ...]
    began_s: float
    begun: asyncio.Event
    handle: str = ""
    ended_s: float | None = None
    health: Health | None = None
    affected: set[str] = field(default_factory=set)
    unhealed: str = ""
    ended_early: bool = False
    vms: tuple[str, ...] = ()
    why_empty: str = ""
    intact_links: str = ""
    acts_after_s: float = 0.0
    fault: Fault | None = None
    #: Parties besides ``targets`` that it should have reached, with the reason why it did not.
    unaffected: dict[str, str] = field(default_factory=dict)

    @property
    def missed(self) -> tuple[str, ...]:
        """The targets at which no effect was ever measured."""
        return tuple(target for target in self.targets if target not in self.affected)

    @property
    def unseen(self) -> str:
        """The reason why no effect was measured at some targets; empty if there was one at all."""
        complete = self.affected and not self.missed
        return "" if complete or self.health is None else self.health.detail

    @property
    def passed(self) -> bool:
        """Return whether a fault without a duration affected all its targets. One of VMs waits
        until their guests work.
        """
        kind = self.planned.kind
        awaits_guests = kind.spec.mechanism is FaultMechanism.GUEST and self.missed
        return not self.planned.has_duration and not awaits_guests


class RunFaults:
    """Starts and ends faults through ``injector``, and records their effects."""

    def __init__(
        self,
        experiment: Experiment,
        present: Callable[[], PresentDatacenter],
        injector: Injector,
        inventory: InventoryClient | None = None,
    ) -> None:
        """``inventory`` is given where real programs run."""
        self._inventory = inventory
        self._seed = experiment.seed
        self._moves_volumes = any(order.command.may_place_volumes for order in experiment.orders)
        self._present = present
        self._after_end_s = 2 * _READING_S + longest_epilogue_s(experiment, present())
        self._injector = injector
        self._episodes: dict[str, _Episode] = {}

    @property
    def has_started_any(self) -> bool:
        return bool(self._episodes)

    async def start(
        self, planned: PlannedFault, host_of: Mapping[str, str], now_s: Elapsed
    ) -> None:
        """Start ``planned`` on the targets that it selects. Without a target it is recorded as not
        observed.
        """
        episode = _Episode(planned, (), (), now_s(), asyncio.Event())
        self._episodes[planned.name] = episode
        try:
            datacenter = self._present()
            parties = Parties.of(datacenter)
            fault = self._with_targets(planned, parties, host_of)
            episode.fault, episode.targets = fault, fault.targets
            episode.unaffected = dict.fromkeys(self._left_out(episode, parties, host_of), _BUSY)
            hosts = {parties.host_of.get(target, target) for target in fault.targets}
            there = (vm for vm, host in host_of.items() if host in hosts)
            episode.vms = tuple(vm for vm in there if vm not in parties.guest_clusters)
            episode.acts_after_s = acts_after_s(fault, datacenter, is_lasting=planned.to_the_end)
            if fault.kind.spec.stops_vms or not self._moves_volumes:
                episode.why_empty = why_empty(fault, datacenter, set(host_of.values()))
            if isinstance(fault.parameters, LinkFault):
                episode.peers = fault.parameters.peers
            episode.intact_links = intact_links(fault, datacenter)
            episode.handle = await self._injector.inject(fault)
            await self._examine(episode)
        except FusionError as refusal:
            episode.health = Health(False, str(refusal))
            episode.ended_s = now_s()
        finally:
            episode.begun.set()
        await self._note_programs(episode)
        if episode.passed:
            await self.heal(planned, now_s)

    async def heal(self, planned: PlannedFault, now_s: Elapsed) -> None:
        """End ``planned`` after it has begun. A failure is recorded."""
        episode = self._episodes.get(planned.name)
        if episode is None:
            return
        await episode.begun.wait()
        if episode.ended_s is not None:
            return
        await self._examine(episode)
        if episode.health is not None and episode.health.has_ended:
            episode.ended_early = True
            episode.unhealed = f"it was over earlier than planned ({episode.health.detail})."
        if episode.fault is not None and episode.peers:  # hosts may have been added meanwhile
            at_the_end = intact_links(episode.fault, self._present())
            episode.intact_links = at_the_end or episode.intact_links
        episode.ended_s = now_s()
        handle, episode.handle = episode.handle, ""
        try:
            await self._injector.heal(handle)
        except FusionError as failure:
            episode.unhealed = str(failure)
        await self._note_programs(episode)  # VMs may have moved meanwhile

    async def heal_all(self, now_s: Elapsed, *, keep_lasting: bool = False) -> None:
        """Heal all active faults; with ``keep_lasting``, except those that last to the end."""
        under_way = [
            each
            for each in self._episodes.values()
            if each.handle and not (keep_lasting and each.planned.to_the_end)
        ]
        await asyncio.gather(*(self.heal(each.planned, now_s) for each in under_way))

    async def examine(self, now_s: Elapsed) -> None:
        """Update the effects of active faults, and end one-shot faults that are complete."""
        for episode in list(self._episodes.values()):
            if episode.handle:
                await self._examine(episode)
                if episode.passed:
                    await self.heal(episode.planned, now_s)

    def health(self) -> dict[str, Health]:
        """Return the health of active faults by name, as of the last update."""
        return {
            name: episode.health
            for name, episode in self._episodes.items()
            if episode.handle and episode.health is not None
        }

    def observed(self, end_s: float) -> tuple[ObservedFault, ...]:
        """Return the faults of a run that ended at ``end_s``, in the order of their beginning."""
        datacenter = self._present()
        shows_s = {name: _shows_after_s(each, datacenter) for name, each in self._episodes.items()}
        return tuple(
            ObservedFault(
                name=name,
                kind=each.planned.kind.value,
                targets=each.targets,
                peers=each.peers,
                began_s=each.began_s,
                ended_s=end_s if each.ended_s is None else each.ended_s,
                observed=bool(each.affected),
                unhealed=each.unhealed,
                ended_early=each.ended_early,
                vms=each.vms,
                unseen=each.unseen or next(iter(each.unaffected.values()), ""),
                missed=(*each.missed, *each.unaffected),
                planes=planes_of(each.planned.parameters),
                to_the_end=each.planned.to_the_end,
                is_late=end_s - each.began_s < shows_s[name],
                shows_after_s=shows_s[name],
                acts_after_s=each.acts_after_s,
                why_empty=each.why_empty,
                spared_links=each.intact_links,
                further_hosts=further_hosts(each.fault, datacenter)
                if each.fault and each.affected
                else (),
            )
            for name, each in self._episodes.items()
        )

    async def _examine(self, episode: _Episode) -> None:
        if not episode.handle:
            return
        try:
            episode.health = await self._injector.health(episode.handle)
        except FusionError as failure:
            episode.health = Health(False, str(failure))
        if episode.health.acting:
            episode.affected.update(set(episode.targets) - set(episode.health.missed))

    async def _note_programs(self, episode: _Episode) -> None:
        """Record the real programs that the fault should have affected, and cannot."""
        if self._inventory is not None and episode.fault is not None:
            others = [it.fault for it in self._episodes.values() if it.handle and it.fault]
            try:
                unaffected = await self._inventory.unaffected_programs(
                    episode.fault, self._present(), others
                )
            except FusionError as failure:  # the other faults must still be healed
                unaffected = dict.fromkeys(episode.targets, str(failure))
            episode.unaffected |= unaffected

    def _left_out(
        self, episode: _Episode, parties: Parties, host_of: Mapping[str, str]
    ) -> list[str]:
        """Return the matches that other faults have barred, if too few targets were left."""
        selector = episode.planned.targets
        matches = candidates(selector, episode.planned.kind.spec.targets, parties, host_of)
        enough = len(episode.targets) >= size_of(selector, len(matches))
        return [] if enough else [name for name in matches if name not in episode.targets]

    def _with_targets(
        self, planned: PlannedFault, parties: Parties, host_of: Mapping[str, str]
    ) -> Fault:
        """Return ``planned`` with targets that are drawn from the seed now.

        Raises ``NotFound`` if it matches none.
        """
        rng = target_generator(planned, self._seed)
        roles = planned.kind.spec.targets
        barred = self._barred(planned)
        targets = select(planned.targets, roles, parties, host_of, rng, barred=barred)
        parameters = planned.parameters
        if isinstance(parameters, LinkFault):
            parameters = replace(
                parameters, peers=self._peers(planned, targets, parties, host_of, rng)
            )
        lasts_s = planned.lasts_s + (self._after_end_s if planned.to_the_end else 0.0)
        return Fault(
            planned.kind,
            planned.at_s,
            lasts_s,
            targets,
            parameters,
            to_the_end=planned.to_the_end,
            is_timed=planned.is_timed,
        )

    def _peers(
        self,
        planned: PlannedFault,
        targets: Sequence[str],
        parties: Parties,
        host_of: Mapping[str, str],
        rng: np.random.Generator,
    ) -> tuple[str, ...]:
        """Return the other ends of links; by default all parties but the targets."""
        if planned.peers is None:
            return parties.all_others(targets)
        return select(planned.peers, ENDS, parties, host_of, rng)

    def _barred(self, planned: PlannedFault) -> frozenset[str]:
        """Return the targets of active faults that exclude ``planned``."""
        return frozenset(
            target
            for episode in self._episodes.values()
            if episode.handle and excludes(episode.planned.kind, planned.kind)
            for target in episode.targets
        )
