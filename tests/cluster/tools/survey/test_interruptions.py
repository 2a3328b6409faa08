"""Ctrl-C and the end of the time give the results so far, whatever the survey does just then."""

from __future__ import annotations

import json
import os
import re
import signal
from pathlib import Path
from typing import Any

import pytest

from cluster.cli.chaos import survey_runs
from cluster.cli.terminal.interrupts import first_interrupt
from cluster.cli.terminal.time_limit import TimeLimit, enforced, without_interrupts
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from tests.support.commands.cli_output import Fusion

FILE = """
datacenter: shop
hosts: [{name: "a{}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms: [{name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s}]
services: [{name: web, needs: [{any: "web-*"}]}]
"""


@pytest.fixture
def file(tmp_path: Path) -> str:
    path = tmp_path / "shop.yaml"
    path.write_text(FILE, encoding="utf-8")
    return str(path)


def press_and_go_on(times: int) -> None:
    """Press Ctrl-C, and go on working without a look at it."""
    for _ in range(times):
        os.kill(os.getpid(), signal.SIGINT)
    while True:
        pass


def test_work_that_does_not_ask_for_the_time_is_interrupted() -> None:
    before = signal.getsignal(signal.SIGVTALRM)
    with pytest.raises(KeyboardInterrupt), enforced(TimeLimit(lambda: False, ends_s=0.0)):
        while True:
            pass
    assert signal.getsignal(signal.SIGVTALRM) is before
    assert signal.getitimer(signal.ITIMER_VIRTUAL) == (0.0, 0.0)


def test_parts_of_a_limit_leave_time_for_the_rest() -> None:
    endless = TimeLimit(lambda: False, float("inf"))
    assert endless.part(0.5) == endless
    limit = TimeLimit(lambda: False, endless.ends_s).part(0.1)
    assert not limit.ended()
    pressed = TimeLimit(lambda: True, float("inf"))
    assert pressed.part(0.5).ended()


def test_ctrl_c_while_a_result_is_completed_counts_afterwards() -> None:
    with first_interrupt() as interrupted:
        limit = TimeLimit(interrupted, float("inf"))
        for _ in range(2):  # the second one changes nothing
            with without_interrupts(limit):
                os.kill(os.getpid(), signal.SIGINT)
                os.kill(os.getpid(), signal.SIGINT)
            assert limit.ended()


def test_ctrl_c_during_the_launch(
    fusion: Fusion, file: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def pressed(*args: Any, **options: Any) -> Any:
        os.kill(os.getpid(), signal.SIGINT)
        return trials(*args, **options)

    monkeypatch.setattr(survey_runs, "trials", pressed)
    done = fusion("chaos", "survey", file, "--report", str(tmp_path / "out"), "--jobs", "1")
    assert done.code == 130, done.err
    assert re.search("None of \\d+ failures was tested", done.out)
    written = json.loads((tmp_path / "out" / "survey.json").read_text(encoding="utf-8"))
    assert [service["verdict"] for service in written["services"]] == ["unknown"]
    assert (tmp_path / "out" / "survey.html").is_file()


def test_a_second_ctrl_c_keeps_what_was_found(
    fusion: Fusion, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    try_singles = Survey.try_singles

    def pressed(self: Survey, _: object) -> None:
        try_singles(self, lambda: len(self.run.known) > 0)
        press_and_go_on(times=2)

    monkeypatch.setattr(Survey, "try_singles", pressed)
    done = fusion("chaos", "survey", file, "--json", "--jobs", "1")
    assert done.code == 130, done.err
    assert len(done.document["singles"]) == 1
