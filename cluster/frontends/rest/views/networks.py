"""Switches, port groups, ports and security groups in the JSON of FusionCompute."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.frontends.identities import Urns
from cluster.rpc.v1 import network_pb2
from fusion.networks.switching.config import PortMode, SwitchKind
from fusion.networks.switching.port_state import PortState
from fusion.vms.states import vm_id

SWITCH_TYPES = {SwitchKind.SOFTWARE: 0, SwitchKind.VMDQ: 1, SwitchKind.SR_IOV: 2}
PORT_TYPES = {PortMode.ACCESS: 0, PortMode.TRUNK: 1}

#: Bits per second of one Mbit/s, the unit of all limits.
MBIT = 1e6


def switch_view(
    urns: Urns, switch: network_pb2.DistributedSwitch, network: network_pb2.GetNetworkResponse
) -> dict[str, Any]:
    groups = [
        (group, count)
        for group, count in zip(network.port_groups, network.ports, strict=True)
        if group.switch == switch.name
    ]
    used = sum(count for _, count in groups)
    return {
        **urns.both("dvswitchs", switch.name),
        "name": switch.name,
        "description": "",
        "type": SWITCH_TYPES.get(SwitchKind(switch.kind), 0) if switch.kind else 0,
        "portGroupNum": len(groups),
        "isIgmpSnooping": False,
        "mtu": 1500,
        "qosType": 0,
        "hostPortSet": [
            {
                "hostUrn": urns.of("hosts", uplink.host),
                "hostName": uplink.host,
                "portUrn": urns.of("hosts", uplink.host, "ports", uplink.nic),
                "portName": uplink.nic,
                "status": 0,
            }
            for uplink in network.uplinks
            if uplink.switch == switch.name
        ],
        "vlanPoolSet": [_pool(part) for part in switch.vlans.split(",") if part.strip()],
        "vxlanPoolSet": [],
        "usedVspNum": used,
        "totalVspNum": used,
        "params": {},
    }


def _pool(part: str) -> dict[str, int]:
    first, _, last = part.partition("-")
    return {"startVlanId": int(first), "endVlanId": int(last or first)}


def port_group_view(
    urns: Urns, group: network_pb2.PortGroup, ports: int, subnets: Mapping[str, int]
) -> dict[str, Any]:
    """Return a port group with its number of ``ports``; ``subnets`` has their VLANs by name."""
    shaping, trunk = group.shaping, group.mode == PortMode.TRUNK
    return {
        **urns.both("dvswitchs", group.switch, "portgroups", group.name),
        "name": group.name,
        "description": "",
        "dvSwitchUrn": urns.of("dvswitchs", group.switch),
        "subnetUrn": urns.of("subnets", group.subnet) if group.subnet else None,
        "portType": PORT_TYPES[PortMode.TRUNK if trunk else PortMode.ACCESS],
        "vlanId": None if trunk else vlan_of(group, subnets),
        "vlanRange": group.vlans if trunk else None,
        "vxlanId": None,
        "adminStatus": int(group.down),
        "isEnablePG": not group.down,
        "vspNum": ports,
        **_limits("tx", shaping.sent),
        **_limits("rx", shaping.received),
        "priority": shaping.priority,
        "txWeight": shaping.weight,
        "isDhcpIsolation": group.dhcp_isolation,
        "isIpMacBind": group.ip_mac_binding,
        "arpBcstSuppress": group.arp_suppression_kbps,
        "ipBcstSuppress": group.ip_suppression_kbps,
        "isCalcTCPCheckSum": False,
        "params": {},
        "userId": "",
        "userName": "",
    }


def vlan_of(group: network_pb2.PortGroup, subnets: Mapping[str, int]) -> int:
    """Return the VLAN of an access port group; 0 is untagged."""
    return int(group.vlans) if group.vlans else subnets.get(group.subnet, 0)


def _limits(direction: str, limit: network_pb2.RateLimit) -> dict[str, int | None]:
    """Return the limits of one direction in whole Mbit; ``None`` is not set."""
    values = {
        "Limit": limit.average_bps,
        "PeakLimit": limit.peak_bps,
        "BurstSize": limit.burst_bits,
    }
    return {
        f"{direction}{name}": max(1, round(value / MBIT)) if value else None
        for name, value in values.items()
    }


def vsp_view(
    urns: Urns,
    status: network_pb2.PortStatus,
    group: network_pb2.PortGroup,
    vlan: int,
    state: PortState,
) -> dict[str, Any]:
    """Return a port of the distributed switch, which FusionCompute calls a VSP."""
    port, vm = status.port, vm_id(status.port.vm_number)
    trunk = group.mode == PortMode.TRUNK
    return {
        **urns.both("dvswitchs", status.switch, "vsps", port.name),
        "name": port.name,
        "dvSwitchUrn": urns.of("dvswitchs", status.switch),
        "portGroupUrn": urns.of("dvswitchs", status.switch, "portgroups", port.group),
        "portGroupName": status.group_title or port.group,
        "vmUrn": urns.of("vms", vm),
        "vmName": status.vm,
        "vnicUrn": urns.of("vms", vm, "virtualNics", str(port.vnic)),
        "vnicName": port.name,
        "instanceId": vm,
        "hostName": status.host,
        "vmVifMAC": port.mac,
        "netAddr": port.addresses[0] if port.addresses else "",
        "status": int(port.down if state is PortState.VM_OFF else state.is_closed),
        "portType": PORT_TYPES[PortMode.TRUNK if trunk else PortMode.ACCESS],
        "vlanId": None if trunk else vlan,
        "vlanRange": group.vlans if trunk else None,
        "vxlanId": None,
        "params": {},
    }


def security_group_view(
    urns: Urns, group: network_pb2.SecurityGroup, vms: Mapping[str, str]
) -> dict[str, Any]:
    """Return a security group with its ``vms``, which are names by identity."""
    return {
        **urns.both("securitygroups", group.name),
        "name": group.name,
        "sgId": group.name,
        "sgName": group.name,
        "vmList": [{"vmUrn": urns.of("vms", vm), "vmName": name} for vm, name in vms.items()],
        "description": "",
        "rules": [_rule_view(urns, rule) for rule in group.rules],
    }


def _rule_view(urns: Urns, rule: network_pb2.SecurityRule) -> dict[str, Any]:
    return {
        "direction": rule.direction,
        "protocol": rule.protocol or "any",
        "ports": rule.ports,
        "peerGroupUrn": urns.of("securitygroups", rule.peer_group) if rule.peer_group else None,
        "peerNetwork": rule.peer_network,
        "action": "refuse" if rule.refuse else "allow",
    }


def subnet_vlans(subnets: Iterable[network_pb2.Subnet]) -> dict[str, int]:
    return {subnet.name: subnet.vlan for subnet in subnets}
