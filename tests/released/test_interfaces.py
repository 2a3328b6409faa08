"""Whatever the manual of a released version showed is still there: interfaces only grow."""

from __future__ import annotations

import re

import pytest

from cluster.roles.vrm.request_log.methods import CHANGES, QUESTIONS
from tests.released.interfaces import DATA, INTERFACES, PROMISED_SERVICES
from tests.released.manual import ROOT, is_promised


def test_the_documentation_promises_what_is_checked() -> None:
    page = (ROOT / "docs" / "reference/commands.md").read_text(encoding="utf-8")
    section = page.partition("## gRPC clients")[2].partition("All other services")[0]
    services = " ".join(re.findall(r"^\| (`.+?) \|", section, re.MULTILINE))
    named = set(re.findall(r"`(\w+)`", services))
    assert named == set(PROMISED_SERVICES)


def test_each_service_of_the_vrm_for_operators_is_promised() -> None:
    services = {method.split("/")[1].removeprefix("fusion.v1.") for method in CHANGES | QUESTIONS}
    of_rest_interface = {"Accounts", "Annotations"}
    assert services - set(PROMISED_SERVICES) == of_rest_interface


def test_all_definitions_are_one_package_of_go() -> None:
    for file in (ROOT / "protos").rglob("*.proto"):
        assert 'option go_package = "fusion/v1;fusionv1";' in file.read_text("utf-8"), file


@pytest.mark.parametrize(
    ("interface", "line", "is_pinned"),
    [
        ("outputs", "chaos run x: run.shortages[].unmet_total", True),
        ("outputs", "chaos run x: run.faults[].spared_links", False),
        ("outputs", "vm lst: exit code 2", True),
        ("outputs", "observe: FusionVrmDown", True),
        ("outputs", "observe: fusion_alarm_held:timestamp", False),
        ("kinds", "vm.failover.gave-up", True),
        ("kinds", "vm.plan-migration", False),
        ("commands", "vm migrate --dry-run", True),
    ],
)
def test_only_what_the_manual_shows_is_pinned(interface: str, line: str, is_pinned: bool) -> None:
    assert is_promised(interface, line) == is_pinned


@pytest.mark.parametrize("interface", INTERFACES)
def test_nothing_released_is_missing(interface: str) -> None:
    released = (DATA / f"{interface}.txt").read_text(encoding="utf-8").splitlines()
    present = set(INTERFACES[interface]())
    assert released
    assert [line for line in released if line not in present] == []
