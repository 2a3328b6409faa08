"""Answers to planners' questions about a datacenter file."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from cluster.files.datacenter.loader import CheckedFile
from cluster.files.datacenter.schema.host_schema import HostGroup
from cluster.runtime.policies import loading as policy
from cluster.studies.basis import Basis, basis_of
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview_phrases import doubts_on_room
from cluster.studies.policies import stopping
from cluster.studies.purchase import fewest_bought
from cluster.studies.replacement import Replacement, replacements
from fusion.availability.timers import timers_of
from fusion.base.shared_reasons import SharedReason, grouped
from fusion.errors import InvalidInput
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates.words import reason_for
from fusion.policy.host_vms import workloads_only
from fusion.policy.launch import Launch, place_launch
from fusion.policy.placement import PlacementPolicy
from fusion.policy.planned_copies import INCOMPLETE
from fusion.settings.unknowns import Unknown
from fusion.spec import Datacenter, Dom0
from fusion.studies.capacity.limits import UNLIMITED, Limits
from fusion.studies.demands import demands
from fusion.studies.estate import Estate
from fusion.studies.growth import FullWhen
from fusion.studies.headroom import FewestHosts, Headroom, Planner
from fusion.studies.loss_results import DRS_MAY_HELP, Loss
from fusion.studies.lost_parts import LostPart, lost_parts
from fusion.studies.oversized import Oversized, oversized
from fusion.studies.tolerance import Obstacle, Tolerance
from fusion.unknowns.questions import unknowns_of_demand
from fusion.unknowns.scope import (
    Scope,
    clusters_of,
    clusters_of_vms,
    unknowns_in,
    without_spare_memory,
)
from fusion.unknowns.storage_memory import uncounted_storage_memory
from fusion.unknowns.uncounted_memory import MeasuredRoom

FEWEST_HOSTS, HEADROOM, OVERSIZED, FULL_WHEN = QUESTIONS = (
    *("fewest-hosts", "headroom", "oversized"),
    "full-when",
)

#: Sizes of VMs for which headroom is computed, the most frequent ones of each cluster.
MOST_SIZES = 8


@dataclass(frozen=True, slots=True)
class TooLarge:
    """VMs that are too large, and the estate that has their names."""

    estate: Estate
    found: Oversized


@dataclass(frozen=True, slots=True)
class Answers:
    """Answers to the questions that were asked; the others are None.

    ``losses`` are by the words in which they were requested. ``without_room`` are VMs that have no
    host even before anything is lost. Rooms and numbers of hosts observe the ``limits``.
    ``fewest`` is about the present hosts, or about ``new_hosts`` in their place. What these replace
    is by cluster, where the power of all hosts is known.
    """

    basis: Basis
    without_room: tuple[SharedReason, ...]
    losses: Mapping[str, Sequence[Loss]]
    fewest: Sequence[FewestHosts] | None = None
    headroom: Sequence[Headroom] | None = None
    too_large: TooLarge | None = None
    limits: Limits = UNLIMITED
    full_when: Sequence[FullWhen] | None = None
    new_hosts: bool = False
    replaced: Mapping[str, Replacement] = field(default_factory=dict)
    #: Losses after which the VMs of the file fit, but not all that the hosts really use.
    doubted: Sequence[str] = ()
    #: Reasons why losses are not tolerated, by the names of the losses.
    obstacles: Mapping[str, Sequence[Obstacle]] = field(default_factory=dict)


def answers(
    checked: CheckedFile,
    lost: Sequence[str],
    questions: Sequence[str],
    until_s: float | None,
    *,
    limits: Limits = UNLIMITED,
    monthly: float = 0.0,
    bought: HostGroup | None = None,
    tolerated: int = 1,
) -> Answers:
    """Return the answers for the datacenter of a file as it is right after its launch, in which
    ``limits`` hold for questions. The number of VMs grows by a share ``monthly``.
    The fewest hosts are ``bought`` ones if there is such a kind. So many hosts of a cluster may
    fail at once, where an answer is about failures. Without ``until_s``, all loads count.

    Raises ``InvalidInput`` for unknown parts and questions.
    """
    for question in questions:
        if question not in QUESTIONS:
            raise InvalidInput(
                f"--question: {question!r} is unknown; use one of {', '.join(QUESTIONS)}"
            )
    datacenter = checked.expand()
    parts = {written: _parts(written, datacenter) for written in lost}
    policies = stopping(policy.made(policy.sources(datacenter)))
    launch = place_launch(datacenter, policies)
    estate = estate_of_file(checked, datacenter)
    basis = basis_of(estate, until_s=until_s)
    until_s = basis.until_s
    demand_mhz = demands(estate, until_s)
    tolerance = Tolerance(datacenter, launch, policies, demand_mhz)
    effects = {
        written: [tolerance.losses.of(part.name, part.hosts, part.disks) for part in each]
        for written, each in parts.items()
    }
    planner = Planner(*_of_workloads(datacenter, launch, policies), policies, demand_mhz, limits)
    clusters = [cluster.name for cluster in datacenter.clusters]
    fewest, replaced = None, dict[str, Replacement]()
    if FEWEST_HOSTS in questions and bought is not None:
        fewest = fewest_bought(
            *(checked, bought, policies, demand_mhz, limits), losses=tolerated, monthly=monthly
        )
        replaced = replacements(checked, workloads_only(datacenter), bought, demand_mhz)
    elif FEWEST_HOSTS in questions:
        fewest = [planner.fewest_hosts(cluster, tolerated) for cluster in clusters]
    basis = _with_power(basis, replaced) if replaced else basis
    if not lost and set(questions) == {OVERSIZED}:
        basis = replace(basis, storage=())
    asks_about_capacity = bool(set(questions) - {OVERSIZED})
    of_questions = basis.unknowns if asks_about_capacity else ()
    if bought is not None:
        of_questions = _unknowns_of_purchase(datacenter, bought)
    all_losses = [loss for each in effects.values() for loss in each]
    scope = _scope([part for each in parts.values() for part in each], all_losses, datacenter)
    room = MeasuredRoom(datacenter)
    doubted = [loss for loss in all_losses if _is_doubted(loss, room)]
    asks_for_reserve = bought is None and asks_about_capacity
    shortages = room.shortages_after_a_failure(
        room.with_uncounted if asks_for_reserve or doubted else ()
    )
    more = (*map(str, doubts_on_room(shortages)), *_on_failures(datacenter, effects, questions))
    if bought is None and (shortage := tolerance.losses.copies.shortage):
        more += (f"{INCOMPLETE}: {shortage}",)
    unknowns = (*of_questions, *unknowns_in(scope, datacenter))
    return Answers(
        basis=replace(basis, more=(*basis.more, *more), unknowns=unknowns),
        without_room=grouped(launch.why_none),
        losses=effects,
        fewest=fewest,
        headroom=[
            planner.headroom(size)
            for cluster in clusters
            for size in planner.sizes(cluster)[:MOST_SIZES]
        ]
        if HEADROOM in questions
        else None,
        too_large=TooLarge(estate, oversized(estate, until_s)) if OVERSIZED in questions else None,
        limits=limits,
        new_hosts=bought is not None,
        replaced=replaced,
        doubted=[loss.what for loss in doubted],
        obstacles={loss.what: tolerance.obstacles(loss) for loss in all_losses},
        full_when=[planner.full_when(cluster, monthly, tolerated) for cluster in clusters]
        if FULL_WHEN in questions
        else None,
    )


def _of_workloads(
    datacenter: Datacenter, launch: Launch, policies: Mapping[str, PlacementPolicy]
) -> tuple[Datacenter, Launch]:
    """Return both without the VMs that belong to their hosts; all others keep their places."""
    workloads = workloads_only(datacenter)
    if workloads is datacenter:
        return datacenter, launch
    host_of = {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()}
    placed = (replace(vm, initial_host=host_of.get(vm.spec.name, "")) for vm in workloads.vms)
    return workloads, place_launch(replace(workloads, vms=tuple(placed)), policies)


def _is_doubted(loss: Loss, room: MeasuredRoom) -> bool:
    """Return whether only memory that the file leaves uncounted makes ``loss`` too much."""
    clusters = room.with_uncounted.intersection(each.cluster for each in loss.clusters)
    fits = not (loss.left_out or loss.overfilled)
    return fits and any(room.shortage(cluster, loss.hosts) for cluster in clusters)


def _scope(lost: Sequence[LostPart], losses: Sequence[Loss], datacenter: Datacenter) -> Scope:
    hosts = {datacenter.hosts[row].name for part in lost for row in part.hosts}
    no_room = (reason_for(WaitCause.NO_ROOM), DRS_MAY_HELP)
    vms = {vm for loss in losses for vm, why in loss.staying_down.items() if why in no_room}
    overfilled = {host for loss in losses for host in loss.overfilled}
    return Scope(
        hosts=hosts,
        storage={name for part in lost for name in part.disks},
        by_rack=any(part.by_rack for part in lost),
        full_clusters=clusters_of(overfilled, datacenter) | clusters_of_vms(vms, datacenter),
        spare_bytes=without_spare_memory(clusters_of(hosts, datacenter), datacenter),
    )


def _unknowns_of_purchase(datacenter: Datacenter, bought: HostGroup) -> tuple[Unknown, ...]:
    """Return the facts that matter if ``bought`` hosts take the place of the present ones."""
    dom0 = Dom0(bought.dom0.vcpus, bought.dom0.memory)
    new_hosts = (replace(host, dom0=dom0) for host in datacenter.hosts)
    return (
        *unknowns_of_demand(datacenter.unknowns, datacenter.arrays),
        *uncounted_storage_memory(new_hosts, datacenter.arrays),
    )


def _on_failures(
    datacenter: Datacenter, lost: Mapping[str, Sequence[Loss]], questions: Sequence[str]
) -> Iterator[str]:
    """Yield what the answers assume about failures."""
    if lost:
        yield timers_of(datacenter)
        workloads = (vm for vm in datacenter.vms if vm.at_launch and not vm.spec.belongs_to_host)
        binding = {vm.spec.only_host for vm in workloads}
        if any(binding.intersection(loss.hosts) for losses in lost.values() for loss in losses):
            yield ("VMs that can't leave their host are workloads, unless belongs_to_host is set")
    if FEWEST_HOSTS in questions and any(each.quorum for each in datacenter.clusters):
        yield (
            "unneeded hosts are removed, because hosts that are just powered off still count "
            "towards quorum"
        )
    if FEWEST_HOSTS in questions and any(it.on_hosts and not it.local for it in datacenter.arrays):
        yield "unneeded hosts leave their pools one at a time, after their data has been moved"
    if any(each.restart_ratio for each in datacenter.clusters):
        if any(loss.overfilled for losses in lost.values() for loss in losses):
            yield "failovers may overfill hosts (restart_ratio), which can slow down their VMs"
        if set(questions) - {OVERSIZED}:
            yield (
                "failover capacity counts only physical memory, not the extra allowed by "
                "restart_ratio"
            )


def _with_power(basis: Basis, replaced: Mapping[str, Replacement]) -> Basis:
    """Return the basis of an answer that compares the power of present and new hosts."""
    more = ["power is calculated with the load spread evenly across the hosts"]
    if any(each.new.assumes_power for each in replaced.values()):
        more.append("new hosts use an estimated power curve, typical for their CPU type")
    return replace(basis, has_energy=True, disk_hosts=0, voters=0, more=tuple(more))


def _parts(written: str, datacenter: Datacenter) -> Sequence[LostPart]:
    try:
        return lost_parts(written, datacenter)
    except InvalidInput as problem:
        raise InvalidInput(f"--lose: {problem}") from None
