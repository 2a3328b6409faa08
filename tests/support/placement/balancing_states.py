"""Clusters as input for the planner of balancing, and their state after a plan."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np

from fusion.policy.balancing.state import ClusterState, HostColumns, Plan, VmColumns
from fusion.policy.rules import Tenancy, rules_of
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    Criterion,
    PowerSettings,
    Rule,
)

GIB = 2**30
CORE_MHZ = 2000.0


#: Loads that each criterion balances.
BALANCED = {
    Criterion.CPU: ("cpu",),
    Criterion.MEMORY: ("memory",),
    Criterion.BOTH: ("cpu", "memory"),
    Criterion.CONFIGURED: ("vcpus", "memory"),
}


@dataclass
class Host:
    cores: int = 16
    memory: int = 64  # GiB
    state: str = "open"  # or closed, standby, off, booting
    boot_s: float = 180.0


@dataclass
class Vm:
    host: int
    cores: float  # demand
    memory: int = 4  # GiB
    vcpus: int = 2
    deviation: float = 0.0  # cores
    movable: bool = True
    former: int = -1
    reservation_mhz: float = 0.0
    allowed: tuple[int, ...] = ()  # hosts; empty: all
    name: str = ""


@dataclass
class Scene:
    """Cluster in short form. Further ``settings`` are fields of ``ClusterState``.

    Its loads have been the same at the last ``samples``, which are an interval apart.
    """

    hosts: list[Host]
    vms: list[Vm]
    rules: Sequence[Rule] = ()
    settings: dict[str, Any] = field(default_factory=dict)
    samples: int = 4

    def state(self) -> ClusterState:
        names = tuple(f"cna-{row + 1}" for row in range(len(self.hosts)))
        vm_names = tuple(vm.name or f"vm-{row + 1}" for row, vm in enumerate(self.vms))
        tenancy = Tenancy.of(self.rules, names)
        rules = tuple(rules_of(tenancy.rules, name) for name in vm_names)
        for vm, applying in zip(self.vms, rules, strict=True):
            if applying:
                tenancy.add(applying, vm.host)
        states = np.array([host.state for host in self.hosts], dtype=np.str_)
        cores = np.array([host.cores for host in self.hosts], dtype=np.int64)
        memory = np.array([vm.memory for vm in self.vms], dtype=np.int64)
        allowed = np.ones((len(self.vms) + 1, len(names)), dtype=np.bool_)
        for row, vm in enumerate(self.vms):
            if vm.allowed:
                allowed[row] = np.isin(np.arange(len(names)), vm.allowed)

        def column(name: str, kind: Any = np.float64) -> Any:
            return np.array([getattr(vm, name) for vm in self.vms], dtype=kind)

        demand = np.bincount(column("host", np.int64), column("cores"), len(names))
        settings = {
            "balancing": BalancingSettings(Automation.AUTOMATIC),
            "power": PowerSettings(),
            "level": 5,
            "power_level": 5,
            "interval_s": 600.0,
            "spares": len(names),
        }
        return ClusterState(
            hosts=HostColumns(
                names=names,
                cores=cores,
                cpu_mhz=cores * CORE_MHZ,
                memory_bytes=np.array([host.memory * GIB for host in self.hosts], dtype=np.int64),
                on=np.isin(states, ["open", "closed"]),
                open=np.equal(states, "open"),
                standby=np.equal(states, "standby"),
                boot_s=np.array([host.boot_s for host in self.hosts]),
                history=np.tile(demand / np.maximum(cores, 1), (self.samples, 1)),
                booting=np.equal(states, "booting"),
                off=np.equal(states, "off"),
            ),
            vms=VmColumns(
                names=vm_names,
                numbers=np.arange(len(self.vms)),
                host=column("host", np.int64),
                demand_mhz=column("cores") * CORE_MHZ,
                deviation_mhz=column("deviation") * CORE_MHZ,
                most_mhz=column("vcpus") * CORE_MHZ,
                reservation_mhz=column("reservation_mhz"),
                memory_bytes=memory * GIB,
                vcpus=column("vcpus", np.int64),
                movable=column("movable", np.bool_),
                duration_s=1.0 + 0.5 * memory,
                pause_s=np.full(len(self.vms), 0.2),
                former=column("former", np.int64),
                bounds=np.arange(len(self.vms)),
                rules=rules,
            ),
            allowed=allowed,
            tenancy=tenancy,
            **{**settings, **self.settings},
        )


def applied(state: ClusterState, plan: Plan) -> ClusterState:
    """Return ``state`` after the moves and switches of ``plan``; hosts boot at once."""
    host, former, tenancy = state.vms.host.copy(), state.vms.former.copy(), state.tenancy.copy()
    for move in plan.moves:
        assert host[move.vm] == move.source
        former[move.vm], host[move.vm] = move.source, move.destination
        if state.vms.rules[move.vm]:
            tenancy.add(state.vms.rules[move.vm], move.source, -1)
            tenancy.add(state.vms.rules[move.vm], move.destination)
    on, is_open, standby = (
        c.copy() for c in (state.hosts.on, state.hosts.open, state.hosts.standby)
    )
    for switch in plan.switches:
        on[switch.host] = is_open[switch.host] = switch.on
        standby[switch.host] = not switch.on
        assert switch.on or not (host == switch.host).any()
    return replace(
        state,
        hosts=replace(state.hosts, on=on, open=is_open, standby=standby),
        vms=replace(state.vms, host=host, former=former),
        tenancy=tenancy,
    )


def loads(state: ClusterState) -> np.ndarray:
    """Return the CPU load of each host."""
    demand = np.bincount(state.vms.host, state.vms.demand_mhz, len(state.hosts.names))
    return demand / state.hosts.cpu_mhz


def distance(state: ClusterState, criterion: Criterion = Criterion.CPU) -> float:
    """Return the greatest distance of a load of an open host from the mean."""
    hosts, vms = state.hosts, state.vms
    shares = {
        "cpu": (vms.demand_mhz, hosts.cpu_mhz),
        "memory": (vms.memory_bytes, hosts.memory_bytes),
        "vcpus": (vms.vcpus, hosts.cores),
    }
    found = []
    for name in BALANCED[criterion]:
        size, capacity = shares[name]
        load = (np.bincount(vms.host, size, len(hosts.names)) / capacity)[hosts.open]
        found.append(float(np.abs(load - load.mean()).max()))
    return max(found)


def random_scene(seed: int, **settings: Any) -> Scene:
    """Return a small cluster in which some hosts have most of the load."""
    draw = np.random.default_rng(seed)
    count = int(draw.integers(2, 9))
    size = int(draw.choice([8, 16, 32]))
    cores = draw.choice([8, 16, 32], count) if draw.random() < 0.4 else np.full(count, size)
    hosts = [Host(int(each), int(each) * int(draw.choice([4, 8]))) for each in cores]
    free = [host.memory for host in hosts]
    loaded = int(draw.integers(1, count)) if count > 1 else 1
    vms = []
    for _ in range(int(draw.integers(count, 41))):
        vcpus = int(draw.choice([1, 2, 4, 8]))
        memory = vcpus * int(draw.choice([1, 2, 4]))
        first = draw.permutation(loaded if draw.random() < 0.9 else count).tolist()
        row = next((row for row in first if free[row] >= memory), None)
        if row is not None:
            free[row] -= memory
            vms.append(Vm(row, float(draw.uniform(0.05, 1) * vcpus), memory, vcpus))
    demand = np.zeros(count)
    for vm in vms:
        demand[vm.host] += vm.cores
    factor = draw.uniform(0.2, 0.95) / (demand / cores).max()
    for vm in vms:
        vm.cores *= factor
        vm.deviation = vm.cores * 0.1
    return Scene(hosts, vms, settings=settings)
