"""The commands of the README give the results that it shows."""

import re
import shlex
import sys
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import pytest

from tests.support.manual.page_steps import Command, Edit, Program, steps_of

pytestmark = [pytest.mark.live, pytest.mark.sample]

README = (Path(__file__).parents[2] / "README.md").read_text(encoding="utf-8")


def follow(laptop, title):
    """Take the steps of a section, and return what each has printed on both outputs."""
    section = README.partition(f"\n## {title}")[2].partition("\n## ")[0]
    printed = []
    for step in steps_of(section):
        match step:
            case Edit():
                laptop.write(step.file, step.added)
            case Program():
                printed.append(laptop.python(step.source))
            case Command() if step.words.startswith("curl "):
                # Another datacenter on this machine may have the README's port.
                address = re.search(r"metrics +(http\S+)", printed[0])[1]
                with build_opener(ProxyHandler({})).open(address, timeout=30) as answer:
                    printed.append(answer.read().decode())
            case Command():
                command = laptop.start(*shlex.split(step.words))
                result = command.end(step.exit_code)
                assert step.not_in(result.replace("<=", "≤")) == [], result
                printed.append(command.err + result)
    laptop.wait_until_nothing_runs()
    return printed


def test_a_datacenter_is_launched(laptop):
    if sys.platform == "linux":
        laptop.remove_ray()  # other tests launch it on Ray, which takes ten times as long
    section = follow(laptop, "Launch a datacenter")
    launch, host, trace, migration, drs, pairs, metrics, crash, _ = section
    if sys.platform == "linux":
        assert re.fullmatch("Ray is not installed.* will be simulated", launch.splitlines()[0])
    assert "gRPC at 127.0.0.1:" in host
    assert re.search(r"^db +VM +20 .* delivered$", trace, re.MULTILINE)
    assert "web-03: moved from" in migration
    assert "REASON" in drs or "DRS hasn't run yet" in drs
    assert re.search("pay .* protected", pairs)
    assert "# TYPE fusion_vrm_" in metrics
    assert "cna-04: power cut" in crash


def test_an_experiment_finds_its_remedy(laptop):
    _, verdict = follow(laptop, "Find out what a failure costs")
    assert "(expected <= 10s)" in verdict
    assert "≤ 10s" in (laptop.folder / "report" / "report.html").read_text(encoding="utf-8")


def test_an_export_is_imported_and_surveyed(laptop):
    _, imported, _ = follow(laptop, "Import your own datacenter")
    assert "next: fusion chaos survey estate.yaml --quick" in imported


def test_the_library_simulates_a_failover(laptop):
    (printed,) = follow(laptop, "Python and pytest")
    assert printed.startswith("web-01 was running again after")
