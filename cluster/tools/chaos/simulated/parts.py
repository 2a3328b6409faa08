"""Experiments on a large estate, which simulate only the clusters that they need.

A ``Loaded`` always has the whole datacenter, from which caveats and remedies are derived. Its
``part`` only limits the launch. Each tool chooses the part with ``in_part``, and repeats its runs
``in_whole`` if one of them says ``why_spread``. The split is imported only for a large estate.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.observation.warm_up import warm_up_s
from fusion.cells.size import is_large
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.chaos.experiment.selection import Parties

#: Allowance for the hosts of a launch to register, and to get their VMs.
_HOSTS_UP_S = 4.0


def in_part(loaded: Loaded) -> Loaded:
    """Return ``loaded`` with the part that its experiment needs."""
    if loaded.is_exact or not is_large(loaded.datacenter):
        return in_whole(loaded)
    from fusion.cells.experiments import part_for

    return replace(in_whole(loaded), part=part_for(loaded.experiment, loaded.datacenter))


def in_same_part(several: Sequence[Loaded]) -> list[Loaded]:
    """Return experiments that are compared. Totals of different parts would mean nothing."""
    found = [in_part(loaded) for loaded in several]
    if len({(each.part.clusters, each.part.left_out) for each in found}) == 1:
        return found
    return [in_whole(loaded, "the experiments need different clusters") for loaded in several]


def in_whole(loaded: Loaded, why: str = "") -> Loaded:
    """Return ``loaded`` with all of its clusters. ``why`` is a clause on the reason."""
    experiment, datacenter = loaded.experiment, loaded.datacenter
    if is_large(datacenter) and len(datacenter.clusters) > 1:
        experiment = replace(experiment, ready_s=_ready_s(loaded))
    return replace(loaded, experiment=experiment, part=EstatePart(why_whole=why))


def _ready_s(loaded: Loaded) -> float:
    """Return an instant by which any part is ready to run, and so is the whole.

    If each began as soon as it could, the same seed would give its faults other instants.
    """
    experiment, datacenter = loaded.experiment, loaded.datacenter
    up_s = _HOSTS_UP_S + experiment.sample_every_s
    return up_s + experiment.settle_s + warm_up_s(datacenter, experiment.sample_every_s)


def extracted(loaded: Loaded) -> Loaded:
    """Return the part of ``loaded`` as an experiment in a datacenter of its own."""
    part = loaded.part
    if not part.left_out:
        return loaded
    from fusion.cells.extraction import only_clusters

    datacenter = only_clusters(loaded.datacenter, part.clusters, part.arrays)
    return replace(loaded, datacenter=datacenter, part=WHOLE)


def as_run_of_estate(run: Run, loaded: Loaded, array_loads: Mapping[str, float]) -> Run:
    """Return the ``run`` of a part with all that it means for the other clusters."""
    from fusion.cells.spread import why_spread

    parties = Parties.of(loaded.datacenter)
    with_peers = {fault.name for fault in loaded.experiment.faults if fault.peers is not None}

    def with_all_peers(fault: ObservedFault) -> ObservedFault:
        is_towards_all = fault.peers and fault.name not in with_peers
        return replace(fault, peers=parties.all_others(fault.targets)) if is_towards_all else fault

    return replace(
        run,
        faults=tuple(map(with_all_peers, run.faults)),
        why_spread=why_spread(run, loaded.datacenter, loaded.part, array_loads),
    )
