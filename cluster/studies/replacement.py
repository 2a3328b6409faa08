"""Power of hosts to buy, beside that of the hosts that they replace."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cluster.files.datacenter.expansion.expansion import hosts_of
from cluster.files.datacenter.expansion.plan import HostPlan
from cluster.files.datacenter.loader import CheckedFile
from cluster.files.datacenter.schema.host_schema import HostGroup
from fusion.arrays import Floats
from fusion.spec import Datacenter, HostSpec
from fusion.studies.assumed_power import with_assumed_power
from fusion.studies.definitions import NO_POWER

_LOADS = np.linspace(0.0, 1.0, len(NO_POWER))


@dataclass(frozen=True, slots=True)
class Replacement:
    """Demand ``[T]`` of the VMs of a cluster over time, its ``present`` hosts, and a ``new`` one.

    The power of all these hosts is known.
    """

    demand_mhz: Floats
    present: Sequence[HostSpec]
    new: HostSpec

    @property
    def present_watts(self) -> float:
        """Mean power of the present hosts."""
        return _mean_watts(self.present, self.demand_mhz)

    def watts(self, hosts: int) -> float:
        """Return the mean power of so many new ``hosts``."""
        return _mean_watts([self.new] * hosts, self.demand_mhz)


def replacements(
    checked: CheckedFile, present: Datacenter, kind: HostGroup, demand_mhz: Mapping[str, Floats]
) -> dict[str, Replacement]:
    """Return what new hosts of a ``kind`` replace in each cluster in which all power is known."""
    hosts = with_assumed_power([host for host in present.hosts if host.start])
    demands: dict[str, list[Floats]] = {}
    for vm in present.vms:
        if vm.at_launch:
            demands.setdefault(vm.spec.cluster, []).append(demand_mhz[vm.spec.name])
    found = {}
    for name, own in demands.items():
        plan = HostPlan("--buy", kind, name, ["new"])
        (new,) = with_assumed_power(list(hosts_of(plan, checked.file)))
        old = [host for host in hosts if host.cluster == name]
        if old and all(host.power_watts for host in (new, *old)):
            found[name] = Replacement(np.sum(own, axis=0), old, new)
    return found


def _mean_watts(hosts: Sequence[HostSpec], demand_mhz: Floats) -> float:
    """Return the power of ``hosts`` that share the demand evenly, as a mean over its periods."""
    capacity_mhz = sum(host.vm_cpu_mhz for host in hosts)
    curve = np.sum([host.power_watts for host in hosts], axis=0)
    return float(np.interp(demand_mhz / max(capacity_mhz, 1.0), _LOADS, curve).mean())


def format_watts(watts: float) -> str:
    """Return a power in kW."""
    return f"{watts / 1000:,.{1 if watts >= 10_000 else 2}f} kW"
