"""Limits of protected VMs on a host, for the VRM and for studies."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.arrays import Bools, Ints, filled
from fusion.spec import ClusterSpec


@dataclass(slots=True)
class ProtectedVms:
    """Protected VMs with their primary or standby on each host ``[H]``, and the vCPUs of these."""

    vms: Ints
    vcpus: Ints

    @staticmethod
    def on(hosts: int) -> ProtectedVms:
        """Return an empty table of so many ``hosts``."""
        return ProtectedVms(filled(hosts, 0), filled(hosts, 0))

    def copy(self) -> ProtectedVms:
        return ProtectedVms(self.vms.copy(), self.vcpus.copy())

    def add(self, row: int, vcpus: int, times: int = 1) -> None:
        """Count a VM with ``vcpus`` on the host ``row``, or take it out with -1 ``times``."""
        self.vms[row] += times
        self.vcpus[row] += times * vcpus

    def full(self, cluster: ClusterSpec, vcpus: int) -> Bools:
        """Return the hosts of ``cluster`` that may not have another one with ``vcpus``."""
        too_many: Bools = self.vms >= cluster.protected_vms_per_host
        return too_many | (self.vcpus + vcpus > cluster.protected_vcpus_per_host)
