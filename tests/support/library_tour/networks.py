"""Tour of the distributed switch."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from cluster import Datacenter
from fusion.errors import FusionError


def tour(dc: Datacenter) -> list[object]:
    return [*_groups(dc), *_ports(dc)]


def _groups(dc: Datacenter) -> list[object]:
    net, revision = dc.net, dc.net.revision
    [switch] = net.switches
    switch.set(bonding=switch.bonding)
    seen: list[object] = [switch.uplinks]
    # The one switch has all network cards, and a port group.
    orders: list[Callable[[], object]] = [lambda: net.switches.add("spare"), switch.remove]
    for order in orders:
        with pytest.raises(FusionError):
            order()
    subnet = net.subnets.add("guests", vlan=77, network="10.77.0.0/24")
    subnet.set(reserved="10.77.0.2-10.77.0.9")
    group = net.port_groups.add("guests", subnet=subnet, switch=switch, sent="100Mbit/s")
    group.set(priority=3, dhcp_isolation=True)
    seen += [subnet.reserved, group.sent and group.sent.average_bps, group.priority]
    group.remove()
    subnet.remove()
    assert net.out_of_sync_hosts == []
    return [*seen, net.revision > revision, sorted(net.to_dict()), len(net.uplinks)]


def _ports(dc: Datacenter) -> list[object]:
    net = dc.net
    [port] = net.ports.of("web-3")
    guarded = net.security_groups.add("guarded")
    guarded.set("allow tcp 443 from any")
    port.set(security_group=guarded)
    seen: list[object] = [net.trace("web-1", port, port=each).reached for each in (443, 22)]
    port.set(security_group=[])
    guarded.remove()
    port.close()
    seen.append(port.up)
    port.open()
    mirror = net.mirrors.add(port, to="192.0.2.9", session=7)
    seen += [port.up, mirror.session]
    mirror.remove()
    seen += [net.firewalls.add("cna-1", "allow migration from any").to_dicts(), len(net.firewalls)]
    net.firewalls.remove("cna-1")
    with TemporaryDirectory() as folder:
        seen.append(net.ports["web-1"].capture(Path(folder) / "web.pcapng", count=2).frames)
    dc.wait_until(lambda: net.top().ports)
    return [*seen, net.firewalls.to_dicts(), [(it.sender, it.receiver) for it in net.traffic()]]
