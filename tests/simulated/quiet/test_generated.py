"""Generated datacenters under random faults and operations give the same results when they skip."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.simulated.runs.run import RunRequest
from tests.simulated.quiet.test_comparison import rare_faults
from tests.support.generated.generator import generate
from tests.support.worlds.quiet_runs import compare, described


@pytest.mark.seeds(14)
def test_skipping_changes_no_result(seed, is_listed):
    datacenter = described(generate(seed).file)
    request = RunRequest(
        replace(datacenter, faults=rare_faults(14, datacenter)),
        for_s=600.0,
        orders_every_s=200.0 if seed % 2 else None,
        orders_for="everything",
        is_cut_off=True,
    )
    outcome, differences = compare(request.with_seed(seed))
    assert differences == []
    assert outcome.skipped_s or not is_listed
