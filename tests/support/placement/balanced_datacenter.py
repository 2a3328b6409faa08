"""The packaged scenario for many seeds, for trials with balancing, power management and rules."""

from __future__ import annotations

from dataclasses import replace

from cluster.files.datacenter import load
from fusion.settings.traffic import Traffic
from fusion.spec import Datacenter

#: Actions of operators that balancing has to take into account.
KINDS = {"migrate": 8, "evacuate": 1, "bring-back": 2, "plan": 4, "apply": 8, "enable-rule": 2}


def balanced_datacenter() -> Datacenter:
    return replace(load("seeds"), faults=None, traffic=Traffic())


def often_planned_datacenter() -> Datacenter:
    """Return the same with intervals so short that hosts go on standby between two failures."""
    plain = balanced_datacenter()
    (cluster,) = plain.clusters
    often = replace(cluster, balancing=replace(cluster.balancing, interval_s=10.0))
    return replace(plain, clusters=(often,))
