"""Edits of a datacenter file against a shortage of CPU."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.tools.remedies.edits import Edit, one_more_host
from cluster.tools.remedies.shortfalls import Shortfall
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.chaos.experiment.shortage_causes import is_slowed, shortages_behind
from fusion.chaos.experiment.shortages import Resource


def add_processors(shortfall: Shortfall, file: WrittenDatacenter) -> Iterator[Edit]:
    """Yield one more host for the clusters whose hosts were short.

    Against a host that a fault slows down, that could only help by moving VMs out of the fault.
    """
    run = shortfall.run
    short_hosts = {
        shortage.worst.name
        for shortage in shortages_behind(shortfall.finding, run)
        if shortage.worst.resource is Resource.HOST_CPU and not is_slowed(shortage, run)
    }
    datacenter = shortfall.datacenter
    if clusters := {host.cluster for host in datacenter.hosts if host.name in short_hosts}:
        yield one_more_host(file, datacenter, sorted(clusters), shortfall.fault_targets)
