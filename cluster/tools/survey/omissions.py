"""Downtime that the forecast of a service leaves out, so that it is only a lower bound."""

from __future__ import annotations

from cluster.tools.survey.causes import causes_of
from cluster.tools.survey.failures import Failure
from cluster.tools.survey.harm import Harm
from cluster.tools.survey.rates import Rate, rates_of
from cluster.tools.survey.survey import Measured, Survey
from fusion.availability.services.spec import vms_of, with_needed
from fusion.base.names import format_names

#: Number of VMs that a sentence names.
_NAMED = 3


def staying_down(survey: Survey) -> dict[str, str]:
    """Return the services that can stay down after all repairs, each with the reason.

    VMs without high availability stay off, so their failures add up without ever meeting. No run
    shows that for three of them.
    """
    found: dict[str, str] = {}
    for measured in survey.measured:
        # A guest has no repair: its rate has the time until an operator comes.
        if all(failure.kind.spec.has_duration for failure in measured.failures):
            text = ", then ".join(map(str, measured.failures))
            for name in (name for name, harm in measured.harms.items() if harm.stay_down):
                found.setdefault(name, f"after '{text}' it stays down until an operator intervenes")
    with_ha = {cluster.name for cluster in survey.run.datacenter.clusters if cluster.ha}
    specs = survey.outlook.specs
    unprotected = {vm for vm, spec in specs.items() if not (spec.ha and spec.cluster in with_ha)}
    unprotected -= {vm for vm, spec in specs.items() if spec.autostart}
    for name in survey.outlook.broken(unprotected):
        vms = [vm for vm in vms_of(with_needed(name, survey.run.services)) if vm in unprotected]
        found[name] = (
            f"nothing restarts {format_names(vms, _NAMED)} after a host failure, since high "
            "availability is off"
        )
    return found


def untried_pairs_s(survey: Survey) -> dict[str, float]:
    """Return the most that pairs can cost each service in a year, unless all were measured: as if
    it were down whenever a part that it stands on and any other one are.
    """
    if survey.pairs_measured:
        return {}
    datacenter, outlook, services = survey.run.datacenter, survey.outlook, survey.run.services
    kinds: dict[tuple[Rate, ...], list[Failure]] = {}
    for failure in (each for each in survey.failures if each.deadly):
        kinds.setdefault(tuple(rates_of(datacenter, failure)), []).append(failure)
    # Each kind of death takes the place of a service that waits for the first repair.
    pairs = [
        Measured(order, len(theirs), {str(ours[0]): Harm(0.0, stuck=1.0)})
        for ours in kinds.values()
        for theirs in kinds.values()
        for order in ((ours[0], theirs[-1]), (theirs[-1], ours[0]))
    ]
    with_any_s = {str(ours[0]): 0.0 for ours in kinds.values()}
    for cause in causes_of(datacenter, pairs):
        with_any_s[cause.service] += cause.seconds

    # Any two hosts may take the quorum with them.
    depends_on_all = any(cluster.quorum for cluster in datacenter.clusters)

    def stands_on(failure: Failure, vms: tuple[str, ...]) -> bool:
        carried = (outlook.carries(failure, vm, survey.run.placement) for vm in vms)
        return depends_on_all or not outlook.hosts_of(failure) or any(carried)

    found = {}
    for service in services:
        vms = vms_of(with_needed(service.name, services))
        found[service.name] = sum(
            with_any_s[str(ours[0])] * sum(stands_on(each, vms) for each in ours)
            for ours in kinds.values()
        )
    return found
