"""Processes of a datacenter, with their hosts and ports."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass

from cluster.live.run.ports import choose
from cluster.runtime.parties import ARBITER, BMC, GATEWAY, LAUNCHER, PARTIES, VRM
from fusion.chaos.splits.ends import pairs_of
from fusion.errors import InvalidInput
from fusion.hosts.changes import is_packed
from fusion.hosts.chassis import chassis_of
from fusion.spec import Datacenter, HostSpec


@dataclass(frozen=True, slots=True)
class ChassisLayout:
    """Process of one or more hosts; with one host per process, it has the name of the host."""

    name: str
    hosts: tuple[HostSpec, ...]
    port: int
    metrics_port: int
    packed: bool


@dataclass(frozen=True, slots=True)
class NodeLayout:
    """Process of a node of a pair. Its role answers at ``role_port`` while it is active."""

    name: str
    port: int
    metrics_port: int
    role_port: int


@dataclass(frozen=True, slots=True)
class PinnedProcess:
    """Process with a store, which has to stay on the machine of that store.

    With a standby there are two ``nodes`` in its place, and its ports lead to the active one.
    """

    name: str
    port: int
    metrics_port: int
    nodes: tuple[NodeLayout, ...] = ()


@dataclass(frozen=True, slots=True)
class ProcessLayout:
    """All processes of a datacenter with their ports; without clients, there is no gateway.

    The launcher serves power control, the arbiter and its own metrics.
    """

    vrm: PinnedProcess
    arrays: tuple[PinnedProcess, ...]
    gateway: PinnedProcess | None
    bmc_port: int
    arbiter_port: int
    launcher_metrics_port: int
    chassis: tuple[ChassisLayout, ...]

    @property
    def pinned(self) -> tuple[PinnedProcess, ...]:
        """The VRM, the arrays, and the gateway if there is one."""
        return (self.vrm, *self.arrays, *([self.gateway] if self.gateway else []))

    @property
    def pairs(self) -> tuple[PinnedProcess, ...]:
        """The roles with a standby."""
        return tuple(one for one in self.pinned if one.nodes)

    @property
    def nodes(self) -> tuple[NodeLayout, ...]:
        """The nodes of all pairs."""
        return tuple(node for one in self.pinned for node in one.nodes)

    @property
    def ports(self) -> list[int]:
        processes: tuple[PinnedProcess | NodeLayout | ChassisLayout, ...] = (
            *self.pinned,
            *self.nodes,
            *self.chassis,
        )
        own = [port for one in processes for port in (one.port, one.metrics_port)]
        own += [node.role_port for node in self.nodes]
        return [self.bmc_port, self.arbiter_port, *own, self.launcher_metrics_port]


def lay_out(datacenter: Datacenter, reserved: Iterable[int] = ()) -> ProcessLayout:
    """Return the processes of ``datacenter``, with ports that are free now.

    Raises ``FusionError`` where a requested port is taken (see ``ports.choose``).
    """
    held = chassis_of(datacenter)
    shared = {each.name for each in held if is_packed(datacenter, each.hosts[0].name)}
    names = [each.name for each in held]
    arrays = [array.name for array in datacenter.arrays]
    pairs = pairs_of(datacenter)
    nodes = [node for both in pairs.values() for node in both]
    _check_names(datacenter.hosts, {*PARTIES, *arrays, *nodes, *shared})
    pinned = [VRM, *arrays, *([GATEWAY] if datacenter.clients else [])]
    purposes = [VRM, _metrics_of(VRM), BMC, ARBITER]
    for name in (*pinned[1:], *names):
        purposes += [name, _metrics_of(name)]
    purposes.append(_metrics_of(LAUNCHER))
    for name in nodes:
        purposes += [name, _metrics_of(name), _role_of(name)]
    ports = choose(purposes, datacenter.first_port, reserved)

    def process(name: str) -> PinnedProcess:
        both = (
            NodeLayout(node, ports[node], ports[_metrics_of(node)], ports[_role_of(node)])
            for node in pairs.get(name, ())
        )
        return PinnedProcess(name, ports[name], ports[_metrics_of(name)], tuple(both))

    return ProcessLayout(
        vrm=process(VRM),
        arrays=tuple(map(process, arrays)),
        gateway=process(GATEWAY) if datacenter.clients else None,
        bmc_port=ports[BMC],
        arbiter_port=ports[ARBITER],
        launcher_metrics_port=ports[_metrics_of(LAUNCHER)],
        chassis=tuple(
            ChassisLayout(
                each.name,
                each.hosts,
                ports[each.name],
                ports[_metrics_of(each.name)],
                packed=each.name in shared,
            )
            for each in held
        ),
    )


def _role_of(node: str) -> str:
    return f"the role of {node}"


def _metrics_of(name: str) -> str:
    return f"{name}'s metrics"


def _check_names(hosts: Sequence[HostSpec], ours: AbstractSet[str]) -> None:
    for host in hosts:
        if host.name in ours:
            raise InvalidInput(
                f"hosts: {host.name!r} is reserved for another datacenter component; rename the "
                "host"
            )
