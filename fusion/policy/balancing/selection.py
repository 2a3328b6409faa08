"""Packaged policies for the selection of VMs that leave a host."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Floats
from fusion.base.repeatable import dot, rounded
from fusion.policy.balancing.policies import HostLoads, VmLoads


class MinimumMigrationTime:
    """The VM whose migration is shortest leaves first (MMT)."""

    def ranks(self, vms: VmLoads, hosts: HostLoads) -> Floats:
        return vms.duration_s


class Random:
    """VMs leave in random order (RC)."""

    def ranks(self, vms: VmLoads, hosts: HostLoads) -> Floats:
        return vms.random.random(len(vms.names))


class MaximumCorrelation:
    """The VM whose load is most correlated with that of the others leaves first (MC).

    That is the squared coefficient of multiple correlation. Without a history of the VMs, the one
    whose load varies most leaves first.
    """

    def ranks(self, vms: VmLoads, hosts: HostLoads) -> Floats:
        samples, count = vms.history.shape
        if samples < 3 or count < 2:
            return -vms.deviation_mhz
        off = vms.history - vms.history.mean(axis=0)
        ranks = np.zeros(count)
        for vm in range(count):
            others = np.delete(off, vm, axis=1)
            fitted = dot(others, np.linalg.lstsq(others, off[:, vm], rcond=None)[0])
            ranks[vm] = -dot(fitted, fitted) / max(dot(off[:, vm], off[:, vm]), 1e-12)
        return rounded(ranks)  # the last bits of a fit depend on the CPU
