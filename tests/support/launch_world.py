"""The option ``--launch-world simulated``, with which live tests launch one simulated process.

It selects the tests that are marked ``both_worlds``, but for those that are marked ``processes``.
"""

from __future__ import annotations

import pytest

_world = "live"


def world() -> str:
    """Return the world in which tests launch datacenters."""
    return _world


def is_simulated() -> bool:
    return _world == "simulated"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--launch-world",
        choices=("live", "simulated"),
        default="live",
        help="world of the datacenters that live tests launch",
    )


def pytest_configure(config: pytest.Config) -> None:
    global _world  # noqa: PLW0603 - fixtures of all modules read it
    _world = config.getoption("--launch-world")
    if is_simulated() and config.getoption("--record-times"):
        raise pytest.UsageError("the recorded times are those of the live world")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if is_simulated():
        config.hook.pytest_deselected(items=[item for item in items if not _fits(item)])
        items[:] = filter(_fits, items)


def _fits(item: pytest.Item) -> bool:
    return bool(item.get_closest_marker("both_worlds")) and not item.get_closest_marker("processes")
