"""Assumptions of a move, which are those of the datacenter after it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from cluster.studies.basis import Basis, storage_notes
from fusion.policy.memory_settings import ratio_of
from fusion.spec import ClusterSpec, Datacenter
from fusion.studies.not_modelled import TIME_OF_MOVE
from fusion.studies.relocation.result import Relocation
from fusion.units import format_size
from fusion.unknowns.implied import implied_unknowns, measured_hosts
from fusion.unknowns.questions import unknowns_of_capacity
from fusion.unknowns.scope import Scope, unknowns_in


def basis_after_move(
    of_inputs: Basis, present: Datacenter, platform: Datacenter, found: Relocation
) -> Basis:
    """Return the basis of the answer ``found`` for a move from ``present`` to ``platform``.

    Only the period and the loads are those ``of_inputs``, because VMs that don't fit count too.
    """
    after = found.datacenter
    unknowns = unknowns_of_capacity((*after.unknowns, *implied_unknowns(after)), after.arrays)
    if len({host.rack for host in after.hosts}) > 1:  # the answer then says whether a rack may fail
        unknowns += unknowns_in(Scope(by_rack=True), after)
    receiving = {each.filled.cluster for each in found.destinations}
    return replace(
        of_inputs,
        counts_used_memory=any(
            cluster.counts_used_memory for cluster in after.clusters if cluster.name in receiving
        ),
        host_vms=sum(vm.start and vm.spec.belongs_to_host for vm in after.vms),
        storage=tuple(storage_notes(after.arrays)),
        unknowns=tuple(unknowns),
        more=(
            *_on_inherited_rules(platform, after),
            *_on_disks(present, after),
            *_on_dom0(present, after),
            f"not modelled: {TIME_OF_MOVE}",
        ),
    )


def _on_inherited_rules(platform: Datacenter, after: Datacenter) -> Iterator[str]:
    """Yield a clause for each cluster whose memory rule has come with the VMs."""
    before = {cluster.name: _memory_rule(cluster) for cluster in platform.clusters}
    for cluster in after.clusters:
        if (rule := _memory_rule(cluster)) != before[cluster.name]:
            yield (
                f"cluster {cluster.name} inherits the old memory rule ({rule}); set its "
                "memory_overcommit to override this"
            )


def _memory_rule(cluster: ClusterSpec) -> str:
    counted = "used" if cluster.counts_used_memory else "configured"
    restarts = f", {cluster.restart_ratio:g} for failovers" if cluster.restart_ratio else ""
    return f"{counted} memory, ratio {ratio_of(cluster):g}{restarts}"


def _on_dom0(present: Datacenter, after: Datacenter) -> Iterator[str]:
    """Yield a clause if the new hosts set less memory aside than the present ones use."""
    measured = measured_hosts(present.unknowns)
    used_bytes = max(
        (it.dom0.memory_bytes for it in present.hosts if it.name in measured), default=0
    )
    kept_bytes = min(host.dom0.memory_bytes for host in after.hosts)
    if used_bytes > kept_bytes:
        yield (
            f"the existing hosts use up to {format_size(used_bytes)} for themselves, but the new "
            f"ones reserve only {format_size(kept_bytes)} (dom0)"
        )


def _on_disks(present: Datacenter, after: Datacenter) -> Iterator[str]:
    if after.has_unlimited_storage:
        yield (
            f"{after.name} doesn't specify storage, so an unlimited array is assumed; add storage "
            "to check whether the volumes fit"
        )
    if any(store.other_bytes for array in present.arrays for store in array.datastores):
        yield (
            "a datastore's data moves with its volumes, in proportion to their sizes, and is "
            "added to the space in use on the new platform"
        )
    if any(store.pool and not store.host for array in after.arrays for store in array.datastores):
        yield (
            "additional hosts join every pool in their cluster, with the same disks as its other "
            "hosts"
        )
