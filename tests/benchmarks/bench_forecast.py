"""Forecast of a survey against simulated hours with the same failures.

``python -m tests.benchmarks.bench_forecast FILE`` needs a datacenter file whose ``failure_rates``
make several failures an hour; ``forecasts`` has some. It surveys the single failures, simulates
hours in which all of them occur at these rates, and prints for each service what it lost, and the
bounds for as many hours. It exits with 1 if a service is outside. The bounds consider that rates in
files are uncertain; those "by chance alone" do not. Each hour begins with the launch, so VMs are
where the file puts them.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace

from cluster.files import datacenter as datacenter_file
from cluster.simulated.runs.campaign import Campaign
from cluster.simulated.runs.failure import RunFailure
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.costs.rates import HOUR_S, YEAR_S
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly.causes import DowntimeCause, causes_of
from cluster.tools.survey.yearly.moves import shifts_of
from cluster.tools.survey.yearly.year import lost_within
from fusion.availability.services.clients import with_service_clients
from fusion.chaos.experiment.spec import Experiment
from fusion.spec import Datacenter


@dataclass(frozen=True)
class Hour:
    """What each service lost in a simulated hour, and the number of failures."""

    lost_s: dict[str, float]
    failures: int
    problem: str = ""


def simulated(datacenter: Datacenter, hours: int, jobs: int) -> Iterator[Hour]:
    """Yield hours in which the failures of ``failure_rates`` occur, each from the launch on."""
    clients = with_service_clients(datacenter.clients, datacenter.services, datacenter.vms)
    datacenter = replace(datacenter, faults=datacenter.failure_rates, clients=clients)
    assert datacenter.faults is not None
    experiment = Experiment(
        name="hours",
        question="",
        scenario="",
        duration_s=HOUR_S + datacenter.faults.heal_s,
        faults=(),
        settle_s=5.0,
        look_s=30.0,
        random_faults=True,
    )
    loaded = Loaded("", experiment, datacenter)
    with settled_datacenter(loaded) as settled:

        def hour(one: Loaded) -> Hour:
            run = settled.run(one.experiment, faulted=True).run
            lost_s = {each.name: each.lost_s for each in run.services}
            return Hour(lost_s, len(run.faults), run.aborted or "; ".join(run.violations[:1]))

        def failed(_: int, failure: RunFailure) -> Hour:
            return Hour({}, 0, failure.text)

        seeds = range(1, hours + 1)
        yield from Campaign(loaded.with_seed, seeds, jobs, hour, failed, copies=True).outcomes()


def forecast(datacenter: Datacenter, source: str, jobs: int) -> list[DowntimeCause]:
    """Return the causes of downtime, as a survey of single failures finds them."""
    with trials(datacenter, source, jobs) as run:
        survey = Survey(run)
        survey.try_singles()
    return causes_of(datacenter, survey.measured, shifts_of(survey, HOUR_S))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("file", help="datacenter file with failure_rates")
    parser.add_argument("--hours", type=int, default=6)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    given = parser.parse_args()
    datacenter = services_of(datacenter_file.load(given.file))
    if datacenter.failure_rates is None:
        parser.error(f"{given.file}: no failure_rates; add some with several failures an hour")
    causes, hours = forecast(datacenter, given.file, given.jobs), []
    for each in simulated(datacenter, given.hours, given.jobs):
        hours.append(each)
        print(f"hour {len(hours)}: {each.failures} failures {each.problem}", file=sys.stderr)
    count, outside = sum(each.failures for each in hours), 0
    print(f"{count} failures in {len(hours)} h; seconds that services lost:")
    print(f"{'service':20} {'simulated':>10} {'forecast':>10}  {'bounds':14} by chance alone")
    for service in datacenter.services:
        lost_s = sum(each.lost_s.get(service.name, 0.0) for each in hours)
        low_s, high_s = lost_within(service.name, causes, len(hours) * HOUR_S)
        ours = [cause.seconds for cause in causes if cause.service == service.name]
        expected_s = sum(ours) * len(hours) * HOUR_S / YEAR_S
        outside += not low_s <= lost_s <= high_s
        chance_s = lost_within(service.name, causes, len(hours) * HOUR_S, exact_rates=True)
        bounds, chance = (f"{low:.0f} to {high:.0f}" for low, high in ((low_s, high_s), chance_s))
        print(f"{service.name:20} {lost_s:10.0f} {expected_s:10.0f}  {bounds:14} {chance}")
    return bool(outside or any(each.problem for each in hours))


if __name__ == "__main__":
    sys.exit(main())
