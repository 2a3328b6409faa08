"""Effects that spread from a cell to the others. A run that shows one has to be repeated whole."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from fusion.cells.extraction import only_clusters
from fusion.chaos.experiment.estate_part import EstatePart
from fusion.chaos.experiment.evidence import Run
from fusion.spec import Datacenter
from fusion.storage.busy_arrays import LIGHT

_MANAGEMENT_DOWN = "vrm.management-down"


def hits_manager(run: Run, datacenter: Datacenter) -> bool:
    """Return whether a VM of the VRM was down in ``run``, or the VRM considered it down."""
    vms = datacenter.manager.vms
    was_down = any(each.vm in vms and each.outages for each in run.downtimes)
    return was_down or (bool(vms) and any(event.kind == _MANAGEMENT_DOWN for event in run.events))


def why_spread(
    run: Run, whole: Datacenter, part: EstatePart, array_loads: Mapping[str, float]
) -> str:
    """Return a clause if the ``run`` of an experiment in ``part`` would affect other clusters."""
    fails_in_epilogue = any(fate.vm in whole.manager.vms for fate in run.late_fates)
    if fails_in_epilogue or hits_manager(run, whole):
        return "a VRM VM (vrm.vms) went down"
    if array_loads:
        sides = [only_clusters(whole, clusters) for clusters in (part.clusters, part.left_out)]
        if SharedArrays(sides).is_any_busy([array_loads]):
            return "guests put a heavy load on an array that other clusters use"
    return ""


class SharedArrays:
    """The arrays on which VMs of several ``cells`` of a datacenter have volumes."""

    def __init__(self, cells: Sequence[Datacenter]) -> None:
        used = [{it for vm in cell.vms for it in cell.arrays_of(vm.spec)} for cell in cells]
        users = Counter(array for arrays in used for array in arrays)
        self._iops = {
            array.name: array.iops
            for cell in cells
            for array in cell.arrays
            if users[array.name] > 1 and not array.local
        }

    def is_any_busy(self, loads_of_cells: Iterable[Mapping[str, float]]) -> bool:
        """Return whether these operations per second, by array, add up to more than light use."""
        total = dict.fromkeys(self._iops, 0.0)
        for loads in loads_of_cells:
            for array in loads.keys() & total.keys():
                total[array] += loads[array]
        return any(total[array] > LIGHT * iops for array, iops in self._iops.items())
