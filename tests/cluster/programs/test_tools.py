"""Tools of the system, as the supervisor runs them."""

import asyncio
import os

import pytest

from cluster.programs.tools import run_tool
from fusion.errors import FusionError


@pytest.fixture(autouse=True)
def python_of_conda(monkeypatch):
    monkeypatch.delattr(os, "pidfd_open", raising=False)
    monkeypatch.delattr(os, "memfd_create", raising=False)


def test_a_tool_reads_the_text_and_returns_its_output():
    assert asyncio.run(run_tool(["sort"], "b\na\n")) == "a\nb\n"


def test_the_failure_of_a_tool_has_its_output():
    with pytest.raises(FusionError, match="sh failed: no such link"):
        asyncio.run(run_tool(["sh", "-c", "echo no such link >&2; exit 1"]))
