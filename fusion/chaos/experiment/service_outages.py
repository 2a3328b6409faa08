"""Outages of services in a run, as evidence and as figures."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

from fusion.availability.services.outages import outages
from fusion.availability.services.spec import groups_of
from fusion.chaos.experiment.evidence import Run, ServiceResult
from fusion.chaos.experiment.silences import Silences
from fusion.spec import Datacenter


def service_results(run: Run, datacenter: Datacenter, to_s: float) -> tuple[ServiceResult, ...]:
    """Return the outage of each service from the beginning of ``run`` to ``to_s``."""
    services = datacenter.services
    if not services:
        return ()
    silences = Silences(run, datacenter)
    found = outages(services, silences.by_vm(), to_s)
    return tuple(
        ServiceResult(
            name=name,
            lost_s=outage.lost_s,
            longest_outage_s=outage.longest_s,
            degraded_s=outage.degraded_s,
            outages=outage.steps,
            degraded=outage.degraded,
            unknown=silences.missing(groups_of(name, services)),
        )
        for name, outage in found.items()
    )


def service_outcomes(results: Sequence[ServiceResult], pattern: str) -> Iterator[tuple[str, float]]:
    """Yield the outcomes of services that match ``pattern`` (empty: all): those of the worst one.

    There are none if requests that show the answers of one of them are missing.
    """
    ours = [each for each in results if not pattern or fnmatchcase(each.name, pattern)]
    if not ours or any(each.unknown for each in ours):
        return
    suffix = f"@{pattern}" if pattern else ""
    yield f"service_lost_s{suffix}", max(each.lost_s for each in ours)
    yield f"service_longest_outage_s{suffix}", max(each.longest_outage_s for each in ours)
    yield f"service_degraded_s{suffix}", max(each.degraded_s for each in ours)
