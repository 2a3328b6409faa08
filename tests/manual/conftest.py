"""The command line, and one index of the search for all tests."""

import pytest

from cluster.cli.manual.search import Index
from tests.cluster.conftest import fusion

__all__ = ["fusion"]


@pytest.fixture(scope="session")
def index() -> Index:
    return Index()
