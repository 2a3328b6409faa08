"""Random faults from a seed, and experiment files with them that can be repeated."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from cluster.tools.chaos.file.contradictions import common_target, overlap
from fusion.base.seeds import generator
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import PLANNED_KINDS, FaultKind, PartyRole
from fusion.chaos.faults.parameters import Parameters
from fusion.health.host_vms import unwatched_vms
from fusion.policy.availability.restart_plan import vms_with_ha
from fusion.spec import Datacenter
from fusion.storage.pool_spec import LOCAL_ROLE

#: Durations of faults: log-normal, within these bounds.
MEDIAN_S, SIGMA, LEAST_S, MOST_S = 15.0, 0.7, 3.0, 60.0

#: Time without faults at the end of an experiment, so that the datacenter can recover.
REST_S, REST_SHARE = 120.0, 0.3

#: Shortest experiment: it has to be measured at least once.
SHORTEST_S = 1.0

#: Resolution of the instants and durations of faults.
_STEP_S = 0.1

#: Number of draws for a fault that contradicts earlier ones; after that it is left out.
TRIES = 10

#: Kinds that are drawn, with equal probability. Their order decides the draws of a seed, so new
#: kinds follow the older ones. Lost disks may destroy data, which the experiment expects to last.
_FIRST = (
    *(FaultKind.HOST_CRASH, FaultKind.HOST_HANG, FaultKind.VRM_CRASH, FaultKind.ARRAY_CRASH),
    *(FaultKind.GUEST_CRASH, FaultKind.REBOOT, FaultKind.PARTITION, FaultKind.SLOW_LINK),
    *(FaultKind.LOSSY_LINK, FaultKind.LOAD_BURST, FaultKind.BANDWIDTH, FaultKind.FLAPPING),
    *(FaultKind.FULL_DATASTORE, FaultKind.GUEST_MEMORY_HOG, FaultKind.SLOW_HOST),
    *(FaultKind.CLOCK_OFFSET, FaultKind.ARRAY_HANG),
)
KINDS = tuple(
    it for it in dict.fromkeys((*_FIRST, *PLANNED_KINDS)) if not it.spec.destroys_host_disks
)


@dataclass(frozen=True, slots=True)
class RandomExperiment:
    """Parameters of a random experiment: a fault every ``every_s`` on average, for ``for_s``."""

    source: str  # a scenario, or the path of a datacenter file
    is_file: bool
    for_s: float
    every_s: float
    seed: int


def experiment_file_of(parameters: RandomExperiment, datacenter: Datacenter) -> dict[str, Any]:
    """Return an experiment file with random faults in ``datacenter``, as a tree for YAML."""
    rest_s = min(REST_S, REST_SHARE * parameters.for_s)
    parties = launched_parties(datacenter)
    faults = draw_faults(
        parties, parameters.seed, parameters.every_s, parameters.for_s, rest_s=rest_s
    )
    judged = {vm.spec.name for vm in datacenter.vms} - unwatched_vms(datacenter)
    come_back = judged <= vms_with_ha(datacenter)
    all_run = {"name": "all VMs are running", "that": "vms_running_share >= 100%"}
    expectations = ["violations == 0"]
    if datacenter.clients:
        expectations.append("lost_durable_entries == 0")
    return {
        "experiment": f"random-{parameters.seed}",
        "question": f"Do my services survive the faults from seed {parameters.seed}?",
        "datacenter" if parameters.is_file else "scenario": parameters.source,
        "seed": parameters.seed,
        "settle": "10s",
        "duration": f"{parameters.for_s:.10g}s",
        "look": f"{max(1.0, parameters.for_s / 1000):g}s",
        "faults": [_entry(fault) for fault in faults],
        "hypotheses": [
            {**all_run, "when": "edge" if come_back else "start"},
            {"name": "no host is dead or cut off", "that": "hosts_faulty == 0", "when": "edge"},
        ],
        "expectations": expectations,
    }


def launched_parties(datacenter: Datacenter) -> Parties:
    """Return the parties that random faults can target: no VMs that the launch leaves stopped."""
    started = tuple(vm for vm in datacenter.vms if vm.at_launch)
    return Parties.of(replace(datacenter, vms=started))


def draw_faults(
    parties: Parties,
    seed: int,
    every_s: float,
    for_s: float,
    *,
    rest_s: float = 0.0,
    kinds: Sequence[FaultKind] = KINDS,
) -> Iterator[PlannedFault]:
    """Yield faults at exponentially distributed intervals that do not contradict each other.

    There is at least one, and none begins in the last ``rest_s``. ``for_s`` may be infinite.
    """
    rng = generator(seed, "random experiment")
    until_s = for_s - rest_s
    possible = [kind for kind in kinds if _is_drawn(kind, parties)]
    active: list[PlannedFault] = []
    number = 1
    # The remainder has the distribution of a first interval that ends in time, so one always does.
    at_s = float(rng.exponential(every_s)) % until_s
    while at_s < until_s:
        begins_s = round(at_s, 1)
        longest_s = min(until_s - at_s + 1, max(for_s - begins_s - _STEP_S, _STEP_S))
        active = [each for each in active if each.at_s + each.lasts_s > begins_s]
        for _ in range(TRIES):
            fault = _one(number, possible, parties, rng)
            fault = replace(fault, at_s=begins_s, lasts_s=round(min(fault.lasts_s, longest_s), 1))
            if not contradicts(fault, active, parties):
                active.append(fault)
                number += 1
                yield fault
                break
        at_s += float(rng.exponential(every_s))


def _is_drawn(kind: FaultKind, parties: Parties) -> bool:
    if kind is FaultKind.SITE_LOSS:  # nothing survives the loss of the only site
        return parties.has_targets_for(FaultKind.SITE_PARTITION)
    if kind is FaultKind.SLOW_LINK and parties.has_programs:  # many kernels cannot delay packets
        return False
    return parties.has_targets_for(kind)


def _one(
    number: int, kinds: Sequence[FaultKind], parties: Parties, rng: np.random.Generator
) -> PlannedFault:
    """Return a random fault; its beginning is set by the caller."""
    kind = kinds[int(rng.integers(len(kinds)))]
    lasts_s = float(np.clip(rng.lognormal(math.log(MEDIAN_S), SIGMA), LEAST_S, MOST_S))
    of_links = kind.spec.of_links
    ends = PartyRole.HOST, PartyRole.VRM_NODE, PartyRole.ARRAY_NODE
    eligible = parties.all_of(ends) if of_links else parties.targets_of(kind)
    target = eligible[int(rng.integers(len(eligible)))]
    others = parties.all_of((PartyRole.HOST, PartyRole.ARRAY, PartyRole.VRM))
    for nodes in parties.pairs.values():
        if target in nodes:
            others = (*nodes, *parties.all_of((PartyRole.ARBITER,)))
    peers = [name for name in others if name not in (target, LOCAL_ROLE)]
    peer = peers[int(rng.integers(len(peers)))]
    return PlannedFault(
        name=f"{kind}-{number}",
        kind=kind,
        at_s=0.0,
        lasts_s=lasts_s if kind.spec.has_duration else 0.0,
        targets=Selector(names=(target,)),
        peers=Selector(names=(peer,)) if of_links else None,
        parameters=_parameters(kind),
    )


def _parameters(kind: FaultKind) -> Parameters:
    """Return the parameters of the example in the table of kinds."""
    spec = kind.spec
    if spec.parameters is None:
        return None
    written = {key.field: key for key in spec.keys if key.name in spec.example}
    values: dict[str, Any] = {
        field: key.quantity.parse(spec.example[key.name]) for field, key in written.items()
    }
    return spec.parameters(**values)


def contradicts(fault: PlannedFault, others: Sequence[PlannedFault], parties: Parties) -> bool:
    """Return whether one of ``others`` excludes ``fault`` while both are active."""
    return any(overlap(fault, other) and common_target(other, fault, parties) for other in others)


def _entry(fault: PlannedFault) -> dict[str, Any]:
    entry: dict[str, Any] = {
        "name": fault.name,
        "kind": fault.kind.value,
        "at": f"{fault.at_s:.10g}s",
        "targets": list(fault.targets.names),
    }
    if fault.lasts_s:
        entry["lasts"] = f"{fault.lasts_s:g}s"
    if fault.peers is not None:
        entry["peers"] = list(fault.peers.names)
    return {**entry, **fault.kind.spec.example}
