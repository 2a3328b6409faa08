"""Hosts that need a process of their own, so that the faults of an experiment affect no others."""

from __future__ import annotations

from contextlib import suppress

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.preflight.blast_radius import vms_changing_clusters
from cluster.tools.chaos.preflight.expected_targets import ExpectedTargets, expected_targets
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.faults.kinds import Extent, PartyRole
from fusion.errors import NotFound
from fusion.spec import Datacenter


def separate_hosts(loaded: Loaded) -> list[str]:
    """Return each host whose process or links a fault may affect, if packing is automatic."""
    datacenter = loaded.datacenter
    if not datacenter.packs_automatically:
        return []
    parties = Parties.of(datacenter)
    leaving = vms_changing_clusters(loaded)
    at_risk = {
        name
        for expected in expected_targets(loaded)
        for name in _ends(expected, datacenter, parties, leaving)
    }
    return [host.name for host in datacenter.hosts if host.name in at_risk]


def _ends(
    expected: ExpectedTargets, datacenter: Datacenter, parties: Parties, leaving: set[str]
) -> set[str]:
    fault = expected.fault
    spec = fault.kind.spec
    if spec.targets_only(PartyRole.PHYSICAL_SWITCH):
        return set(parties.host_of.values())
    if not (spec.of_links_or_uplinks or spec.extent is Extent.PROCESS):
        return set()  # a host in a shared process dies alone
    ends = {parties.host_of.get(name, name) for name in expected.radius}
    for vm in datacenter.vms:
        if vm.spec.name == fault.targets.host_of and vm.spec.name not in leaving:
            ends &= {host.name for host in datacenter.hosts if host.cluster == vm.spec.cluster}
    if fault.peers is not None:
        with suppress(NotFound):  # hosts that are added later have their own processes
            ends.update(candidates(fault.peers, fault.kind.spec.targets, parties))
    return ends
