"""Rules and prices of an estate for the copies of its hosts and VMs.

A copy has what names or patterns give to its original. Rules that keep VMs together or apart apply
to each set of copies by itself: twice a pair are two pairs, and no group of four.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from fusion.arrays import Ints
from fusion.policy.rules import RuleIndex
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import ClusterSpec
from fusion.studies.estate import Estate
from fusion.studies.settings import StudySettings


def copy_name(name: str, number: int | str) -> str:
    """Return the name of a copy of the host or VM ``name``."""
    return f"{name}-copy-{number}"


def with_copies(patterns: Sequence[str]) -> tuple[str, ...]:
    """Return ``patterns`` of names, and those of the copies."""
    return *patterns, *(copy_name(each, "*") for each in patterns)


def clusters_with_host_copies(estate: Estate) -> Sequence[ClusterSpec]:
    """Return the clusters with rules that apply to copies of the hosts that they name."""
    if estate.cluster_traits.plain.all():
        return estate.clusters
    return [
        replace(
            cluster,
            rules=tuple(
                replace(rule, hosts=with_copies(rule.hosts)) if rule.hosts else rule
                for rule in cluster.rules
            ),
        )
        for cluster in estate.clusters
    ]


def clusters_with_vm_copies(estate: Estate, times: Ints) -> Sequence[ClusterSpec]:
    """Return the clusters with rules and exceptions for copies, if each VM is there so many
    ``times``.
    """
    traits = estate.cluster_traits
    if traits.plain.all() and not traits.planned.any():
        return estate.clusters
    found = []
    for row, cluster in enumerate(estate.clusters):
        vms = np.flatnonzero(estate.vm_cluster == row) if cluster.rules else times[:0]
        names = [estate.vm_names[vm] for vm in vms.tolist()]
        rules = tuple(_rules(cluster, dict(zip(names, times[vms].tolist(), strict=True))))
        exceptions = tuple(
            replace(each, vms=pattern)
            for each in cluster.balancing.exceptions
            for pattern in with_copies((each.vms,))
        )
        balancing = replace(cluster.balancing, exceptions=exceptions)
        found.append(replace(cluster, rules=rules, balancing=balancing))
    return found


def _rules(cluster: ClusterSpec, times: dict[str, int]) -> Iterator[Rule]:
    """Yield the rules for VMs and for their copies; ``times`` has the number of each by name."""
    members = defaultdict[int, list[str]](list)
    rules = tuple(rule for rule in cluster.rules if rule.enabled)
    index = RuleIndex((cluster.name, rule) for rule in rules)
    for name, places in index.of_vms(cluster.name, list(times)).items():
        for place in places:
            members[place].append(name)
    for place, rule in enumerate(rules):
        if rule.kind is RuleKind.HOSTS:
            yield replace(rule, vms=with_copies(rule.vms))
            continue
        vms = members[place]
        most = max((times[vm] for vm in vms), default=0)
        # Patterns would match the copies as well.
        yield rule if most < 2 else replace(rule, vms=tuple(vms))
        for number in range(1, most):
            copies = tuple(copy_name(vm, number) for vm in vms if times[vm] > number)
            if len(copies) > 1:
                yield replace(rule, name=f"{rule.name}, copy {number}", vms=copies)


def settings_with_copies(settings: StudySettings | None) -> StudySettings | None:
    """Return ``settings`` in which copies have the prices of their originals."""
    if settings is None or settings.prices is None:
        return settings
    tiers = tuple(replace(tier, vms=with_copies(tier.vms)) for tier in settings.prices.tiers)
    return replace(settings, prices=replace(settings.prices, tiers=tiers))
