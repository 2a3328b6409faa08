"""The VRM and the gateway decide by the rules that the model of two sites checks.

Each test replaces one rule, and fails if the behaviour stays as it is.
"""

from __future__ import annotations

import pytest

from fusion.policy import sites as rules
from tests.support.paired_sites import SHOP, paired_sites


@pytest.mark.parametrize("stops", [True, False])
def test_an_overtaken_site_stops_its_vms_by_the_rule(
    monkeypatch: pytest.MonkeyPatch, stops: bool
) -> None:
    with paired_sites(checked=False) as (paris, lyon):
        if not stops:
            monkeypatch.setattr(rules, "must_stop", lambda seat: False)
        with paris.world.site_line.cut():
            lyon.end(lyon.fail_over(force=True))
        paris.until(lambda: paris.role == "overtaken", "paris to find out")
        paris.wait(10.0)
        assert paris.running() == (set() if stops else SHOP)


@pytest.mark.parametrize("accepts", [True, False])
def test_clients_follow_a_group_by_the_rule(monkeypatch: pytest.MonkeyPatch, accepts: bool) -> None:
    with paired_sites(checked=False) as (paris, lyon):
        paris.wait(5.0)  # the gateway accepts the first number of a group without the rule
        if not accepts:
            monkeypatch.setattr(rules, "accepts_answer", lambda followed, number: False)
        lyon.fail_over(force=True)
        lyon.until(lambda: "db" in lyon.running(), "the first VM to run in lyon")
        lyon.wait(10.0)
        answers = paris.world.gateway.facts.answered()
        assert any(elsewhere for *_, elsewhere in answers) == accepts
