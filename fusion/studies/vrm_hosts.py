"""Hosts and rules of an estate in the form in which the VRM's own functions take them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cached_property
from operator import attrgetter
from typing import TYPE_CHECKING

import numpy as np

from fusion.arrays import Ints
from fusion.hosts.gpus.room import gpus_needed
from fusion.networks.card_functions import functions_needed
from fusion.policy.availability.admission import ClusterLoad, Member
from fusion.policy.bounds import Bounds, spares
from fusion.policy.launch import empty
from fusion.policy.placement import PlacementRequest
from fusion.policy.rules import RuleIndex
from fusion.spec import VmSpec

if TYPE_CHECKING:
    from fusion.studies.estate import Estate


class VrmHosts:
    """Objects for the hosts of an estate, which are the same for all loads of its VMs."""

    def __init__(self, estate: Estate) -> None:
        self._estate, kinds = estate, estate.host_kinds
        self.specs = [
            replace(kinds[kind], name=name, rack=estate.rack_names[rack])
            for kind, name, rack in zip(
                estate.host_kind.tolist(),
                estate.host_names,
                estate.host_rack.tolist(),
                strict=True,
            )
        ]
        self._bounds = Bounds(self.specs, estate.clusters)
        self._needs: dict[int, PlacementRequest] = {}  # by group
        #: Hosts that are kept free for failovers.
        self.spares = spares(self.specs, estate.clusters)
        #: Hosts right after the launch, without any VM.
        self.empty = empty(self.specs, self.spares)
        index = RuleIndex(
            (cluster.name, rule) for cluster in estate.clusters for rule in cluster.rules
        )
        self.rules = index.rules
        #: Table of the rules without any VM.
        self.nobody = index.tenancy(self.specs)
        #: Places of the rules of each VM that has some.
        self.rules_of: dict[int, tuple[int, ...]] = {}
        if index.rules:
            names = list(estate.vm_names)
            for row, cluster in enumerate(estate.clusters):
                members = np.flatnonzero(estate.vm_cluster == row).tolist()
                found = index.of_vms(cluster.name, [names[vm] for vm in members])
                self.rules_of |= {vm: found[names[vm]] for vm in members if names[vm] in found}

    def needs_of(self, group: int) -> PlacementRequest:
        """Return the requirements of the VMs of a group, with the hosts on which they may run."""
        if group not in self._needs:
            self._needs[group] = self._bounds.request_of(self._estate.vm_groups[group])
        return self._needs[group]

    @cached_property
    def members(self) -> list[Member]:
        """Hosts as admission control takes them."""
        return [Member.of(spec) for spec in self.specs]

    @cached_property
    def loads(self) -> list[ClusterLoad]:
        """Groups of VMs as admission control takes them."""
        return [ClusterLoad.of(vm) for vm in self._estate.vm_groups]

    @cached_property
    def taken(self) -> Mapping[str, Ints]:
        """Amounts that a VM of each group ``[G]`` takes from rarely needed columns of ``empty``."""
        needs: Mapping[str, Callable[[VmSpec], int]] = {
            "functions_free": functions_needed,
            "gpus_free": gpus_needed,
            "memory_unreserved_bytes": attrgetter("reserved_bytes"),
        }
        if self.empty.vcpus_free is not None:
            needs = {**needs, "vcpus_free": attrgetter("vcpus")}
        groups = self._estate.vm_groups
        taken = {name: np.array([need(vm) for vm in groups]) for name, need in needs.items()}
        return {name: column for name, column in taken.items() if column.any()}
