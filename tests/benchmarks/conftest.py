"""Benchmarks print figures; what the roles have to say would bury them."""

import logging

import pytest
import structlog

from tests.benchmarks.commands import Commands

#: Replaces the time limit of tests, since many benchmarks watch a datacenter for minutes.
TIMEOUT_S = 7200


def pytest_configure() -> None:
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR))


def pytest_itemcollected(item: pytest.Item) -> None:
    item.add_marker(pytest.mark.timeout(TIMEOUT_S))


@pytest.fixture(scope="session")
def commands(tmp_path_factory):
    return Commands(tmp_path_factory.mktemp("commands"))
