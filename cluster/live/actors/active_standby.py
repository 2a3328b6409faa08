"""Ray actors of the nodes of a VRM or an array with a standby."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cluster.live.actors.actors import ProcessSettings, RoleActor
from cluster.live.actors.datastore_faults import DatastoreFaults
from cluster.live.actors.guest_facts import program_data
from cluster.live.actors.management_faults import RecordedManagementFaults
from cluster.live.actors.network_faults import PortFaults, PortSettings
from cluster.live.actors.preloading import preload_vrm
from cluster.live.actors.stores import LiveStores
from cluster.live.network.fault_watch import FaultWatch
from cluster.live.network.network import LiveNetwork
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.layout import NodeLayout
from cluster.live.run.ports import LOOPBACK
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.timing.shared_clock import changeable_speed
from cluster.roles.active_standby.gate import Gate
from cluster.roles.active_standby.gated_seams import GatedNetwork
from cluster.roles.active_standby.node import ActiveRole, NodeNames, PairNode, PairTimes
from cluster.runtime.hooks import Question
from cluster.runtime.logged_stores import LoggedStore
from cluster.runtime.network import Network
from cluster.system.machine import boot_identity
from cluster.telemetry.metrics.discovery import Target
from cluster.telemetry.metrics.failures import collect_all
from fusion.base import seeds

Follow = Callable[[LoggedStore], None]


def _no_targets() -> str:
    return "[]"


def _no_faults(in_force: Sequence[WrittenFault]) -> Sequence[WrittenFault]:
    return ()


class _PresentRole(Collector):
    """Metrics, discovery and faults of the role that a node runs while it is active."""

    def __init__(self) -> None:
        self.collectors: Sequence[Collector] = ()
        self.discovery = Question[[], str](_no_targets)
        self.apply_faults = Question[[Sequence[WrittenFault]], Sequence[WrittenFault]](_no_faults)

    def forget(self) -> None:
        """Drop the role, which has ended."""
        self.collectors = ()
        self.discovery.answer_with(_no_targets)
        self.apply_faults.answer_with(_no_faults)

    def collect(self) -> Iterator[Metric]:
        return collect_all(each.collect for each in self.collectors)


class _NodeActor(RoleActor):
    """Base class: process of a node, whose stores are in a folder of its own."""

    def __init__(self, setting: ProcessSettings, layout: NodeLayout) -> None:
        self._layout = layout
        self._role = _PresentRole()
        super().__init__(setting)

    def _start_node(
        self,
        setting: ProcessSettings,
        names: NodeNames,
        times: PairTimes,
        make_role: Callable[[Gate, Follow, Network, FaultWatch], ActiveRole],
    ) -> None:
        """Run the node; ``make_role`` gets a network whose messages wait at the gate."""
        self._stores = LiveStores(Path(setting.folder) / setting.name)
        role_address = f"{LOOPBACK}:{self._layout.role_port}"

        def make() -> PairNode:
            faults = setting.faults()
            network = setting.network(faults)
            # Faults that name the pair don't affect the links to the other node and to the witness.
            of_role = setting.network(faults, caller=setting.pair)
            own = LiveNetwork(
                lambda _: role_address,
                setting.clock(),
                setting.tls,
                behind_relay=setting.behind_relay,
            )
            faults.watch.follow(self._role.apply_faults)
            return PairNode(
                names,
                clock=setting.clock(),
                network=network,
                stores=self._stores,
                times=times,
                make_role=lambda gate, follow: make_role(
                    gate, follow, GatedNetwork(of_role, gate, own), faults.watch
                ),
                lost_role=self._role.forget,
                boot=boot_identity(),
            )

        node = self._start_role(setting, make)
        collectors = [node.collector(setting.datacenter), self._role]
        setting.serve_metrics(collectors, self._role.discovery)


class VrmNodeActor(_NodeActor):
    """Process of a node of the VRM."""

    def __init__(
        self, setting: ProcessSettings, layout: NodeLayout, neighbours: tuple[Target, ...]
    ) -> None:
        self._neighbours = neighbours
        super().__init__(setting, layout)

    def _start(self, setting: ProcessSettings) -> None:
        from cluster.live.actors.power import LivePower
        from cluster.live.policies.policies import LivePolicies
        from cluster.roles.active_standby.vrm_node import VRM_NODE_NAMES, logged
        from cluster.roles.vrm.vrm import Vrm

        preload_vrm()
        datacenter = load_datacenter(Path(setting.folder))
        policies = LivePolicies(datacenter, Path(setting.folder) / "logs")

        def make_vrm(gate: Gate, follow: Follow, held: Network, watch: FaultWatch) -> Vrm:
            vrm = Vrm(
                datacenter=datacenter,
                endpoint=setting.endpoint(),
                world="live",
                clock=setting.clock(),
                network=held,
                power=LivePower(held),
                speed=changeable_speed(setting.clock()),
                stores=self._stores,
                policies=policies,
                neighbours=self._neighbours,
                open_store=logged(follow),
                log_requests=True,
                program_data=program_data(Path(setting.folder), setting.clock()),
                may_begin=gate.passed,
            )

            def ports() -> PortSettings | None:
                switch = None if vrm.facts is None else vrm.facts.network
                return None if switch is None else switch.mistakes

            self._role.collectors = vrm.collectors()
            self._role.discovery.answer_with(vrm.discovery)
            management = RecordedManagementFaults(
                vrm.management_faults, watch.book, setting.clock(), setting.name
            )
            handlers = (PortFaults(ports, watch.book).apply, management.apply)
            self._role.apply_faults.answer_with(
                lambda in_force: [each for apply in handlers for each in apply(in_force)]
            )
            return vrm

        self._start_node(setting, VRM_NODE_NAMES[setting.name], PairTimes.of(datacenter), make_vrm)


class ArrayNodeActor(_NodeActor):
    """Process of a node of a storage array."""

    def _start(self, setting: ProcessSettings) -> None:
        from cluster.roles.active_standby.array_node import (
            array_node_names,
            array_pair_times,
            held_array,
        )

        datacenter = load_datacenter(Path(setting.folder))
        spec = next(array for array in datacenter.arrays if array.name == setting.pair)

        def make_array(gate: Gate, follow: Follow, held: Network, watch: FaultWatch) -> ActiveRole:
            array = held_array(
                spec,
                gate,
                follow,
                endpoint=setting.endpoint(),
                lease_s=datacenter.lease_s,
                renewal_s=datacenter.renewal_s,
                clock=setting.clock(),
                network=held,
                stores=self._stores,
                generator=seeds.generator(0, "array", spec.name),
                standby_vrm=datacenter.standby_vrm,
            )
            fills = DatastoreFaults(array, array.fill, watch.book, array.former_share)
            self._role.collectors = array.collectors(setting.datacenter)
            self._role.apply_faults.answer_with(fills.apply)
            return array

        names = array_node_names(spec)[setting.name]
        self._start_node(setting, names, array_pair_times(spec, datacenter), make_array)
