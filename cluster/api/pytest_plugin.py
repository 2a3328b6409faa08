"""The plugin ``pytest_fusion`` under its other name, for ``-p`` and ``pytest_plugins``."""

from __future__ import annotations

import pytest

import pytest_fusion
from pytest_fusion import datacenter

__all__ = ["datacenter"]


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    # Under the name of the entry point, so that pytest does not load that as well.
    if not pluginmanager.is_registered(pytest_fusion):
        name = "datacenter" if pluginmanager.is_blocked("fusion") else "fusion"
        pluginmanager.register(pytest_fusion, name)
