"""A whole survey of many hosts, beside one that sends every message."""

from __future__ import annotations

from tests.benchmarks.bench_survey import measure
from tests.support.commands.single_role import alone

REQUIRED = 0.2


def test_a_survey_of_200_hosts_and_25_services() -> None:
    alone(report, patience_s=3500.0)  # only a process without threads runs trials in its copies


def report() -> None:
    print("\nsurvey of 200 hosts and 25 services:")
    share = measure(hosts=200, services=25, runs=12)
    print(f"  {share:.2f} of the time, required {REQUIRED}: ratio {share / REQUIRED:.2f}")
