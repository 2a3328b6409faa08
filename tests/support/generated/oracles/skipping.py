"""A run that skips quiet time against the exact run."""

from __future__ import annotations

from contextlib import closing

from tests.support.generated.library_run import LibraryRun

#: The manual promises this for each instant.
_ERROR_S = 0.01


def check_exact_run(run: LibraryRun) -> None:
    if "skip" not in run.findings.reached:
        run.findings.refused["skip.exact"] = "no time was skipped"
        return
    with closing(LibraryRun(run.plan, run.findings, run.truths, run.folder)) as exact:
        exact.play(skipping=False)
        lost = run.reading().lost_at(run.dc.now)
        for name, exact_s in exact.reading().lost_at(run.dc.now).items():
            lost_s = lost[name]
            holds = abs(lost_s - exact_s) <= 2 * _ERROR_S * len(run.plan.script)
            run.findings.expect("skip.exact", holds, f"{name}: {lost_s} s, exactly {exact_s} s")
