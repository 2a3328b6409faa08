"""The part of an experiment that an edit addresses, by which a redirected fault is judged.

A fault that follows a VM to its new host also affects the other VMs there. Their outages are
weaknesses that the datacenter has without the edit too, and they can hide the outage in question.
"""

from __future__ import annotations

from dataclasses import replace

from cluster.tools.chaos.file import Loaded
from cluster.tools.remedies.spreading import breaks
from cluster.tools.remedies.weaknesses import asked_by, decisive_vms, failed_accounts
from fusion.chaos.experiment.evidence import Evidence, Judgement, Run
from fusion.chaos.experiment.spec import Experiment
from fusion.settings.services import ServiceGroup, ServiceSpec, format_group, in_order
from fusion.spec import Datacenter


class AddressedNeeds:
    """The needs of services, and the ``vms``, whose outages have failed an experiment."""

    def __init__(self, evidence: Evidence, datacenter: Datacenter) -> None:
        failed = failed_accounts(evidence)
        self._findings = [finding for finding, _ in failed]
        self._missed = {phase.need for _, account in failed for phase in account.phases}
        self._datacenter = datacenter
        self.vms = decisive_vms(evidence, datacenter)

    def narrow_experiment(self, edited: Loaded, experiment: Experiment) -> Loaded:
        """Return ``experiment`` with only the failed conditions, and only these needs."""
        failed = [finding.of for finding in self._findings]
        experiment = replace(
            experiment,
            hypotheses=tuple(each for each in experiment.hypotheses if each in failed),
            expectations=tuple(each for each in experiment.expectations if each in failed),
            aborts=(),
        )
        services: dict[str, ServiceSpec] = {}
        for service in in_order(edited.datacenter.services):
            needs = [
                need
                for need in service.needs
                if need.service in services or self._is_addressed(need)
            ]
            if needs:
                services[service.name] = replace(service, needs=tuple(needs), wants=())
        datacenter = replace(edited.datacenter, services=tuple(services.values()))
        return replace(edited, experiment=experiment, datacenter=datacenter)

    def fails_only_for_others(self, evidence: Evidence, datacenter: Datacenter) -> bool:
        """Return whether only other VMs break the conditions, as in a limit on all VMs."""
        unmet = [it for it in evidence.verdict.findings if it.judgement is not Judgement.PASS]
        is_explained = len(failed_accounts(evidence)) == len(unmet)
        culprits = decisive_vms(evidence, datacenter)
        return is_explained and bool(culprits) and culprits.isdisjoint(self.vms)

    def others_affected(self, run: Run) -> list[str]:
        """Return the other needs of the same services that the faults of ``run`` have broken."""
        groups, _ = asked_by(self._findings, self._datacenter)
        affected = {vm for fault in run.faults for vm in fault.vms}
        others = (group for group in groups if not self._is_addressed(group))
        return [format_group(str(group)) for group in others if breaks(affected, group)]

    def _is_addressed(self, need: ServiceGroup) -> bool:
        return str(need) in self._missed or not self.vms.isdisjoint(need.vms)
