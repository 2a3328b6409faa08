"""Nodes of Ray for the processes of a datacenter, and the addresses of these processes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from cluster.live.actors.actors import ProcessSettings
from cluster.live.launch.ray_connection import Node, RayConnection
from cluster.live.launch.run_record import RunRecord
from cluster.live.network.addresses import AddressBook
from cluster.live.network.network import LiveNetwork
from cluster.live.run.layout import ChassisLayout, NodeLayout, PinnedProcess, ProcessLayout
from cluster.live.run.ports import LOOPBACK
from cluster.live.run.run_state import RunState
from cluster.live.timing.patience import Patience
from fusion.spec import Datacenter, LaunchedDatacenter


class Placement(Protocol):
    """Chooses the node of each process, and gives the process its settings there."""

    async def place_chassis(self, chassis: ChassisLayout) -> tuple[Node, ProcessSettings]:
        """Return a living node for a process of hosts, and its settings there."""
        ...

    async def place_pinned(
        self, pinned: PinnedProcess, node: NodeLayout | None
    ) -> tuple[Node, ProcessSettings]:
        """Return the Ray node and settings of a process with a store, or of its ``node``."""
        ...

    def network(self) -> LiveNetwork:
        """Return the network of this process, whose time limits are those of ``Patience``."""
        ...

    def serving_network(self, name: str) -> LiveNetwork:
        """Return a network on which this process serves as ``name``."""
        ...


def settings_of(
    datacenter: Datacenter, state: RunState, process: PinnedProcess | NodeLayout | ChassisLayout
) -> ProcessSettings:
    """Return the settings of a process on loopback."""
    assert state.origin is not None
    return ProcessSettings(
        datacenter=datacenter.name,
        name=process.name,
        address=f"{LOOPBACK}:{process.port}",
        metrics_address=f"{LOOPBACK}:{process.metrics_port}",
        folder=state.folder,
        run_file=str(state.file),
        addresses=state.addresses,
        origin=state.origin.refreshed(),
        speed=state.speed,
        cabling=state.cabling,
        identified=datacenter.network is not None,
        libvirt=state.libvirt,
        pair=next((pair for pair, both in state.nodes.items() if process.name in both), ""),
    )


class LauncherPlacement:
    """``Placement`` on this machine, with all stores on the launcher's node: the first one."""

    def __init__(
        self,
        datacenter: Datacenter,
        layout: ProcessLayout,
        record: RunRecord,
        *,
        ray: RayConnection,
        nodes: Sequence[Node],
    ) -> None:
        self._datacenter = LaunchedDatacenter(datacenter)
        self._layout = layout
        self._record = record
        self._ray = ray
        self._nodes = nodes

    async def place_chassis(self, chassis: ChassisLayout) -> tuple[Node, ProcessSettings]:
        numbers = (k for k, each in enumerate(self._layout.chassis) if each.name == chassis.name)
        node = await self._living_node_of(next(numbers, 0))  # an added host has no number
        return node, settings_of(self._datacenter, self._record.state, chassis)

    async def place_pinned(
        self, pinned: PinnedProcess, node: NodeLayout | None
    ) -> tuple[Node, ProcessSettings]:
        return self._nodes[0], settings_of(self._datacenter, self._record.state, node or pinned)

    def network(self, cabled_address: str = "") -> LiveNetwork:
        state = self._record.state
        return LiveNetwork(
            AddressBook(state.file, state.addresses),
            Patience(self._record.clock),
            public_address=cabled_address,
            cabling=state.cabling,
        )

    def serving_network(self, name: str) -> LiveNetwork:
        cabling = self._record.state.cabling
        return self.network(cabling.address_of(name) if cabling else "")

    async def _living_node_of(self, chassis_number: int) -> Node:
        """Return the node of the chassis, or another one of this machine if that has died."""
        node = self._nodes[chassis_number % len(self._nodes)]
        if not self._ray.joined:
            return node
        living = [each for each in await self._ray.nodes() if each.here]
        return node if node in living else living[chassis_number % len(living)]
