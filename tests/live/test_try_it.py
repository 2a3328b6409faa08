"""The section "Try it" of each page on a feature runs as written, and prints what it shows.

So do the common questions in the guide to experiments.
"""

import os
import re
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.cli.manual import markup, pages
from tests.support.manual.installed_wheel import ROOT
from tests.support.manual.page_reader import Reader
from tests.support.manual.page_steps import Command, steps_of

pytestmark = pytest.mark.real_defaults

PAGES = sorted({file.stem for file in (ROOT / "docs" / "features").glob("*.md")})

COMMON_QUESTIONS = pages.read("chaos#common-questions")
QUESTIONS = [each.anchor for each in markup.sections(COMMON_QUESTIONS) if each.level == 3]


def steps_to_try(page):
    return steps_of(pages.read(f"{page}#try-it"))


def in_one_process(step):
    if isinstance(step, Command):
        return replace(step, line=re.sub("^fusion up", "fusion up --world simulated", step.line))
    return step


def follow(steps, folder):
    variables = {
        **os.environ,
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "FUSION_HOME": str(folder / "home"),
    }
    Reader(folder, variables).follow(steps)


def cases():
    """Yield each page in one process, and as written if it launches a datacenter."""
    for page in PAGES:
        yield pytest.param(page, False, id=f"{page}-simulated")
        if "fusion up" in pages.read(f"{page}#try-it"):
            marks = pytest.mark.gate if page == "fault-tolerance" else pytest.mark.nightly
            yield pytest.param(page, True, id=f"{page}-live", marks=marks)


@pytest.mark.live
@pytest.mark.parametrize(("page", "is_live"), list(cases()))
def test_a_reader_sees_the_output_that_the_page_shows(page, is_live, tmp_path):
    steps = steps_to_try(page)
    if not is_live:
        steps = [in_one_process(step) for step in steps]
    follow(steps, tmp_path)


@pytest.mark.live
@pytest.mark.parametrize("question", QUESTIONS)
def test_a_common_question_has_the_answer_that_the_guide_shows(question, tmp_path):
    datacenter = steps_of(COMMON_QUESTIONS)[0]
    *files, command = steps_of(pages.read(f"chaos#{question}"))
    assert command.quoted
    follow([datacenter, *files, command], tmp_path)


def test_each_page_shows_some_output():
    def shows_output(page):
        return any(isinstance(step, Command) and step.quoted for step in steps_to_try(page))

    assert [page for page in PAGES if not shows_output(page)] == []
