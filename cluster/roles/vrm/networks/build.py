"""Construction of the distributed switch."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from cluster.roles.vrm.annotations.store import AnnotationStore
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.configuration import NetworkConfiguration
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.facade import SwitchFacade
from cluster.roles.vrm.networks.firewalls import Firewalls
from cluster.roles.vrm.networks.overview import Overview
from cluster.roles.vrm.networks.peers import PeersService
from cluster.roles.vrm.networks.port_counters import ReportedCounters
from cluster.roles.vrm.networks.port_traffic import PortTrafficService
from cluster.roles.vrm.networks.ports import Ports
from cluster.roles.vrm.networks.refusals import NO_SWITCH
from cluster.roles.vrm.networks.service import NetworksService, NetworkUpdatesService, Parts
from cluster.roles.vrm.networks.shown_ports import ShownPorts
from cluster.roles.vrm.networks.topology import Topology
from cluster.roles.vrm.networks.traffic import TrafficReportsService, TrafficResults, TrafficService
from cluster.runtime.network import Network
from cluster.runtime.parties import ARBITER, GATEWAY, VRM
from fusion.errors import InvalidInput
from fusion.settings.traffic import TrafficIndex
from fusion.spec import LaunchedDatacenter, VmSpec

#: Check of the network cards in a specification, see ``Networks.check_cards``.
CheckCards = Callable[[VmSpec, Vm | None], None]


@dataclass(frozen=True, slots=True)
class Networks:
    """The distributed switch, if the datacenter has one, and its services."""

    switch: DistributedSwitch | None
    service: NetworksService
    updates: NetworkUpdatesService
    counters: ReportedCounters
    shown_ports: ShownPorts | None  # None: there is no distributed switch

    def revision(self) -> int:
        """Return the present revision; 0 without a distributed switch."""
        return 0 if self.switch is None else self.switch.configuration.revision

    def note_report(self, hosts: Iterable[str], revision: int) -> None:
        """Take the ``revision`` that ``hosts`` apply, from their heartbeat."""
        if self.switch is not None:
            self.switch.sync.note_report(hosts, revision)

    def connect_cards(self, vm: Vm) -> None:
        """Give the changed network cards of a running VM their ports."""
        if self.switch is not None:
            self.switch.ports.of(vm)

    def check_cards(self, spec: VmSpec, vm: Vm | None) -> None:
        """Raise ``InvalidInput`` if the network cards in ``spec`` cannot have ports.

        They are those of a new VM, or new ones of ``vm``.
        """
        if self.switch is not None:
            self.switch.ports.check(spec, vm)
        elif any(card.port_group or card.address or card.security_groups for card in spec.vnics):
            raise InvalidInput(
                f"vm.nics: can't use port groups, addresses or security groups: {NO_SWITCH}"
            )


def build(core: Core, datacenter: LaunchedDatacenter, annotations: AnnotationStore) -> Networks:
    """Build the distributed switch of ``datacenter``.

    ``annotations`` has the names that REST clients gave port groups.
    """
    counters = ReportedCounters(core)
    if datacenter.network is None:
        return Networks(None, NetworksService(None), NetworkUpdatesService(None), counters, None)
    configuration = NetworkConfiguration(core, datacenter.network)
    cards = (card for planned in datacenter.vms for card in planned.spec.vnics)
    named = {card.address for card in cards if card.address}
    ports = Ports(core, configuration, named, counters.states)
    switch = DistributedSwitch(core, configuration, ports)
    core.hooks.swept.follow(lambda: switch.watch.note_uplinks(frozenset(counters.uplinks.failed())))
    parties = [VRM, ARBITER, GATEWAY, *(array.name for array in datacenter.arrays)]
    parts = Parts(
        switch,
        topology=Topology(configuration, ports, switch.mirrors),
        firewalls=Firewalls(configuration, core.inventory, parties),
        overview=Overview(core, switch, counters),
        shown_ports=ShownPorts(
            core.inventory,
            switch,
            title_of=lambda group: annotations.text_of(f"portgroups:{group}", "name"),
        ),
    )
    service, updates = NetworksService(parts), NetworkUpdatesService(switch)
    return Networks(switch, service, updates, counters, parts.shown_ports)


def serve(core: Core, datacenter: LaunchedDatacenter, network: Network, networks: Networks) -> None:
    """Offer the services of ``networks``, and those for requests between VMs."""
    switch = networks.switch
    partners = TrafficIndex.of(datacenter.traffic).partners
    peers = PeersService(core, switch, partners)
    if switch is not None:
        core.switch = SwitchFacade(switch, peers)
        core.hooks.swept.follow(switch.sync.sweep)
        core.hooks.vm_placed.follow(switch.sync.note_placement)
        core.hooks.check_conditions.follow(switch.mirrors.report)
        core.hooks.vms_specified.follow(lambda _: switch.ports.update_soon())
        core.hooks.vm_deleted.follow(lambda _: switch.ports.update_soon())
        core.hooks.vm_placed.follow(switch.ports.release_soon)
    results = TrafficResults(core, datacenter.traffic, network)
    core.published.show(results)
    core.published.serve(
        networks.service,
        networks.updates,
        peers,
        TrafficService(results),
        TrafficReportsService(results, core.generation),
        PortTrafficService(core, switch, networks.counters, network, datacenter.starts_at),
    )
