"""The rules of all protocols hold within small bounds, and each of them is needed and kept.

Whole searches take minutes, and are for the command line: ``python -m tests.protocol_models``.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import ClassVar

import pytest

from tests.protocol_models.engine import STUCK, Model, Step, search
from tests.protocol_models.protocols import PROTOCOLS

ROOT = Path(__file__).parents[2]

#: Most states of a search without a rule; all counterexamples come earlier.
LIMIT = 60_000

#: Configurations that take less than a second of processor time, and some that take a few.
SHORT = {
    "fault-tolerance": ("one-append", "lost-answers", "primary-cut", "primary-cut-home"),
    "hibernation": ("ram", "ram-twice", "disk", "wakes"),
    "snapshots": ("small", "verdict"),
    "layers": ("tree",),
    "clones": ("clone",),
    "volumes": ("move", "hibernate", "delete"),
    "moves": ("move",),
    "shared-volumes": ("late-messages", "planned-switch", "migration", "detached", "evicted"),
    "vrm-pair": ("small", "link-cut", "witness-away"),
    "sites": ("planned", "there-and-back", "doubts", "forced", "forced-copies"),
}
LONG = {
    "fault-tolerance": ("durable-two-arrays", "reprotect", "reprotect-two-arrays"),
    "hibernation": ("stop", "delete", "migrate", "elsewhere", "overlap"),
    "snapshots": ("basic", "delete", "all"),
    "moves": ("twice",),
    "shared-volumes": ("array-restarts", "guest-boots", "evicted-migration"),
    "vrm-pair": ("launch", "crashes", "doubts", "commands", "machine", "planned", "reboots"),
    "sites": ("both-forced", "restarts"),
}

#: Rules whose absence takes more than a moment to find.
HARD = {
    "fault-tolerance": ("replay-all", "ha-lease", "repeat-grant", "own-change"),
    "hibernation": ("epochs-first", "command-epoch", "wake-by-array", "open-all"),
    "shared-volumes": ("lease", "vm-keys", "durable", "evict", "look"),
    "vrm-pair": (
        "read-first",
        "repeat-grant",
        "note-request",
        "intent-first",
        "hold-while-arming",
        "arm-complete",
        "snapshot",
        "asked-snapshot",
    ),
}


def cases(short: Mapping[str, Iterable[str]], long: Mapping[str, Iterable[str]]) -> list[object]:
    """Return a case for each item of each model; ``make test`` leaves out those in ``long``."""
    return [
        pytest.param(name, item, id=f"{name}-{item}", marks=marks)
        for items, marks in ((short, ()), (long, pytest.mark.long))
        for name in items
        for item in items[name]
    ]


EASY = {
    name: [rule for rule in model.RULES if rule not in HARD.get(name, ())]
    for name, model in PROTOCOLS.items()
}


@pytest.mark.parametrize(("name", "config"), cases(SHORT, LONG))
def test_nothing_is_violated_with_all_rules(name: str, config: str) -> None:
    result = search(PROTOCOLS[name](config))
    assert result.complete
    assert not result.violation, result


@pytest.mark.parametrize(("name", "rule"), cases(EASY, HARD))
def test_a_missing_rule_is_found(name: str, rule: str) -> None:
    model = PROTOCOLS[name]
    result = search(model(model.RULES[rule].shown_by, {rule}), LIMIT)
    assert result.violation, f"nothing shows what {rule} is for"


@pytest.mark.parametrize("name", PROTOCOLS)
def test_the_code_that_keeps_each_rule_exists(name: str) -> None:
    for rule, kept in PROTOCOLS[name].RULES.items():
        path, _, symbol = kept.code.partition(":")
        assert (ROOT / path).is_file(), f"{rule}: there is no {path}"
        assert symbol in symbols(path), f"{rule}: {path} has no {symbol}; what keeps it now?"


@cache
def symbols(path: str) -> set[str]:
    """Return the functions and classes of a module, and their methods as ``Class.method``."""
    found = set()
    tree = ast.parse((ROOT / path).read_text(encoding="utf-8"))
    definitions = ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef
    for node in tree.body:
        if isinstance(node, definitions):
            found.add(node.name)
            members = node.body if isinstance(node, ast.ClassDef) else []
            found |= {
                f"{node.name}.{each.name}" for each in members if isinstance(each, definitions)
            }
    return found


class Counter(Model):
    """Number that rises by 1 or 2, and may be caught at ``trap``, in a loop or alone."""

    RULES: ClassVar = {}
    CONFIGS: ClassVar = {"free": (0, 0), "alone": (4, 4), "loop": (4, 5)}

    def first(self) -> int:
        return 1

    def steps(self, s: int) -> Iterator[Step]:
        if s in self.config:
            yield Step("turn", sum(self.config) - s, True)
            return
        yield Step("one", s + 1, True)
        yield Step("two", s + 2 if s < 7 else "TOO HIGH", False)

    def rests(self, s: int) -> bool:
        return s == 3


def test_a_counterexample_has_the_fewest_steps() -> None:
    result = search(Counter("free"))
    assert (result.violation, result.schedule) == ("TOO HIGH", ("two", "two", "two", "two"))


@pytest.mark.parametrize("trap", ["alone", "loop"])
def test_states_that_never_come_to_rest_are_found(trap: str) -> None:
    model = Counter(trap)
    model.steps = lambda s: (step for step in Counter.steps(model, s) if s < 6)  # type: ignore[method-assign]
    result = search(model)
    assert (result.violation, len(result.schedule)) == (STUCK, 2)


def test_a_search_ends_at_its_limit() -> None:
    assert not search(PROTOCOLS["clones"](), limit=100).complete
