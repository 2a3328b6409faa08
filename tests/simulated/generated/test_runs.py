"""Generated datacenters satisfy all oracles, and the oracles find planted bugs."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import pytest

from tests.support.generated.__main__ import main
from tests.support.generated.bugs import BUGS
from tests.support.generated.checking import check
from tests.support.generated.generator import generate
from tests.support.generated.plans import Plan
from tests.support.generated.reach import ENOUGH_RUNS
from tests.support.generated.shrinking import explain
from tests.support.trial import trials

HERE = Path(__file__).parent
#: With fewer, chance alone would sometimes leave a rare order unreached.
NIGHTLY_RUNS = trials(2 * ENOUGH_RUNS)
#: Part of the error of each planted bug that ends its run.
ERRORS = {
    "moved_sender_ends_outage": "11 (services)",
    "unmeasured_time_is_uptime": "11 (services)",
    "metrics_keep_removed_hosts": "zip()",
}


# Seeds that follow each other would wait for the night.
@pytest.mark.parametrize("seed", range(2, 22, 2))
def test_a_generated_datacenter_satisfies_all_oracles(seed: int) -> None:
    plan = generate(seed)
    findings = check(plan)
    assert not findings.failures, explain(plan, findings, tries=20)
    assert findings.reached & {"file", "experiment"}, findings.refused


@pytest.mark.nightly
@pytest.mark.timeout(30 * NIGHTLY_RUNS)
def test_the_seeds_of_today_satisfy_and_reach_all_oracles() -> None:
    first = int(datetime.now(UTC).strftime("%Y%m%d0000"))
    assert main([f"{first}..{first + NIGHTLY_RUNS - 1}"]) == 0


@pytest.mark.parametrize("name", sorted(it.stem for it in HERE.glob("plans/*.yaml")))
def test_a_plan_that_found_a_defect_satisfies_all_oracles(name: str) -> None:
    findings = check(Plan.read(HERE / "plans" / f"{name}.yaml"))
    assert not findings.failures
    assert findings.reached & {"file", "experiment"}, findings.refused


@pytest.mark.planted
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug: str) -> None:
    file = HERE / "planted" / f"{bug}.yaml"
    oracle = file.read_text("utf-8").removeprefix("# Oracle ").partition(":")[0]
    with BUGS[bug]():
        failures = check(Plan.read(file)).failures
    assert oracle in failures
    # A planted bug that no longer fits the product would also raise an exception.
    assert oracle != "run" or ERRORS[bug] in failures[oracle]


@pytest.mark.parametrize("bug", BUGS)
def test_the_plan_of_a_planted_bug_passes_without_it(bug: str) -> None:
    assert not check(Plan.read(HERE / "planted" / f"{bug}.yaml")).failures
