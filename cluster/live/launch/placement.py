"""Nodes of Ray for the processes of a datacenter, and the addresses of these processes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Protocol

from cluster.live.actors.actors import ProcessSettings
from cluster.live.launch.ray_connection import Node, RayConnection
from cluster.live.launch.run_record import RunRecord
from cluster.live.network.addresses import AddressBook
from cluster.live.network.network import LiveNetwork, at_host
from cluster.live.network.tls import Tls
from cluster.live.run.layout import ChassisLayout, NodeLayout, PinnedProcess, ProcessLayout
from cluster.live.run.ports import LOOPBACK
from cluster.live.run.run_state import RunState
from cluster.live.timing.patience import Patience
from cluster.runtime.parties import ARBITER
from fusion.spec import Datacenter, LaunchedDatacenter


class Placement(Protocol):
    """Chooses the node of each process, and gives the process its settings there."""

    async def place_chassis(self, chassis: ChassisLayout) -> tuple[Node, ProcessSettings]:
        """Return a living node for a process of hosts, and its settings there."""
        ...

    async def place_pinned(
        self, pinned: PinnedProcess, node: NodeLayout | None
    ) -> tuple[Node, ProcessSettings]:
        """Return the same for a process with a store, or for a ``node`` of its pair."""
        ...

    def network(self) -> LiveNetwork:
        """Return the network of this process, whose time limits are those of ``Patience``."""
        ...

    def serving_network(self, name: str, port: int) -> LiveNetwork:
        """Return a network on which this process serves all machines as ``name``."""
        ...


def settings_of(
    datacenter: Datacenter,
    state: RunState,
    process: PinnedProcess | NodeLayout | ChassisLayout,
    tls: Tls | None,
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
        tls=tls,
        cabling=state.cabling,
        identified=datacenter.network is not None,
        libvirt=state.libvirt,
        pair=next((pair for pair, both in state.nodes.items() if process.name in both), ""),
    )


class LauncherPlacement:
    """``Placement`` with all stores on the launcher's node, which is the first of ``nodes``.

    ``tls``: some nodes are on other machines.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        layout: ProcessLayout,
        record: RunRecord,
        *,
        ray: RayConnection,
        nodes: Sequence[Node],
        tls: Tls | None,
    ) -> None:
        self._datacenter = LaunchedDatacenter(datacenter)
        self._layout = layout
        self._record = record
        self._ray = ray
        self._nodes = nodes
        self._tls = tls

    def record_chassis(self) -> None:
        """Record the addresses of all hosts before their processes start."""
        settings = [
            (chassis, self._chassis_setting(chassis, self._node_of(number)))
            for number, chassis in enumerate(self._layout.chassis)
        ]
        self._record.update(**self._updated_addresses(settings))

    async def place_chassis(self, chassis: ChassisLayout) -> tuple[Node, ProcessSettings]:
        numbers = (k for k, each in enumerate(self._layout.chassis) if each.name == chassis.name)
        node = await self._living_node_of(next(numbers, 0))  # an added host has no number
        setting = self._chassis_setting(chassis, node)
        if self._record.state.addresses[chassis.name] != setting.address:
            self._record.update(**self._updated_addresses([(chassis, setting)]))
        return node, setting

    async def place_pinned(
        self, pinned: PinnedProcess, node: NodeLayout | None
    ) -> tuple[Node, ProcessSettings]:
        setting = settings_of(self._datacenter, self._record.state, node or pinned, self._tls)
        here = f"{self._nodes[0].address}:{pinned.port}"
        return self._nodes[0], replace(setting, public_address=here if self._tls else "")

    def network(self, public_address: str = "") -> LiveNetwork:
        state = self._record.state
        book = AddressBook(state.file, state.addresses)
        return LiveNetwork(
            book,
            Patience(self._record.clock),
            tls=self._tls,
            public_address=public_address,
            cabling=state.cabling,
        )

    def serving_network(self, name: str, port: int) -> LiveNetwork:
        if self._record.state.cabling is not None:
            return self.network(self._record.state.cabling.address_of(name))
        return self.network(f"{self._nodes[0].address}:{port}" if self._tls else "")

    def _node_of(self, chassis_number: int) -> Node:
        return self._nodes[chassis_number % len(self._nodes)]

    async def _living_node_of(self, chassis_number: int) -> Node:
        """Return the node of the chassis, or another one if that node has died."""
        node = self._node_of(chassis_number)
        if not self._ray.joined:
            return node
        living = await self._ray.nodes()
        return node if node in living else living[chassis_number % len(living)]

    def _updated_addresses(
        self, settings: Sequence[tuple[ChassisLayout, ProcessSettings]]
    ) -> dict[str, Any]:
        """Return the recorded addresses, updated with those of ``settings``."""
        addresses = dict(self._record.state.addresses)
        metrics = dict(self._record.state.metrics_urls)
        for chassis, setting in settings:
            names = (chassis.name, *(host.name for host in chassis.hosts))
            addresses |= dict.fromkeys(names, setting.address)
            metrics[chassis.name] = setting.metrics_url
        return {"addresses": addresses, "metrics_urls": metrics}

    def _chassis_setting(self, chassis: ChassisLayout, node: Node) -> ProcessSettings:
        setting = settings_of(self._datacenter, self._record.state, chassis, self._tls)
        if node.here:
            return setting
        here = self._nodes[0].address
        ours = {one.name: f"{here}:{one.port}" for one in self._layout.pinned}
        ours[ARBITER] = f"{here}:{self._layout.arbiter_port}"
        return replace(
            setting,
            address=at_host(setting.address, node.address),
            metrics_address=at_host(setting.metrics_address, node.address),
            addresses={**setting.addresses, **ours},
        )
