"""Overload detection of consolidation policies."""

import numpy as np
import pytest

from fusion.studies.decisions.overload import (
    Deviations,
    Quartiles,
    Regression,
    Threshold,
    predicted_load,
)


@pytest.mark.parametrize("policy", [Threshold(), Quartiles(), Deviations(), Regression()])
@pytest.mark.parametrize("samples", [1, 9, 10, 12, 13, 30])
def test_one_host_is_judged_as_many_are(policy, samples):
    draw = np.random.default_rng(samples)
    load = draw.uniform(0, 1.2, 400)
    history = np.clip(load + draw.normal(0, draw.uniform(0, 0.4, 400), (samples, 400)), 0, 1.5)
    history *= np.arange(samples)[:, None] < draw.integers(0, samples + 1, 400)
    alone = [
        policy.is_over(of_host, past)
        for of_host, past in zip(load.tolist(), history.T, strict=True)
    ]
    assert alone == policy.over(load, history).tolist()
    assert 0 < sum(alone) < 400


@pytest.mark.parametrize("samples", [9, 10, 30])
def test_the_predicted_load_of_a_host_is_the_sum_over_its_vms_and_decides_as_its_line_does(samples):
    draw = np.random.default_rng(samples)
    parts = draw.uniform(0, 0.4, (4, samples, 400)) * draw.integers(0, 2, (4, 1, 400))
    history, policy = parts.sum(axis=0), Regression()
    found = sum(predicted_load(policy.weights, part) for part in parts)
    known = np.isfinite(found)
    assert known.any() == (samples >= 10)
    over = policy.over(history[0], history)
    assert (found[known] >= 1).tolist() == over[known].tolist()
    assert samples < 10 or 0 < over[known].sum() < known.sum()
