"""No shortcut hides a load peak that delays responses, and other loads don't prevent skips."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.errors import Refused
from tests.support.experiments.lab_experiments import fault, write_experiment
from tests.support.experiments.load_peaks import PATHS, PEAK_S, WAVE, with_path
from tests.support.experiments.shortcut_differences import differences
from tests.support.worlds.quiet_runs import compare, request_with

SPARE_HOST_DIES = fault("host_crash", 10, "h3")
DURATION_S = 600

#: Paths by which the peak makes requests miss their time limit.
WITH_ERRORS = ("scheduler", "disk load", "checkpoints")


def run_of(folder, datacenter, *, is_exact=False, duration=DURATION_S):
    file = write_experiment(folder, datacenter, [SPARE_HOST_DIES], duration)
    return run_in_new_world(replace(load(file), is_exact=is_exact), faulted=True).run


@pytest.mark.parametrize("path", PATHS)
def test_an_experiment_simulates_a_peak_in_quiet_time(path, tmp_path):
    exact, short = (run_of(tmp_path, with_path(path), is_exact=it) for it in (True, False))
    assert list(differences(exact, short, 1.0)) == []
    assert bool(short.outcomes["errors"]) == bool(exact.outcomes["errors"]) == (path in WITH_ERRORS)
    from_s, to_s = (at_s - short.began_s for at_s in PEAK_S)
    skips = short.left_out.skips
    assert not [skip for skip in skips if skip[0] < to_s and skip[1] > from_s]
    assert len(skips) == (0 if path == "swap" else 2)  # one on each side


@pytest.mark.parametrize("path", ["scheduler", "checkpoints"])
def test_a_simulation_counts_the_late_responses_of_a_peak(path):
    short, different = compare(request_with(with_path(path), DURATION_S, {}))
    assert different == []
    assert short.availability.counts.failed


#: Datacenters whose loads change all the time, without an effect on any response.
HARMLESS = {
    "no path": with_path(workload=WAVE),
    "no clients": with_path("scheduler", WAVE, clients=[]),
    "no clients of a protected VM": with_path("checkpoints", WAVE, clients=[]),
    "a core for each vCPU": with_path("hyper-threads", WAVE | {"mean": 15, "amplitude": 15}),
}


@pytest.mark.parametrize("name", HARMLESS)
def test_loads_without_an_effect_are_skipped(name, tmp_path):
    assert run_of(tmp_path, HARMLESS[name]).left_out.skipped_s > DURATION_S - 100


def test_a_long_experiment_skips_the_time_around_a_peak(tmp_path):
    run = run_of(tmp_path, with_path("scheduler"), duration="30d")
    assert run.outcomes["errors"] == PEAK_S[1] - PEAK_S[0]
    assert len(run.samples) < DURATION_S


def test_a_long_experiment_is_refused_if_a_wave_delays_responses(tmp_path):
    with pytest.raises(Refused, match="changing CPU loads affect VM db's response times"):
        run_of(tmp_path, with_path("scheduler", WAVE), duration="30d")


def test_responses_that_are_late_now_and_then_are_not_skipped():
    """A constant load keeps the array so busy that some responses miss their limit."""
    busy = with_path("disk load", {"kind": "constant", "percent": 100})
    short, different = compare(request_with(busy, 300, {}))
    assert different == []
    assert short.availability.counts.failed
