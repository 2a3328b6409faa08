"""The laptop on which these tests run."""

import sys

import pytest

from tests.support.systems.laptop import PATIENCE_S, Laptop


@pytest.fixture
def laptop(tmp_path_factory, request):
    """Give this system; on Linux, the imitation of macOS, unless the parameter is ``linux``."""
    wants_linux = getattr(request, "param", "") == "linux"
    if wants_linux and sys.platform != "linux":
        pytest.skip("it needs Linux")
    imitates_macos = sys.platform == "linux" and not wants_linux
    made = Laptop(tmp_path_factory.mktemp("laptop"), imitates_macos=imitates_macos)
    yield made
    made.close()


def pytest_itemcollected(item):
    item.add_marker(pytest.mark.timeout(2 * PATIENCE_S))
