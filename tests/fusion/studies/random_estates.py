"""Random estates and decisions with many migrations, for comparisons of two ways to a result."""

from dataclasses import replace

import numpy as np

from cluster.studies.loads import load_of
from fusion.settings.balancing import Automation
from fusion.settings.migration import MigrationSettings
from fusion.spec import Bursts, ClusterSpec, Sine, Trace, VolumeSpec
from fusion.studies.initial import InitialPlacement
from fusion.studies.state import Plan
from tests.fusion.studies.estates import GIB, estate, host, vm

UNTIL_S = 2400.0

HOSTS = [
    replace(host(cores=4, memory_gib=64), boot_s=0.0),
    replace(host(cores=2, memory_gib=32), boot_s=45.0, migration_bps=4e8),
    replace(host(cores=6, mhz=1500.0, memory_gib=64), boot_s=100.0),
]
VMS = [
    replace(each, volumes=(VolumeSpec("ds-1", "san-1", GIB),))  # the VRM moves no others
    for each in (
        *(vm(), vm(vcpus=2, memory_gib=2), vm(mhz=1500.0, memory_gib=0.5)),
        *(vm(limit_mhz=300.0), vm(reservation_mhz=200.0, memory_gib=0.5)),
    )
]

#: Kinds of loads and lifetimes.
KINDS = ("measured", "overloaded", "bursts", "waves", "turnover")

_FORECASTS = {}  # all estates have the same sizes, and each forecast takes a millisecond


def random_estate(seed, kind):
    """Return 12 hosts and 80 VMs, with few slots for migrations; balancing and power management
    are on.
    """
    rng, count = np.random.default_rng(seed), 80
    cluster = ClusterSpec(
        "c",
        migration=MigrationSettings(
            per_host=int(rng.choice([1, 2, 8])), per_cluster=int(rng.choice([0, 0, 3]))
        ),
    )
    cluster = replace(
        cluster,
        balancing=replace(cluster.balancing, automation=Automation.AUTOMATIC, interval_s=300.0),
        power=replace(cluster.power, automation=Automation.AUTOMATIC),
    )
    groups = [*VMS, *(VMS[each] for each in rng.integers(0, len(VMS), count - len(VMS)))]
    found = estate(HOSTS * 4, groups, np.zeros((1, count)), clusters=(cluster,), heartbeat_s=20.0)

    most = 101 if kind == "overloaded" else 50
    percents = rng.integers(0, most, (count, 8)).astype(np.uint8)
    loads = [Trace(each.tobytes(), (300.0, 420.0)[row % 2]) for row, each in enumerate(percents)]
    if kind in ("bursts", "waves"):
        loads[:3] = [Bursts(10.0, 90.0, 300.0, 100.0)] * 3
    if kind == "waves":
        loads[3:6] = [Sine(40.0, 30.0, 86_400.0)] * 3
    sources = [(each, f"vm-{row}") for row, each in enumerate(loads)]
    load = load_of(found.load.full_mhz, sources, np.arange(count), seed=seed, tick_s=20.0)
    found = replace(found, load=load)
    if kind == "turnover":
        starts_s = np.round(rng.uniform(0, UNTIL_S, count)) * (rng.random(count) < 0.5)
        ends_s = starts_s + np.round(rng.exponential(UNTIL_S, count))
        found = replace(found, vm_starts_s=starts_s, vm_ends_s=ends_s)
    vars(found)["forecasts"] = _FORECASTS
    return found


class Shuffling(InitialPlacement):
    """Empties a host, switches another one on, and moves VMs at random, often while earlier
    migrations still wait. Every third plan has the durations, some of which are 0.
    """

    def __init__(self, estate):
        super().__init__(estate)
        self._rng = np.random.default_rng(1)

    def next_plan(self, after_s):
        return after_s + float(self._rng.choice([7.0, 100.0, 400.0]))

    def plan(self, state):
        rng, on = self._rng, np.flatnonzero(state.on)
        if len(on) < 3:
            return Plan(on=np.flatnonzero(~state.on & ~state.booting))
        emptied, *others = rng.permutation(on)
        targets = rng.choice(others, len(state.vm_host))
        chosen = (state.vm_host == emptied) | (rng.random(len(targets)) < 0.4)
        chosen &= (state.vm_host >= 0) & (state.vm_target < 0) & (state.vm_host != targets)
        vms = rng.permutation(np.flatnonzero(chosen))
        return Plan(
            vms=vms,
            targets=targets[vms],
            on=np.flatnonzero(~state.on & ~state.booting)[:1],
            off=np.array([emptied]),
            duration_s=rng.integers(0, 30, len(vms)) * 1.0 if rng.random() < 1 / 3 else None,
        )
