"""Failed conditions that no outage explains, such as an order that cannot be carried out."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.chaos.experiment.deciding import deciding_finding
from fusion.chaos.experiment.evidence import Evidence, Finding, Judgement, Run
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class Shortfall:
    """A failed condition, with all that edits need to find its cause."""

    finding: Finding
    run: Run
    datacenter: Datacenter

    @property
    def fault_targets(self) -> frozenset[str]:
        """The targets of all faults."""
        return frozenset(target for fault in self.run.faults for target in fault.targets)


def failed_findings(evidence: Evidence) -> list[Finding]:
    """Return the findings that have failed; none if something else decided the verdict."""
    verdict = evidence.verdict
    if verdict.judgement is not Judgement.FAIL or deciding_finding(evidence) is None:
        return []
    return [each for each in verdict.findings if each.judgement is Judgement.FAIL]
