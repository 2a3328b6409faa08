"""A small simulated datacenter that ``fusion up`` launches, and the rules of its Prometheus."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.cli_output import run_command
from tests.support.experiments.lab_experiments import LAB
from tests.support.monitoring.prometheus_api import PrometheusApi

UP = ("up", "--world", "simulated", "--detach", "--json")


@contextmanager
def launched(
    folder: Path, monkeypatch: pytest.MonkeyPatch, *options: str, **keys: object
) -> Iterator[dict[str, Any]]:
    """Run the datacenter ``lab`` with more ``keys`` during the block; yield the launch's JSON."""
    monkeypatch.setenv("FUSION_HOME", str(folder / "home"))
    file = folder / "lab.yaml"
    file.write_text(json.dumps(LAB | keys), "utf-8")
    try:
        said = run_command(*UP, str(file), *options)
        assert said.code == 0, said.err
        yield said.document
    finally:
        run_command("down", "--if-running")


def loaded_rules(prometheus_url: str) -> list[dict[str, Any]]:
    """Return the rules that a Prometheus has loaded."""
    groups = PrometheusApi(prometheus_url).ask("rules")["groups"]
    return [rule for group in groups for rule in group["rules"]]
