"""Addresses of hosts for clients, which tell hosts apart by them.

The agents of hosts on one machine share its address.
"""

from __future__ import annotations

from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Network, IPv6Address

from cluster.frontends.rest.call import Call
from cluster.rpc.v1 import vrm_pb2

#: Before the address of the first host. All are on loopback, so that no other machine has them.
_BEFORE = IPv4Address("127.1.0.0")


async def host_addresses(call: Call, needed: Iterable[vrm_pb2.Host]) -> dict[str, str]:
    """Return addresses by name, those of ``needed`` among them; in the order of the hosts."""
    known = call.context.host_addresses
    if any(host.spec.name not in known for host in needed):
        hosts = (await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts
        for place, host in [*enumerate(hosts, 1), *((0, each) for each in needed)]:
            known.setdefault(host.spec.name, str(_BEFORE + (host.number or place)))
    return known


def is_assigned(address: IPv4Address | IPv6Address) -> bool:
    """Return whether ``address`` is among those that hosts get by their numbers."""
    return address in IPv4Network(f"{_BEFORE}/16")
