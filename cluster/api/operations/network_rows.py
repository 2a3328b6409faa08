"""Networks as ``--json`` prints them."""

from __future__ import annotations

from cluster.api.operations import firewall_rules
from cluster.api.operations.rows import Row
from cluster.api.operations.security_rules import rule_text
from cluster.rpc.v1 import network_pb2 as pb
from fusion.networks.shaping.settings import LAST_PRIORITY, USUAL_WEIGHT


def network_row(network: pb.GetNetworkResponse) -> Row:
    loads = network.loads or [None] * len(network.port_groups)
    groups = zip(network.port_groups, network.ports, network.ports_on, loads, strict=True)
    return {
        "revision": network.revision,
        "switches": [switch_row(each) for each in network.switches],
        "port_groups": [
            port_group_row(group) | {"ports": ports, "ports_on": on} | _load_row(load)
            for group, ports, on, load in groups
        ],
        "subnets": [
            subnet_row(subnet) | {"free_addresses": subnet.free_addresses}
            for subnet in network.subnets
        ],
        "security_groups": [security_group_row(group) for group in network.security_groups],
        "uplinks": [
            {
                "host": uplink.host,
                "switch": uplink.switch,
                "nic": uplink.nic,
                "physical_switch": uplink.physical_switch,
                "link_bps": uplink.link_bps,
                "ports": uplink.ports,
            }
            | _load_row(uplink.load if uplink.HasField("load") else None)
            for uplink in network.uplinks
        ],
        "mirrors": [mirror_row(mirror) for mirror in network.mirrors],
        "firewalls": [firewall_row(firewall) for firewall in network.firewalls],
        "out_of_sync_hosts": [*network.out_of_sync_hosts],
    }


def _load_row(load: pb.NetworkLoad | None) -> Row:
    """Return the traffic of a port group or an uplink; without values if it is not measured."""
    fields = ("sent_bps", "received_bps", "peak_bps")
    return {field: None if load is None else getattr(load, field) for field in fields}


def switch_row(switch: pb.DistributedSwitch) -> Row:
    return {
        "name": switch.name,
        "vlans": switch.vlans,
        "uplinks": [*switch.uplinks] or None,
        "bonding": switch.bonding,
    }


def subnet_row(subnet: pb.Subnet) -> Row:
    return {
        "name": subnet.name,
        "vlan": subnet.vlan,
        "network": subnet.network,
        "gateway": subnet.gateway or None,
        "reserved": [*subnet.reserved],
    }


def port_group_row(group: pb.PortGroup) -> Row:
    shaping = group.shaping
    return {
        "name": group.name,
        "switch": group.switch,
        "mode": group.mode,
        "vlans": group.vlans or None,
        "native": group.native if group.HasField("native") else None,
        "subnet": group.subnet or None,
        "up": not group.down,
        "binding": "dynamic" if group.dynamic else "static",
        "sent": _limit_row(shaping.sent),
        "received": _limit_row(shaping.received),
        "priority": shaping.priority or LAST_PRIORITY,
        "weight": shaping.weight or USUAL_WEIGHT,
        "dhcp_isolation": group.dhcp_isolation,
        "ip_mac_binding": group.ip_mac_binding,
        "arp_suppression_kbps": group.arp_suppression_kbps or None,
        "ip_suppression_kbps": group.ip_suppression_kbps or None,
        "problem": group.problem or None,
    }


def _limit_row(limit: pb.RateLimit) -> Row | None:
    """Return a limit with its defaults, or nothing."""
    if not limit.average_bps:
        return None
    peak_bps = limit.peak_bps or limit.average_bps
    return {
        "average_bps": limit.average_bps,
        "peak_bps": peak_bps,
        "burst_bits": limit.burst_bits or peak_bps,
    }


def mirror_row(mirror: pb.Mirror) -> Row:
    return {
        "name": mirror.name,
        "sources": [*mirror.sources],
        "directions": [*mirror.directions],
        "to_port": mirror.to_port or None,
        "to_vlan": mirror.to_vlan or None,
        "to_address": mirror.to_address or None,
        "session": mirror.session if mirror.to_address else None,
        "problem": mirror.problem or None,
    }


def firewall_row(firewall: pb.Firewall) -> Row:
    return {"host": firewall.host, "rules": [firewall_rules.rule_text(r) for r in firewall.rules]}


def security_group_row(group: pb.SecurityGroup) -> Row:
    return {"name": group.name, "rules": [rule_text(rule) for rule in group.rules]}


def port_row(status: pb.PortStatus) -> Row:
    port = status.port
    return {
        "name": port.name,
        "vm": status.vm,
        "port_group": port.group,
        "vlans": status.vlans.removeprefix("VLAN").removeprefix("s").strip(),
        "mac": port.mac,
        "address": port.addresses[0] if port.addresses else None,
        "security_groups": list(port.security_groups),
        "host": status.host or None,
        "up": not port.down,
        "state": status.state or None,
        "out_of_sync": status.out_of_sync,
        "ip_mac_binding": port.ip_mac_binding if port.HasField("ip_mac_binding") else None,
    }


def trace_row(found: pb.TracePacketResponse) -> Row:
    return {
        "reached": found.reached,
        "reason": found.reason or None,
        "sentence": found.sentence or None,
        "dropped": found.dropped or None,
        "out_of_sync_hosts": [*found.out_of_sync_hosts],
        "ports": [*found.ports],
        "steps": [
            {
                "stage": step.stage,
                "place": step.place,
                "text": step.text,
                "after": step.after if step.after >= 0 else None,
                "reason": step.reason or None,
                "vlan": step.vlan or None,
            }
            for step in found.steps
        ],
        "copies": [
            {
                "mirror": copy.mirror,
                "port": copy.port or None,
                "address": copy.address or None,
                "tag": copy.tag or None,
                "step": copy.step,
            }
            for copy in found.copies
        ],
    }
