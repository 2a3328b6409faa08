"""Faults of pairs whose second node is active now. After a launch, the first one is."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from fusion.chaos.faults.kinds import PartyRole
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.ends import pairs_of
from fusion.spec import Datacenter


def for_launch(fault: Fault, datacenter: Datacenter, active_nodes: Mapping[str, str]) -> Fault:
    """Swap the nodes of pairs whose second node is active."""
    if {PartyRole.VRM_NODE, PartyRole.ARRAY_NODE}.isdisjoint(fault.kind.spec.targets):
        return fault
    other_node: dict[str, str] = {}
    for pair, (first, second) in pairs_of(datacenter).items():
        if active_nodes.get(pair) == second:
            other_node |= {first: second, second: first}

    def swapped(names: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(other_node.get(name, name) for name in names)

    parameters = fault.parameters
    if isinstance(parameters, LinkFault):
        parameters = replace(parameters, peers=swapped(parameters.peers))
    return replace(fault, targets=swapped(fault.targets), parameters=parameters)
