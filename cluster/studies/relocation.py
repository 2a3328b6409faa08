"""Relocation of an estate to the platform of another datacenter."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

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


def relocation_of(
    present: Datacenter,
    platform: Datacenter,
    cluster_map: Sequence[str],
    waves: int | Path,
    until_s: float,
    *,
    limits: Limits,
    monthly: float = 0.0,
) -> tuple[Relocation, list[str]]:
    """Return where the VMs of the ``present`` datacenter fit on another ``platform``, and notes on
    the waves. Raises ``InvalidInput``.
    """
    estate, there = _sites((workloads_only(present), workloads_only(platform)), until_s)
    planned = [vm for vm in estate.datacenter.vms if not (vm.created_s or vm.spec.belongs_to_host)]
    if not planned:
        raise InvalidInput(f"{estate.datacenter.name} has no VMs that could move")
    clusters = [cluster.name for cluster in estate.datacenter.clusters]
    cluster_of = parse_map(
        cluster_map,
        clusters,
        [cluster.name for cluster in there.datacenter.clusters],
        set(clusters) - {vm.spec.cluster for vm in planned},
    )
    moving = [vm for vm in planned if vm.spec.cluster in cluster_of]
    chosen, notes = _waves(estate.datacenter, moving, waves)
    policies = stopping(policy.made(policy.sources(there.datacenter)))
    plan = MovePlan(chosen, cluster_of)
    found = relocate(estate, there, plan, policies, whole=platform, limits=limits, monthly=monthly)
    return replace(found, datacenter=with_own_vms(found.datacenter, platform)), notes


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
            "the table says, with VMs that a rule keeps on the same host"
        )
    return chosen, notes
