"""Remarks on what an experiment has not tested, although its reader may think so."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fusion.chaos.experiment.evidence import Evidence, Judgement, Run
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkFault
from fusion.hosts.states import HostState
from fusion.units import format_duration

_ARRAYS_SPARED = (
    "Storage arrays are in no rack, nor is the shared one of a file without 'storage'. If they "
    "stand there, add the fault {{kind: array_crash, at: {}, targets: {{role: array}}}}, or one "
    "with the name of an array."
)

_NO_TRAFFIC = (
    "Services count a VM as up while it answers clients. To measure cuts between VMs, add "
    "'traffic' to the datacenter file, and name it as 'over' in the needs of the service."
)
_DRAWN = "The seed chose the targets. If others match too, --seeds 1..20 tries them."
_OTHER_HOSTS = (
    "Other hosts were not tried; 'fusion chaos survey DATACENTER-FILE' tries each, and pairs."
)
_NO_REPLICATION = (
    "Lost data is measured on the disks of each VM. Replication between VMs is not modelled, so "
    "a real new leader may lack the last writes."
)
_OF_DATA = ("lost_durable_entries", "lost_entries", "rpo_s")


def untested(evidence: Evidence) -> Iterator[str]:
    """Yield the remarks that apply to ``evidence``."""
    faults, run = evidence.experiment.faults, evidence.run
    if instants_s := _racks_without_arrays_s(faults):
        yield _ARRAYS_SPARED.format(format_duration(min(instants_s)))
    only_clients = run.programs is None and not any(it.is_over_traffic for it in run.services)
    if run.services and only_clients and _cuts_only_vms(faults, run):
        yield _NO_TRAFFIC
    selectors = (it for each in faults for it in (each.targets, each.peers) if it is not None)
    if any(each.count or each.share for each in selectors):
        yield _DRAWN
    elif evidence.verdict.judgement is Judgement.PASS and _spares_other_hosts(run):
        yield _OTHER_HOSTS
    asks_for_data = any(it.figure in _OF_DATA for it in evidence.experiment.expectations)
    if asks_for_data and run.programs is None and any(it.leaders[1:] for it in run.services):
        yield _NO_REPLICATION


def _spares_other_hosts(run: Run) -> bool:
    """Return whether the faults have struck some hosts, and not all."""
    hosts = {span.entity for span in run.states if span.state == HostState.NORMAL}
    struck = hosts & {target for each in run.faults for target in each.targets}
    return bool(struck) and struck < hosts


def _cuts_only_vms(faults: Sequence[PlannedFault], run: Run) -> bool:
    """Return whether a fault affects the links between VMs, and not those to their clients."""
    links = {it.name: it.parameters for it in faults if isinstance(it.parameters, LinkFault)}
    hosts_and_vms = {span.entity for span in run.states}
    return any(
        "service" in links[each.name].planes
        and GATEWAY not in (*each.targets, *each.peers)
        and all(hosts_and_vms.intersection(side) for side in (each.targets, each.peers))
        for each in run.faults
        if each.name in links
    )


def _racks_without_arrays_s(faults: Sequence[PlannedFault]) -> set[float]:
    """Return when a rack fails without an array, which a real room may well contain."""
    losses = (FaultKind.HOST_CRASH, FaultKind.POWER_OFF)
    of_racks_s = {each.at_s for each in faults if each.targets.rack and each.kind in losses}
    return of_racks_s - {each.at_s for each in faults if each.kind.startswith("array")}
