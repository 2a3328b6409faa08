"""Experiments on a large estate, which simulate only the clusters that they need.

A ``Loaded`` always has the whole datacenter, from which caveats and remedies are derived. Its
``part`` only limits the launch. Each tool chooses the part with ``in_part``, and repeats its runs
``in_whole`` if one of them says ``why_spread``. The split is imported only for a large estate.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.tools.chaos.file import Loaded
from fusion.cells.size import is_large
from fusion.chaos.experiment.estate_part import EstatePart
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.chaos.experiment.selection import Parties


def in_part(loaded: Loaded) -> Loaded:
    """Return ``loaded`` with the part that its experiment needs."""
    if loaded.is_exact or not is_large(loaded.datacenter):
        return in_whole(loaded)
    from fusion.cells.experiments import part_for

    return replace(loaded, part=part_for(loaded.experiment, loaded.datacenter))


def in_same_part(several: Sequence[Loaded]) -> list[Loaded]:
    """Return experiments that are compared. Totals of different parts would mean nothing."""
    found = [in_part(loaded) for loaded in several]
    if len({(each.part.clusters, each.part.left_out) for each in found}) == 1:
        return found
    return [in_whole(loaded, "the experiments need different clusters") for loaded in several]


def in_whole(loaded: Loaded, why: str = "") -> Loaded:
    """Return ``loaded`` with all of its clusters. ``why`` is a clause on the reason."""
    return replace(loaded, part=EstatePart(why_whole=why))


def extracted(loaded: Loaded) -> Loaded:
    """Return the part of ``loaded`` as an experiment in a datacenter of its own."""
    part, experiment = loaded.part, loaded.experiment
    if not part.left_out:
        return loaded
    from fusion.cells.extraction import only_clusters

    return replace(
        in_whole(loaded),
        experiment=replace(experiment, settle_s=experiment.settle_s + part.waits_s),
        datacenter=only_clusters(loaded.datacenter, part.clusters, part.arrays),
    )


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
