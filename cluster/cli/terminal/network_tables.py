"""Networks as tables."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.api.operations.rows import Row
from cluster.api.operations.security_rules import rule_text
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.short_names import shorten
from cluster.rpc.v1 import network_pb2 as pb
from fusion.base.names import some_of
from fusion.networks.switching.port_state import PortState
from fusion.units import format_rate

#: Uplinks that a table lists; large datacenters have thousands.
MOST_UPLINKS = 40


def switch_columns(switches: Sequence[pb.DistributedSwitch]) -> list[Column]:
    return [
        Column("SWITCH", [switch.name for switch in switches]),
        Column("VLANS", [switch.vlans for switch in switches]),
        Column("UPLINKS", [", ".join(switch.uplinks) or "all" for switch in switches]),
        Column("BONDING", [switch.bonding for switch in switches]),
    ]


def port_group_columns(network: pb.GetNetworkResponse) -> list[Column]:
    groups = network.port_groups
    vlan_of = {subnet.name: str(subnet.vlan) for subnet in network.subnets}
    limits = [(group.shaping.sent, group.shaping.received) for group in groups]
    return [
        Column("PORT GROUP", [group.name for group in groups]),
        Column("SWITCH", [group.switch for group in groups], dispensable=2),
        Column("VLAN", [group.vlans or vlan_of.get(group.subnet, "-") for group in groups]),
        Column("SUBNET", [group.subnet or "-" for group in groups], dispensable=1),
        Column("PORTS", [str(count) for count in network.ports], right=True),
        Column("ON", [str(count) for count in network.ports_on], right=True, dispensable=3),
        Column("LIMIT", [_limit(*each) for each in limits], right=True),
        *_load_columns(network.loads or [None] * len(groups)),
        Column(
            "STATE", ["down" if it.down else "wrong VLAN" if it.problem else "up" for it in groups]
        ),
    ]


def _limit(sent: pb.RateLimit, received: pb.RateLimit) -> str:
    """Return the averages of a port: one, or both directions."""
    return " / ".join(dict.fromkeys(_rate(each.average_bps) for each in (sent, received)))


def _rate(bps: float) -> str:
    return format_rate(bps) if bps else "-"


def _load_columns(loads: Iterable[pb.NetworkLoad | None]) -> list[Column]:
    """Return the traffic in both directions, if it is measured."""
    found = [load or pb.NetworkLoad() for load in loads]
    if not any(load.peak_bps for load in found):
        return []
    use = [f"{format_rate(load.sent_bps)} / {format_rate(load.received_bps)}" for load in found]
    return [
        Column("USAGE", use, right=True),
        Column("PEAK", [format_rate(load.peak_bps) for load in found], right=True, dispensable=4),
    ]


def subnet_columns(subnets: Sequence[pb.Subnet]) -> list[Column]:
    return [
        Column("SUBNET", [subnet.name for subnet in subnets]),
        Column("VLAN", [str(subnet.vlan) for subnet in subnets]),
        Column("NETWORK", [subnet.network for subnet in subnets]),
        Column("GATEWAY", [subnet.gateway or "-" for subnet in subnets]),
        Column("FREE", [str(subnet.free_addresses) for subnet in subnets], right=True),
    ]


def security_group_columns(groups: Sequence[pb.SecurityGroup]) -> list[Column]:
    rows = [
        (group.name if index == 0 else "", rule)
        for group in groups
        for index, rule in enumerate([rule_text(each) for each in group.rules] or ["members only"])
    ]
    return [
        Column("SECURITY GROUP", [name for name, _ in rows]),
        Column("RULES", [rule for _, rule in rows]),
    ]


def uplink_columns(uplinks: Sequence[pb.GetNetworkResponse.Uplink]) -> list[Column]:
    """Return the uplinks, beginning with those that have the most ports."""
    shown = sorted(uplinks, key=lambda uplink: -uplink.ports)[:MOST_UPLINKS]
    return [
        Column("UPLINK", [f"{uplink.host} {uplink.nic}" for uplink in shown]),
        Column("TO", [uplink.physical_switch for uplink in shown], dispensable=1),
        Column("PORTS", [str(uplink.ports) for uplink in shown], right=True),
        Column("LIMIT", [_rate(uplink.link_bps) for uplink in shown], right=True),
        *_load_columns(uplink.load if uplink.HasField("load") else None for uplink in shown),
    ]


def mirror_columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("MIRROR", [row["name"] for row in rows]),
        Column("SOURCES", [", ".join(row["sources"]) for row in rows]),
        Column("FRAMES", [" and ".join(row["directions"]) for row in rows]),
        Column("TO", [_destination(row) for row in rows]),
        Column("STATE", [row["problem"] or "mirroring" for row in rows]),
    ]


def _destination(row: Row) -> str:
    if row["to_port"]:
        return f"port {row['to_port']}"
    return f"VLAN {row['to_vlan']}" if row["to_vlan"] else f"tunnel to {row['to_address']}"


def firewall_columns(firewalls: Sequence[Row]) -> list[Column]:
    rows = [
        (firewall["host"] if number == 1 else "", str(number), rule)
        for firewall in firewalls
        for number, rule in enumerate(firewall["rules"], 1)
    ]
    return [
        Column("HOST", [host for host, _, _ in rows]),
        Column("#", [number for _, number, _ in rows], right=True),
        Column("RULE", [rule for _, _, rule in rows]),
    ]


def port_columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("PORT", [row["name"] for row in rows]),
        Column("PORT GROUP", [row["port_group"] for row in rows]),
        Column("VLAN", [row["vlans"] for row in rows]),
        Column("ADDRESS", [row["address"] or "-" for row in rows]),
        Column("MAC", [row["mac"] for row in rows], dispensable=2),
        Column(
            "SECURITY GROUPS",
            [", ".join(row["security_groups"]) or "-" for row in rows],
            dispensable=1,
        ),
        Column("HOST", [row["host"] or "-" for row in rows]),
        Column("STATE", [port_phrase(row) for row in rows]),
    ]


def port_phrase(row: Row) -> str:
    """Return the state of a port, as its host applies it."""
    state = PortState(row["state"] or (PortState.UP if row["up"] else PortState.DOWN))
    if state is PortState.VM_OFF and not row["up"]:
        return f"{PortState.DOWN.label}, {state.label}"
    return f"{state.label}, host out of sync" if row["out_of_sync"] else state.label


def out_of_sync_line(hosts: Sequence[str]) -> str:
    """Return the sentence that explains what it means that ``hosts`` are out of sync."""
    names = some_of([shorten(host) for host in hosts])
    if len(hosts) == 1:
        return (
            f"{names} is out of sync: it will use an older switch configuration until it "
            "reconnects."
        )
    return (
        f"{names} are out of sync: they will use an older switch configuration until they "
        "reconnect."
    )
