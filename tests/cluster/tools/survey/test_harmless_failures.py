"""Only a plain failover is harmless."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import Case, Harm, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.findings.harmless_failures import is_harmless
from cluster.tools.survey.findings.reasons import Reasons
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.health.vm_fates.fates import FateKind, VmFate


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"fates": (VmFate("web", FateKind.RESTARTED, 40.0, 40.0),)}, True),
        ({"fates": (VmFate("web", FateKind.STILL_DOWN, 40.0, 40.0),)}, False),
        ({"harms": {"web": Harm(40.0)}}, True),
        ({"harms": {"web": Harm(40.0, stuck=0.5)}}, False),
        ({"quorum": QuorumLosses(reset=frozenset({"cna-01"}))}, True),  # the failed host
        ({"quorum": QuorumLosses(reset=frozenset({"cna-02"}))}, False),
        ({"lost_entries": 1.0}, False),
        ({"from_copies": frozenset({"web"})}, False),
        ({"problem": "its process failed"}, False),
        ({"unfinished": "a VM was booting"}, False),
    ],
)
def test_anything_beyond_a_failover_is_harmful(changes: dict[str, Any], expected: bool) -> None:
    datacenter = datacenter_file.load("demo")
    result = TrialResult(Case.of(next(failures_of(datacenter, ())), 40.0))
    reasons = Reasons(datacenter, ImpactModel(datacenter), {})
    assert is_harmless(replace(result, **changes), reasons) == expected
