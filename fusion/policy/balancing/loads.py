"""Loads of the hosts of a cluster, by its criterion."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from fusion.arrays import Bools, Floats, sums
from fusion.policy.balancing.state import ClusterState
from fusion.settings.balancing import Criterion


@dataclass(frozen=True, slots=True)
class Loads:
    """Loads of all hosts as shares of their capacity, ``[H]`` each.

    ``cpu`` is the demand of their VMs, and can be above 1. ``load`` is by the cluster's criterion.
    """

    cpu: Floats
    memory: Floats
    load: Floats


@dataclass(frozen=True, slots=True)
class Spread:
    """Balance of loads: their mean, their standard deviation, and the largest difference from the
    mean.
    """

    mean: float
    deviation: float
    furthest: float


def loads_of(state: ClusterState) -> Loads:
    """Return the present loads of the hosts."""
    hosts, vms = state.hosts, state.vms
    rows = len(hosts.names)
    cpu = sums(vms.host, vms.demand_mhz, rows) / np.maximum(hosts.cpu_mhz, 1.0)
    memory = sums(vms.host, vms.memory_bytes, rows) / np.maximum(hosts.memory_bytes, 1)
    vcpus = sums(vms.host, vms.vcpus, rows) / np.maximum(hosts.cores, 1)
    return Loads(cpu, memory, load_by(state.balancing.criterion, cpu, memory, vcpus))


def load_by(criterion: Criterion, cpu: Floats, memory: Floats, vcpus: Floats) -> Floats:
    """Return the loads of hosts by ``criterion``.

    The others are shares of their processors, of their memory, and of their cores.
    """
    match criterion:
        case Criterion.CPU:
            return cpu
        case Criterion.MEMORY:
            return memory
        case Criterion.BOTH:
            return np.maximum(cpu, memory)
        case Criterion.CONFIGURED:
            return np.maximum(vcpus, memory)


def spread_of(load: Floats, hosts: Bools) -> Spread:
    """Return the balance of the loads of ``hosts`` ``[H]``."""
    chosen = load[hosts]
    if not len(chosen):
        return Spread(0.0, 0.0, 0.0)
    mean = float(chosen.mean())
    return Spread(mean, float(chosen.std()), float(np.abs(chosen - mean).max()))
