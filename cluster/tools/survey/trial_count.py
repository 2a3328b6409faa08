"""Cost of the survey of a large estate, which an import and the survey itself state up front."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from cluster.files.datacenter.room import foreseen_launch
from cluster.tools.survey.analysis.equality import Equality
from cluster.tools.survey.analysis.failures import surveyed_failures
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.services import services_of
from fusion.cells.size import is_large
from fusion.cells.split import cells_of, joined_by
from fusion.hosts.chassis import with_own_links
from fusion.settings.unknowns import UnknownKind
from fusion.spec import Datacenter
from fusion.units import format_count

#: Most trials of a quick survey that need no advice.
FEW_TRIALS = 10

#: Marks of a file that was imported with ``--cluster``.
_OF_PARTIAL_IMPORTS = (UnknownKind.OTHER_CLUSTERS, UnknownKind.CLUSTER_VMS)


def cost_sentence(datacenter: Datacenter, *, is_quick: bool, given: Collection[str] = ()) -> str:
    """Return the number of trials, and options that help; empty unless ``datacenter`` is large.

    The options that are ``given`` already are left out.
    """
    if not is_large(datacenter):
        return ""
    count = _count_trials(datacenter, is_quick=is_quick)
    trials = format_count(count, "trial")
    if is_quick:
        cost = f"a quick survey runs {trials}"
    else:
        cost = f"a full survey runs {trials} for single failures, then tests pairs"
    ways = [f"{way} with {option}" for option, way in _ways(datacenter) if option not in given]
    if not ways or (is_quick and count <= FEW_TRIALS):
        return cost
    *others, last = ways
    listed = f"{', '.join(others)}, or {last}" if others else last
    return f"{cost} (to finish sooner, {listed})"


def joined_sentence(datacenter: Datacenter) -> str:
    """Return why clusters of a large estate are simulated together; empty if none are."""
    if not is_large(datacenter):
        return ""
    largest = max(map(len, cells_of(datacenter)))
    if largest == 1:
        return ""
    return (
        f"up to {largest} clusters have to be simulated together, which takes longer; they are "
        f"linked by {joined_by(datacenter)}"
    )


def _count_trials(datacenter: Datacenter, *, is_quick: bool) -> int:
    """Return the number of classes of single failures, from the foreseen hosts of the VMs."""
    surveyed = services_of(with_own_links(datacenter))
    launch = foreseen_launch(surveyed)
    placement = {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()}
    equality = Equality(ImpactModel(surveyed), placement, counts_all_vms=is_quick)
    return len(equality.classes(surveyed_failures(surveyed, is_quick=is_quick)))


def _ways(datacenter: Datacenter) -> Iterator[tuple[str, str]]:
    """Yield each option that can shorten the survey, with what it does."""
    if _is_import_of_all_clusters(datacenter):
        yield "--cluster", "import one cluster"
    yield "--within", "set a time limit"
    yield "--ray-address", "run it on more machines"


def _is_import_of_all_clusters(datacenter: Datacenter) -> bool:
    """Return whether ``datacenter`` looks like a complete import that has several clusters."""
    marks = {each.kind for each in datacenter.unknowns}
    looks_imported = bool(marks) or any(vm.initial_host for vm in datacenter.vms)
    clusters = {vm.spec.cluster for vm in datacenter.vms}
    return looks_imported and len(clusters) > 1 and marks.isdisjoint(_OF_PARTIAL_IMPORTS)
