"""Relocation of an estate to the platform of another datacenter."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from cluster.files.datacenter.carried import Dropped
from cluster.files.datacenter.loader import CheckedFile
from cluster.files.datacenter.moves.after_file import AfterFile
from cluster.files.datacenter.moves.move import Move
from cluster.files.datacenter.states.description import describe, undescribed
from cluster.runtime.policies import loading as policy
from cluster.studies.cluster_map import parse_map
from cluster.studies.columns import estate_of
from cluster.studies.policies import stopping
from cluster.studies.wave_table import read_waves
from fusion.base.names import format_names
from fusion.errors import InvalidInput
from fusion.policy.host_vms import with_own_vms, workloads_only
from fusion.spec import Datacenter, PlannedVm
from fusion.studies.capacity.limits import Limits
from fusion.studies.demands import demands
from fusion.studies.relocation.joined import Site
from fusion.studies.relocation.relocation import relocate
from fusion.studies.relocation.result import Relocation
from fusion.studies.relocation.waves import MovePlan, Wave, even_waves, named_waves

#: VMs of a datacenter whose file is made; files of more are too large to be read.
MOST_WRITTEN = 10_000


class PlannedMove(NamedTuple):
    """The answer, with notes on it, what didn't move, and the file of the new datacenter if any."""

    found: Relocation
    notes: list[str]
    dropped: list[Dropped]
    file: AfterFile | None


def relocation_of(
    present: Datacenter,
    platform: Datacenter,
    cluster_map: Sequence[str],
    waves: int | Path,
    until_s: float,
    *,
    limits: Limits,
    monthly: float = 0.0,
    files: tuple[CheckedFile | None, CheckedFile | None] = (None, None),
) -> PlannedMove:
    """Return where the VMs of the ``present`` datacenter fit on another ``platform``.

    ``files`` are those of both, unless they are states. Raises ``InvalidInput``.
    """
    planned = [vm for vm in present.vms if not (vm.created_s or vm.spec.belongs_to_host)]
    if not planned:
        raise InvalidInput(f"{present.name} doesn't have any VMs to move")
    old_file, new_file = files
    if new_file and new_file.content.has_design:
        _check_not_moved_already(planned, platform, new_file.content.origins.top.name)
    clusters = [cluster.name for cluster in present.clusters]
    cluster_of = parse_map(
        cluster_map,
        clusters,
        [cluster.name for cluster in platform.clusters],
        set(clusters) - {vm.spec.cluster for vm in planned},
    )
    move = Move(old_file or describe(present), present, new_file or describe(platform), cluster_of)
    prepared = _prepared(platform, move.with_all_vms)
    estate, there = _sites((workloads_only(present), workloads_only(prepared)), until_s)
    moving = [vm for vm in planned if vm.spec.cluster in cluster_of]
    chosen, notes = _waves(estate.datacenter, moving, waves)
    policies = stopping(policy.made(policy.sources(there.datacenter)))
    arrived = {vm.spec.name: vm for vm in move.with_all_vms.vms}
    plan = MovePlan(chosen, cluster_of, {old: arrived[new] for old, new in move.name_of.items()})
    found = relocate(estate, there, plan, policies, whole=prepared, limits=limits, monthly=monthly)
    found = replace(found, datacenter=with_own_vms(found.datacenter, prepared))
    states = (it for it, file in zip((present, platform), files, strict=True) if file is None)
    unread = [each for state in states for each in undescribed(state)]
    answer = _finished(found, move)
    return answer._replace(notes=[*notes, *answer.notes], dropped=[*unread, *answer.dropped])


def _check_not_moved_already(moving: Sequence[PlannedVm], design: Datacenter, file: str) -> None:
    """Refuse a design that has taken over these VMs from its base, since they would count twice."""
    there = {vm.spec.name for vm in design.vms}
    if all(vm.spec.name in there for vm in moving):
        raise InvalidInput(
            f"--into: {file} is a design that already has these VMs; to see whether they fit, run "
            f"fusion study {file}; to plan waves, pass --into a copy without base and replaces"
        )


def _prepared(platform: Datacenter, joined: Datacenter) -> Datacenter:
    """Return ``platform`` with the settings that the VMs bring, as ``joined`` has them."""
    clusters = {cluster.name: cluster for cluster in joined.clusters}
    hosts = (
        replace(host, memory_ratio=then.memory_ratio, restart_ratio=then.restart_ratio)
        for host, then in zip(platform.hosts, joined.hosts, strict=True)
    )
    return replace(
        platform.with_hosts(hosts),
        clusters=joined.clusters,
        vms=tuple(
            replace(vm, spec=vm.spec.in_cluster(clusters[vm.spec.cluster])) for vm in platform.vms
        ),
        network=platform.network or joined.network,
        unknowns=joined.unknowns,
    )


def _finished(found: Relocation, move: Move) -> PlannedMove:
    """Return ``found`` with the datacenter of its file, which has the services of the VMs."""
    planned = found.datacenter
    left_out = {vm: "they don't fit" for each in found.left_out for vm in each.vms}
    if len(planned.vms) > MOST_WRITTEN:
        return PlannedMove(found, [], move.dropped(left_out), None)
    datacenter, file, dropped, why_no_file = move.finish(planned, left_out)
    if file is not None:
        datacenter = replace(
            datacenter, second_site=planned.second_site, site_groups=planned.site_groups
        )
        return PlannedMove(replace(found, datacenter=datacenter), [], dropped, file)
    # The calculation has the hosts, datastores and programs right, and lacks what refers to VMs.
    referring = ("clusters", "services", "clients", "traffic", "guest_clusters")
    state = replace(planned, **{name: getattr(datacenter, name) for name in referring})
    note = f"the datacenter after the move can only be written as a state: {why_no_file}"
    return PlannedMove(replace(found, datacenter=state), [note], dropped, None)


def _sites(datacenters: Sequence[Datacenter], until_s: float) -> list[Site]:
    estates = [estate_of(each) for each in datacenters]
    loads_s = max(each.load.length_s for each in estates)
    pairs = zip(datacenters, estates, strict=True)
    return [Site(datacenter, demands(estate, until_s, loads_s)) for datacenter, estate in pairs]


def _waves(
    estate: Datacenter, moving: Sequence[PlannedVm], waves: int | Path
) -> tuple[list[Wave], list[str]]:
    if isinstance(waves, int):
        return even_waves(estate, moving, waves), []
    found = read_waves(waves, [vm.spec.name for vm in moving])
    notes = list(found.notes)
    chosen, earlier = named_waves(estate, moving, found.wave_of, found.names)
    if earlier:
        notes.append(
            f"{format_names(earlier, 3)} {'moves' if len(earlier) == 1 else 'move'} earlier than "
            "the table says, along with VMs that a rule keeps on the same host"
        )
    return chosen, notes
