"""Policies of the planner: which hosts are overloaded, which VMs leave them, and where they go.

A policy sees hosts and VMs as columns of arrays, which do not depend on the planner. The packaged
ones are those of A. Beloglazov and R. Buyya, "Optimal online deterministic algorithms and adaptive
heuristics for energy and performance efficient dynamic consolidation of virtual machines in cloud
data centers" (2012).
"""

from __future__ import annotations

from dataclasses import dataclass, fields, is_dataclass, replace
from typing import Any, Protocol

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.errors import FusionError


@dataclass(frozen=True, slots=True)
class HostLoads:
    """Hosts, one row each. Capacities are those that the management domain leaves to VMs.

    ``demand_mhz``, ``deviation_mhz``, ``committed_bytes``, ``committed_mhz`` (the most that the VMs
    can use), ``reserved_mhz`` and ``vcpus`` include the moves that are planned already;
    ``present_mhz`` is the demand without them. ``history``
    ``[S, H]`` has the demand as shares of the capacity, the latest last. ``limits`` are the shares
    above which hosts are overloaded, for policies that choose VMs or destinations.
    """

    cluster: str
    names: tuple[str, ...]
    cores: Ints
    cpu_mhz: Floats
    memory_bytes: Ints
    demand_mhz: Floats
    deviation_mhz: Floats
    committed_bytes: Floats
    committed_mhz: Floats
    reserved_mhz: Floats
    vcpus: Floats
    present_mhz: Floats
    history: Floats
    limits: Floats


@dataclass(frozen=True, slots=True)
class VmLoads:
    """VMs, one row each, on the hosts with the rows ``host``.

    ``duration_s`` is the expected duration of a migration. ``history`` ``[S, K]`` has the demand in
    MHz, the latest last, and may be empty. ``random`` is the generator for random decisions.
    """

    names: tuple[str, ...]
    host: Ints
    vcpus: Ints
    memory_bytes: Ints
    demand_mhz: Floats
    deviation_mhz: Floats
    most_mhz: Floats
    reservation_mhz: Floats
    duration_s: Floats
    history: Floats
    random: np.random.Generator


class OverloadPolicy(Protocol):
    """Returns for each host ``[H]`` the share of its processors above which it is overloaded."""

    def limits(self, hosts: HostLoads) -> Floats: ...


class SelectionPolicy(Protocol):
    """Returns a rank for each VM ``[K]`` of an overloaded host. Those with the lowest leave."""

    def ranks(self, vms: VmLoads, hosts: HostLoads) -> Floats: ...


class DestinationPolicy(Protocol):
    """Returns the cost of each of the hosts ``rows`` for each VM, ``[K, rows]``.

    Each VM moves to the host with the lowest cost. The planner excludes hosts that lack room or
    break a rule; a policy excludes others by infinite costs.
    """

    def costs(self, vms: VmLoads, hosts: HostLoads, rows: Ints) -> Floats: ...


def read_only[Columns](columns: Columns) -> Columns:
    """Return ``columns``, a dataclass, with read-only views of its arrays."""
    if not is_dataclass(columns) or isinstance(columns, type):
        return columns
    views: dict[str, Any] = {}
    for column in fields(columns):
        value = getattr(columns, column.name)
        if isinstance(value, np.ndarray):
            views[column.name] = value.view()
            views[column.name].flags.writeable = False
    return replace(columns, **views)


class PolicyFailed(FusionError):
    """A custom policy raised an exception or gave an invalid answer."""
