"""The run of a plan with all its oracles."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.simulated.world.world import SimulatedWorld
from fusion.errors import InvalidInput
from tests.support.generated.experiment_run import loaded_experiment, run_experiment
from tests.support.generated.findings import Findings
from tests.support.generated.library_run import LibraryRun
from tests.support.generated.oracles.accounts import checking_accounts
from tests.support.generated.oracles.exports import check_export
from tests.support.generated.oracles.forecasts import check_forecast
from tests.support.generated.oracles.lengthening import check_longer_run
from tests.support.generated.oracles.records import check_record
from tests.support.generated.oracles.skipping import check_exact_run
from tests.support.generated.oracles.splits import check_splits, recording_writes
from tests.support.generated.oracles.tools import check_shortcuts, check_tools
from tests.support.generated.oracles.watchers import check_watchers
from tests.support.generated.plans import Check, Plan
from tests.support.generated.truth import Truth, recording
from tests.support.worlds.quiet_audit import auditing

_AFTER_THE_RUN = {
    Check.NONE: lambda run: None,
    Check.FORECAST: check_forecast,
    Check.EXPORT: check_export,
    Check.RECORD: check_record,
    Check.EXACT_RUN: check_exact_run,
}


def check(plan: Plan) -> Findings:
    with auditing() as audit, recording() as truths, recording_writes() as writes:
        findings = _run(plan, truths)
    for truth in truths.values():
        check_splits(findings, truth, writes)
    if audit.promises:
        findings.expect("skip.audit", not audit.broken, "; ".join(audit.broken))
    return findings


def _run(plan: Plan, truths: dict[SimulatedWorld, Truth]) -> Findings:
    findings = Findings()
    with (
        TemporaryDirectory() as folder,
        findings.expecting_no_error("run"),
        checking_accounts(findings),
    ):
        if plan.check is Check.EXPERIMENT:
            run_experiment(plan, findings, truths, Path(folder))
            return findings
        if plan.check is Check.SHORTCUTS:
            if loaded := loaded_experiment(plan, findings, Path(folder)):
                check_shortcuts(loaded, findings)
            return findings
        if plan.check is Check.TOOLS:
            check_tools(plan, findings, Path(folder))
            return findings
        if plan.check is Check.WATCHERS:
            check_watchers(plan, findings, Path(folder))
            return findings
        if plan.check is Check.LONGER_RUN:
            check_longer_run(plan, findings, Path(folder))
            return findings
        try:
            run = LibraryRun(plan, findings, truths, Path(folder))
        except InvalidInput as refusal:
            findings.refused["file"] = str(refusal)
            return findings
        with closing(run):
            findings.reached.add("file")
            run.play()
            _AFTER_THE_RUN[plan.check](run)
    return findings
