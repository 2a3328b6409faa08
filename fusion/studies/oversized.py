"""VMs that have more virtual processors than their load ever needs."""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats, Ints, places
from fusion.studies.demands import longest_judged_s
from fusion.studies.estate import Estate

#: Load of the processors that a VM should have in 95 % of the time, at most.
USUAL_LOAD = 0.8

#: Instants at which loads are read, at most: a week every five minutes. Any sample of a trace can
#: be the peak, so these are read as often for the longest time that is judged.
MOST_SAMPLES, _SAMPLE_S = 2016, 300.0


@dataclass(frozen=True, slots=True)
class Oversized:
    """VMs that need fewer vCPUs, as columns: rows in the estate, and their loads as shares.

    ``vcpus`` are what they have, ``enough`` what they need: usually at most 80 % busy, and never
    short of their peak. Where no load of the estate changes, ``constant`` is true: then peaks are
    unknown. Nothing follows from loads that were ``assumed``, which so many VMs have.
    """

    vms: Ints
    vcpus: Ints
    enough: Ints
    usual_load: Floats  # reached or exceeded in 5 % of the time
    peak_load: Floats
    constant: bool
    assumed: int = 0

    @property
    def freed(self) -> int:
        """Number of vCPUs that would come back."""
        return int((self.vcpus - self.enough).sum())


def oversized(estate: Estate, until_s: float) -> Oversized:
    """Return the VMs of ``estate`` that are too large for their load until ``until_s``, those that
    would give back most first.
    """
    usual, peak = _loads(estate, until_s)
    vcpus = estate.vm_sizes.vcpus[estate.vm_group]
    needed = np.maximum(usual / USUAL_LOAD, peak) * vcpus
    enough = np.clip(np.ceil(needed - 1e-9), 1, vcpus).astype(np.int64)
    assumed = estate.vm_load_assumed
    if assumed is not None:
        enough = np.where(assumed, vcpus, enough)
    rows = places(enough < vcpus)
    rows = rows[np.argsort(enough[rows] - vcpus[rows], kind="stable")]
    constant = math.isinf(estate.load.next_change(0.0))
    return Oversized(
        vms=rows,
        vcpus=vcpus[rows],
        enough=enough[rows],
        usual_load=usual[rows],
        peak_load=peak[rows],
        constant=constant,
        assumed=0 if assumed is None else int(assumed.sum()),
    )


def _loads(estate: Estate, until_s: float) -> tuple[Floats, Floats]:
    """Return for each VM the load of its 95th percentile and its peak, in whole per cent."""
    full_mhz = estate.load.full_mhz
    samples, at_s = [], 0.0
    loads_s = estate.load.length_s
    step_s = until_s / (longest_judged_s(loads_s) / _SAMPLE_S if loads_s else MOST_SAMPLES)
    while at_s < until_s:
        demand = estate.load.demand_mhz(at_s) / full_mhz
        present = (estate.vm_starts_s <= at_s) & (at_s < estate.vm_ends_s)
        samples.append(np.where(present, np.ceil(100 * demand - 1e-9), 0).astype(np.uint8))
        at_s = max(estate.load.next_change(at_s), at_s + step_s)
    loads = np.sort(np.stack(samples), axis=0)
    rank = int(np.ceil(0.95 * len(loads))) - 1
    return loads[rank] / 100.0, loads[-1] / 100.0
