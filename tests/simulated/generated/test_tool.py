"""Plans, their shrinking, and the counts of what runs have reached."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.generated.__main__ import main
from tests.support.generated.bugs import launch_does_not_wait
from tests.support.generated.findings import Findings
from tests.support.generated.generator import generate
from tests.support.generated.plans import Check, Plan, Step
from tests.support.generated.reach import ENOUGH_RUNS, SUBJECTS, Reach
from tests.support.generated.shrinking import shrink


def test_a_printed_plan_is_read_back(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["7", "--show"]) == 0
    (file := tmp_path / "plan.yaml").write_text(capsys.readouterr().out)
    assert Plan.read(file) == generate(7)


def test_shrinking_keeps_only_what_the_failure_needs() -> None:
    vms = [{"name": "a", "boot": 2}, {"name": "b", "boot": 5, "ha": False}]
    stop = Step(3, order="vm stop b")
    plan = Plan({"vms": vms, "networks": {}}, (Step(1, "vrm_crash"), stop), Check.EXPORT)

    def fails(it: Plan) -> bool:
        return stop in it.script and any("ha" in vm for vm in it.file.get("vms", ()))

    assert shrink(plan, fails) == Plan({"vms": [{"name": "b", "ha": False}]}, (stop,))


def test_a_failure_prints_a_plan_that_repeats_it(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    printed = tmp_path / "plan.yaml"
    with launch_does_not_wait():
        assert main([str(Path(__file__).parent / "planted/launch_does_not_wait.yaml")]) == 1
        printed.write_text(capsys.readouterr().out.partition("\n\n")[2])
        assert main([str(printed), "--no-shrink"]) == 1


def test_a_search_fails_if_it_seldom_reaches_a_subject_or_is_often_refused() -> None:
    reach, everything = Reach(), {name for names in SUBJECTS.values() for name in names}
    reach.add(Findings(reached=everything))
    for _ in range(ENOUGH_RUNS - 1):
        reach.add(Findings(reached=everything - {"report.rto"}, refused={"file": "a mistake"}))
    assert reach.shortfalls() == [
        "report.rto was reached in only 1 of 500 runs",
        "499 of 500 files and experiments were refused",
    ]


@pytest.mark.parametrize("word", ["5..1", "none.yaml"])
def test_a_search_without_plans_is_refused(word: str) -> None:
    with pytest.raises(SystemExit, match="2"):
        main([word])
