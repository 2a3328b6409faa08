"""CPU time of the trials in a survey of an imported estate."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.analysis.harm import FIRST_S, Case
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from tests.benchmarks.places import ESTATES

LONG_CASES = (
    "host esx-01 dies",
    "host esx-11 dies",
    "rack R2 loses power",
    "host esx-02 is isolated",
    "VM web-01 hangs",
    "host esx-01 dies, and host esx-02 dies 64 s later",
)

#: The last twelve are a sample of the planned pairs.
CASES = (
    "host esx-01 dies",
    "host esx-11 dies",
    "rack R2 loses power",
    "array san-1 dies",
    "host esx-02 is isolated",
    "host esx-07 loses storage",
    "VM web-01 hangs",
    "host esx-01 dies, and host esx-02 dies 8 s later",
    "rack R1 loses power, and host esx-08 dies 25 s later",
    "VRM dies, and array san-1 dies 2 s later",
    "rack R1 loses power, and rack R3 loses power 24 s later",
    "host esx-01 dies, and host esx-03 dies 21 s later",
    "host esx-05 dies, and host esx-09 dies 21 s later",
    "host esx-09 dies, and host esx-06 dies 20 s later",
    "rack R1 loses power, and host esx-12 dies 31 s later",
    "host esx-01 dies, and host esx-09 dies 14 s later",
    "host esx-04 dies, and host esx-02 dies 3 s later",
    "host esx-06 dies, and host esx-07 dies 3 s later",
    "host esx-08 dies, and host esx-05 dies 3 s later",
    "host esx-09 dies, and rack R2 loses power 13 s later",
    "host esx-12 dies, and host esx-08 dies 3 s later",
)


def _case(text: str, survey: Survey) -> Case:
    failures = {str(each).replace(".example.org", ""): each for each in survey.failures}
    text = text.replace(".example.org", "")
    if pair := re.fullmatch(r"(.*), and (.*) (\d+) s later", text):
        both = (FIRST_S, failures[pair[1]]), (FIRST_S + int(pair[3]), failures[pair[2]])
        return Case(both, survey.run.lasts_s)
    return survey.alone(failures[text])


@pytest.mark.parametrize(
    ("estate", "cases"),
    [
        pytest.param("rv-long.yaml", LONG_CASES, id="long-timers"),
        pytest.param("rv.yaml", CASES, id="short-timers"),
        pytest.param("rv-long.yaml", (), id="all-single-failures"),
    ],
)
def test_trials(estate: str, cases: Sequence[str]) -> None:
    file = str(ESTATES / estate)
    with trials(services_of(datacenter_file.load(file)), file, 1) as run:
        survey = Survey(run)
        texts = cases or [str(group[0]) for group in survey.classes]
        before_s = sum(os.times()[:4])
        for text in texts:
            [result] = run.run([_case(text, survey)])
            assert not result.problem, result.problem
        print(f"\n{len(texts)} trials of {estate}: {sum(os.times()[:4]) - before_s:.1f} s")
