"""Configuration and use of the distributed switch, for operators."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.networks.configuration import FIREWALL, MIRROR, SECURITY_GROUP, SWITCH
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.port_counters import ReportedCounters
from cluster.rpc import network_objects as objects
from cluster.rpc import networks
from cluster.rpc.masks import check_paths
from cluster.rpc.v1 import network_pb2 as pb
from fusion.base.names import narrowed
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import PortGroup
from fusion.networks.switching.learning import Location
from fusion.networks.switching.links import Links
from fusion.networks.switching.tagging import vlan_problem

#: Columns with an entry for each port group.
_OF_GROUPS = {"port_groups", "ports", "ports_on", "loads"}
_ALL = [field.name for field in pb.GetNetworkResponse.DESCRIPTOR.fields]


@dataclass(eq=False)
class Overview:
    """Answers to ``GetNetwork``."""

    core: Core
    switch: DistributedSwitch
    counters: ReportedCounters

    def read(self, parts: Collection[str], only: str = "") -> pb.GetNetworkResponse:
        """Return the fields of the answer that ``parts`` names, or all, with all entries or
        ``only`` those of one name.

        Raises ``InvalidInput`` for unknown ones.
        """
        check_paths(FieldMask(paths=parts), _ALL)
        wanted, config = parts or _ALL, self.switch.configuration.config
        response = pb.GetNetworkResponse(revision=config.revision)
        if not _OF_GROUPS.isdisjoint(wanted):
            self._add_port_groups(response, only)
        if "subnets" in wanted:
            response.subnets.extend(self._subnets(only))
        if "uplinks" in wanted:
            response.uplinks.extend(self._uplinks())
        if "out_of_sync_hosts" in wanted:
            response.out_of_sync_hosts.extend(host.name for host in self.switch.sync.out_of_sync())
        for kind in map(networks.KINDS.__getitem__, (SWITCH, SECURITY_GROUP, MIRROR, FIREWALL)):
            if kind.field in wanted:
                items = narrowed(getattr(config, kind.field), only).items()
                getattr(response, kind.field).extend(kind.to_message(*item) for item in items)
        for mirror in response.mirrors:
            mirror.problem = self.switch.mirrors.problem(config.mirrors[mirror.name])
        return response

    def port_group(self, group: PortGroup) -> pb.PortGroup:
        """Return the message of ``group`` with its problem."""
        message = networks.port_group_to_message(group)
        message.problem = vlan_problem(group, self.switch.configuration.config)
        return message

    def failed_uplinks(self) -> list[tuple[str, str]]:
        """Return the uplinks that do not work, by host and network card, as hosts report them."""
        return self.counters.uplinks.failed()

    def _add_port_groups(self, response: pb.GetNetworkResponse, only: str) -> None:
        groups = narrowed(self.switch.configuration.config.port_groups, only)
        ports_of = {name: self.switch.ports.of_group(name) for name in groups if name != GATEWAY}
        loads = self.counters.port_loads(vm for ports in ports_of.values() for vm, _ in ports)
        for name, ports in ports_of.items():
            response.port_groups.append(self.port_group(groups[name]))
            response.ports.append(len(ports))
            response.ports_on.append(sum(vm.host is not None for vm, _ in ports))
            total = response.loads.add()
            for load in filter(None, (loads.get(port.name) for _, port in ports)):
                total.sent_bps += load.sent_bps
                total.received_bps += load.received_bps
                total.peak_bps = max(total.peak_bps, load.peak_bps)

    def _subnets(self, only: str) -> Iterator[pb.Subnet]:
        for subnet in narrowed(self.switch.configuration.config.subnets, only).values():
            message = objects.subnet_to_message(subnet)
            message.free_addresses = self.switch.ports.addresses.of_subnet(subnet.name).free
            yield message

    def _uplinks(self) -> Iterator[pb.GetNetworkResponse.Uplink]:
        """Yield the uplinks of hosts, with their load and the number of ports that use each."""
        config, links = self.switch.configuration.config, Links()
        links.rewire(config.wiring)
        broken = set(self.failed_uplinks())
        for failed in broken:
            links.set_uplink(*failed, up=False)
        loads = self.counters.uplink_loads()
        used: Counter[tuple[str, str]] = Counter()
        for _, port in self.switch.ports.all():
            at = Location(config.port_groups[port.group].switch, port.host)
            if port.host and (uplink := links.uplink(at, port.name)):
                used[port.host, uplink.nic] += 1
        rates = {
            (host.name, nic.name): nic.link_bps
            for host in self.core.inventory.hosts
            for nic in host.spec.nics
        }
        for host in config.wiring.hosts:
            for uplink in host.uplinks if host.host != GATEWAY else ():
                yield pb.GetNetworkResponse.Uplink(
                    host=host.host,
                    switch=host.switch,
                    nic=uplink.nic,
                    physical_switch=uplink.to,
                    link_bps=rates.get((host.host, uplink.nic), 0.0),
                    ports=used[host.host, uplink.nic],
                    load=loads.get((host.host, uplink.nic)),
                    failed=(host.host, uplink.nic) in broken,
                )
