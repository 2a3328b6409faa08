"""Surveys and forecasts name the hosts that restarts overfill, although no service breaks."""

import pytest

from cluster import Datacenter
from cluster.tools.survey.terminal.text import lines
from tests.cluster.tools.survey.short_surveys import deaths

SENTENCE = "restarts overfill memory on h2"


def design(memory):
    return {
        "clusters": [{"name": "c", "memory_overcommit": {"restart_ratio": 3}}],
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "16GiB", "dom0": "none"}],
        "vms": [{"name": "vm{}", "count": 2, "vcpus": 1, "memory": memory, "boot": "1s"}],
    }


@pytest.mark.parametrize(("memory", "overfilled"), [("8GiB", ()), ("9GiB", ("h2",))])
def test_a_survey_names_them(tmp_path, memory, overfilled):
    result = deaths(tmp_path, design(memory), roles=["host"], pairs=False)
    assert result.singles[0].overfilled == overfilled
    assert any(SENTENCE in text for _, text in lines(result, "")) == bool(overfilled)


def test_a_forecast_names_them():
    with Datacenter.simulate({"datacenter": "lab", **design("9GiB")}) as dc:
        assert SENTENCE in dc.forecast("host_crash", "h1").to_dict()["causes"]
