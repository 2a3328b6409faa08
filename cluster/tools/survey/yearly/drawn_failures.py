"""Failures of a simulated year: all that the forecast counts, at its rates and repair times."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.runs.changes import AddedFault, RunChange, SentRequest, in_order
from cluster.tools.survey.analysis.failures import Failure, failures_of
from cluster.tools.survey.analysis.harm import OPERATOR_S
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.costs.rates import YEAR_S, Rate, rates_of
from cluster.tools.survey.yearly.causes import mean_repair_s
from fusion.base.seeds import generator
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.faults.kinds import ENDS, FaultKind
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.policy.availability.restart_plan import vms_with_ha
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.services import vms_of
from fusion.spec import Datacenter

#: Orders that make a guest work again which its host does not restart.
_HELP = {GuestFaultResponse.LEAVE: "RebootVm", GuestFaultResponse.STOP: "StartVm"}

_KINDS = {kind.value: kind for kind in FaultKind}


@dataclass(frozen=True, slots=True)
class DrawnFailure:
    """A failure at one of its rates, ``at_s`` after the beginning of a year."""

    failure: Failure
    rate: Rate
    at_s: float
    repair_s: float

    @property
    def kind(self) -> FaultKind:
        """Kind of its fault. Some rates are those of another kind with about the same effect."""
        return _KINDS.get(self.rate.kind, self.failure.kind)


def failures_a_year(datacenter: Datacenter) -> float:
    """Return the mean number of failures in a year."""
    failures = failures_of(datacenter, datacenter.services)
    return sum(rate.a_year for each in failures for rate in rates_of(datacenter, each))


def draw_failures(datacenter: Datacenter, year: int, lasts_s: float) -> list[DrawnFailure]:
    """Return the failures of the first ``lasts_s`` of a year; all are repaired at its end."""
    failures = list(failures_of(datacenter, datacenter.services))
    usable = ImpactModel(datacenter).usable_hosts
    deaths = [each for each in failures if each.deadly and each.part.role == "host"]
    deaths = [each for each in deaths if each.part.name in usable]
    rng, found = generator(datacenter.seed, "survey", "year", str(year)), list[DrawnFailure]()
    for failure in failures:
        for rate in rates_of(datacenter, failure):
            for at_s, repair_s in _times(rate, lasts_s, rng):
                found.append(DrawnFailure(failure, rate, at_s, repair_s))
                if rng.random() < rate.together and failure in deaths and len(deaths) > 1:
                    others = [each for each in deaths if each != failure]
                    other = others[rng.integers(len(others))]
                    found.append(DrawnFailure(other, rate, at_s, rate.repair.draw(rng)))
    ended = (replace(each, repair_s=min(each.repair_s, lasts_s - each.at_s)) for each in found)
    return sorted(ended, key=lambda each: each.at_s)


def _times(rate: Rate, lasts_s: float, rng: np.random.Generator) -> Iterator[tuple[float, float]]:
    """Yield beginnings and durations. A part does not fail again before its repair."""
    sound_s = max(YEAR_S / rate.a_year - mean_repair_s(rate), 1.0)
    at_s = 0.0
    while (at_s := at_s + rng.exponential(sound_s)) < lasts_s:
        repair_s = rate.repair.draw(rng)
        yield at_s, repair_s
        at_s += repair_s


def changes_of(
    datacenter: Datacenter, drawn: Sequence[DrawnFailure], from_s: float, restart_s: float
) -> tuple[RunChange, ...]:
    """Return the faults of a year that begins at ``from_s``, and the orders of its operator.

    As the forecast assumes, an operator helps VMs that nothing else would start: a faulty guest at
    its repair, and those without high availability ``OPERATOR_S`` after all others have restarted.
    """
    parties, specs = Parties.of(datacenter), {vm.spec.name: vm.spec for vm in datacenter.vms}
    with_ha = vms_with_ha(datacenter)
    unprotected = [vm for vm in vms_of(datacenter.services) if vm not in with_ha]
    changes: list[RunChange] = []

    def order(at_s: float, method: str, vm: str) -> None:
        message = vrm_pb2.VmOrder(request_id=f"repair-{len(changes)}", vm=vm)
        changes.append(SentRequest(at_s, f"/fusion.v1.Vrm/{method}", message))

    for each in drawn:
        fault = _fault(each, parties, from_s)
        changes.append(AddedFault(fault))
        if each.kind.spec.breaks_guest:
            [vm] = fault.targets
            if method := _HELP.get(specs[vm].on_guest_fault):
                order(fault.at_s + max(each.repair_s, restart_s), method, vm)
        else:
            for vm in unprotected:
                order(fault.ends_s + restart_s + OPERATOR_S, "StartVm", vm)
    return in_order(changes)


def _fault(drawn: DrawnFailure, parties: Parties, from_s: float) -> Fault:
    failure, kind = drawn.failure, drawn.kind
    targets = tuple(candidates(failure.targets, kind.spec.targets, parties, {}))
    parameters = failure.parameters
    if isinstance(parameters, LinkFault):
        peers = parties.all_others(targets)
        if failure.peers is not None:
            peers = candidates(failure.peers, ENDS, parties)
        parameters = replace(parameters, peers=peers)
    lasts_s = round(drawn.repair_s, 3) if kind.spec.has_duration else 0.0
    return Fault(kind, round(from_s + drawn.at_s, 3), lasts_s, targets, parameters)
