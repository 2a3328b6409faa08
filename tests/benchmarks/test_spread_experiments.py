"""Verdicts of the packaged experiments on three machines, beside those of the simulation."""

import json
import time
from collections.abc import Iterator

import pytest

from cluster.tools.chaos.file import experiments, load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import EXIT_CODES
from tests.support.launches.machines import FUSION, Machine, ray_machines

#: Speed of an experiment that lasts longer than this: a heartbeat then takes half a second.
LONG_S = 600.0
HEARTBEAT_S = 0.5


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[list[Machine]]:
    with ray_machines(tmp_path_factory.mktemp("machines")) as machines:
        yield machines


@pytest.mark.parametrize("name", experiments())
def test_the_verdict_is_that_of_one_machine(request, name):
    loaded = load(name)
    datacenter = loaded.datacenter
    if len(datacenter.hosts) > 8 or datacenter.second_site or datacenter.programs:
        pytest.skip("too large, or needs one machine")
    is_long = loaded.experiment.duration_s > LONG_S
    speed = datacenter.heartbeat_interval_s / HEARTBEAT_S if is_long else 1
    options = ("--world=live", "--ray-address=auto", f"--speed={speed:g}", "--json")
    typing, began_s = request.getfixturevalue("cluster")[1], time.perf_counter()
    ran = typing.run(*FUSION, "chaos", "run", name, *options, within_s=5000)
    report = json.loads(ran.stdout) if ran.stdout else {"verdict": "refused", "why": ran.stderr}
    took_s = time.perf_counter() - began_s
    print(f"\n{name} at speed {speed:g}, {took_s:.0f} s: {report['verdict']}: {report['why']}")
    simulated = carry_out(loaded)
    assert ran.returncode == EXIT_CODES[simulated.verdict.judgement], ran.stderr
