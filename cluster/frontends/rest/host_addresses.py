"""Addresses of hosts for clients, which tell hosts apart by them.

The agents of hosts on one machine share its address.
"""

from __future__ import annotations

from ipaddress import IPv4Address

from cluster.frontends.rest.call import Call
from cluster.rpc.v1 import vrm_pb2

#: Before the address of the first host. All are on loopback, so that no other machine has them.
_BEFORE = IPv4Address("127.1.0.0")


async def host_addresses(call: Call) -> dict[str, str]:
    """Return the addresses of all hosts by name, in the order of the datacenter file."""
    known = call.context.host_addresses
    if not known:
        hosts = (await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts
        known |= {host.spec.name: str(_BEFORE + number) for number, host in enumerate(hosts, 1)}
    return known
