"""Relative cost of the trials of single failures, for an estimate of the time that is left."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from fusion.cells.split import Cell
from fusion.spec import Datacenter


def trial_weights(reached: Iterable[Sequence[Cell]], datacenter: Datacenter) -> list[int]:
    """Return the number of hosts and running VMs in the cells that each trial has ``reached``."""
    sizes = Counter(host.cluster for host in datacenter.hosts)
    sizes.update(vm.spec.cluster for vm in datacenter.vms if vm.at_launch)
    return [sum(sizes[cluster] for cell in cells for cluster in cell) or 1 for cells in reached]
