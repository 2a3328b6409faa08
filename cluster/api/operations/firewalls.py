"""Firewalls: rules for connections of hosts with other parties."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations import network_rows
from cluster.api.operations.arguments import any_text, count
from cluster.api.operations.firewall_rules import parse_rule
from cluster.api.operations.networks import read_network
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.network_pb2_grpc import NetworksStub


async def list_firewalls(connection: Connection) -> list[Row]:
    found = await read_network(connection, "firewalls")
    return [network_rows.firewall_row(each) for each in found.firewalls]


async def add_rule(connection: Connection, host: str, rule: str, number: int = 0) -> list[Row]:
    """Add a rule to the hosts that match ``host``, and return their firewalls."""
    request = pb.AddFirewallRuleRequest(
        host=host, rule=parse_rule(any_text(rule, "RULE")), number=count(number, "--number")
    )
    changed = await connection.call(NetworksStub(connection.channel).AddFirewallRule, request)
    return [network_rows.firewall_row(each) for each in changed.firewalls]


async def remove_rule(connection: Connection, host: str, number: int = 0) -> list[Row]:
    """Remove a rule (0: all) of the hosts that match ``host``, and return their firewalls."""
    request = pb.RemoveFirewallRuleRequest(host=host, number=count(number, "N"))
    changed = await connection.call(NetworksStub(connection.channel).RemoveFirewallRule, request)
    return [network_rows.firewall_row(each) for each in changed.firewalls]
