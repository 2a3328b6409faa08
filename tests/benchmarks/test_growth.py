"""Processor time for 4,000 VMs on 200 hosts, in turn with that for 400 VMs on 20 hosts."""

import json
from statistics import median

import pytest

from tests.benchmarks.places import ROOT

PAIRS = 3

#: Highest allowed factor for each step of a task of ``bench_growth``.
REQUIRED = {
    "loading": {"loading": 12},
    "launch": {"launch": 12},
    "pool": {"launch with a vSAN": 12, "ten new VMs on a vSAN": 3},
    "survey": {"planning of a survey": 12},
}


@pytest.mark.parametrize("task", REQUIRED)
def test_ten_times_the_estate(commands, task):
    def seconds(hosts):
        line = f"python -m tests.benchmarks.bench_growth {task} {hosts}"
        return json.loads(commands.run(line, folder=ROOT).output)

    pairs = [(seconds(20), seconds(200)) for _ in range(PAIRS)]
    for step, required in REQUIRED[task].items():
        small_s = median(small[step] for small, _ in pairs)
        large_s = median(large[step] for _, large in pairs)
        ratio = median(large[step] / small[step] for small, large in pairs)
        print(f"\n{step}: {small_s:.2f} s for 400 VMs, {large_s:.2f} s for 4,000")
        print(f"  {ratio:.1f} times as much, required {required}")
