"""The distributed switch."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.api.handles.handle import Driven
from cluster.api.handles.hosts import Host
from cluster.api.handles.names import plain_name
from cluster.api.handles.network_parts import PortGroups, SecurityGroups, Subnets, Switches
from cluster.api.handles.network_records import Firewall, NetworkUse, Trace, Traffic, Uplink
from cluster.api.handles.ports import Mirrors, Port, Ports
from cluster.api.handles.records import Json, Records
from cluster.api.handles.vms import Vm
from cluster.api.operations import (
    firewalls,
    network_traffic,
    networks,
)
from cluster.api.operations.network_rows import network_row
from cluster.api.operations.rows import Row

__all__ = ["Firewalls", "Net"]


class Firewalls(Driven):
    """Firewall rules for host connections. Iterating yields the hosts that have rules."""

    def __iter__(self) -> Iterator[Firewall]:
        return map(Firewall, self._driver.read(firewalls.list_firewalls))

    def __len__(self) -> int:
        return len(self._driver.read(firewalls.list_firewalls))

    def to_dicts(self) -> list[dict[str, Json]]:
        """Return all firewalls as ``fusion net firewall list --json`` lists them."""
        return Records(self).to_dicts()

    def add(self, host: Host | str, rule: str, *, number: int = 0) -> Records[Firewall]:
        """Add a rule such as ``"refuse migration from cna-03"`` to a host or host pattern.

        ``number`` is its position in the rule list; by default it goes last.
        """
        name = plain_name(self._driver, host, (Host,), "host")
        rows = self._driver.do(lambda it: firewalls.add_rule(it, name, rule, number))
        return Records(map(Firewall, rows))

    def remove(self, host: Host | str, number: int = 0) -> Records[Firewall]:
        """Remove rule ``number`` from a host or host pattern; by default, remove all rules."""
        name = plain_name(self._driver, host, (Host,), "host")
        rows = self._driver.do(lambda it: firewalls.remove_rule(it, name, number))
        return Records(map(Firewall, rows))


class Net(Driven):
    """The distributed switch between VMs and clients."""

    @property
    def switches(self) -> Switches:
        """Its distributed switches."""
        return Switches(self._driver)

    @property
    def subnets(self) -> Subnets:
        """Its subnets."""
        return Subnets(self._driver)

    @property
    def port_groups(self) -> PortGroups:
        """Its port groups."""
        return PortGroups(self._driver)

    @property
    def security_groups(self) -> SecurityGroups:
        """Its security groups."""
        return SecurityGroups(self._driver)

    @property
    def ports(self) -> Ports:
        """The ports of all VMs."""
        return Ports(self._driver)

    @property
    def mirrors(self) -> Mirrors:
        """Its mirrors."""
        return Mirrors(self._driver)

    @property
    def firewalls(self) -> Firewalls:
        """The host firewalls."""
        return Firewalls(self._driver)

    @property
    def uplinks(self) -> Records[Uplink]:
        """The uplinks of all hosts."""
        return Records(map(Uplink, self._row()["uplinks"]))

    @property
    def revision(self) -> int:
        """A number that increases with each configuration change."""
        return int(self._row()["revision"])

    @property
    def out_of_sync_hosts(self) -> list[str]:
        """Hosts that are still forwarding with an older revision."""
        return list(self._row()["out_of_sync_hosts"])

    def to_dict(self) -> dict[str, Json]:
        """Return the network as ``fusion net list --json`` prints it."""
        return self._row()

    def trace(
        self,
        source: Port | Vm | str,
        destination: Port | Vm | str,
        *,
        port: int = 0,
        protocol: str = "",
        sender: str = "",
        sender_mac: str = "",
        sender_port: int = 0,
        rate: float | str = 0,
    ) -> Trace:
        """Return a packet's path, with every hop, rule and copy. No packet is actually sent.

        ``source`` can be ``"client"``, and ``destination`` can be ``"broadcast"``. ``protocol`` is
        ``tcp``, ``udp``, ``icmp``, ``arp`` or ``dhcp``. ``sender`` and ``sender_mac`` override the
        source's own addresses, and ``rate`` sets how fast the source repeats the packet.
        """
        start = plain_name(self._driver, source, (Port, Vm), "source")
        end = plain_name(self._driver, destination, (Port, Vm), "destination")
        return Trace(
            self._driver.read(
                lambda it: networks.trace(
                    it,
                    start,
                    end,
                    port=port,
                    protocol=protocol,
                    sender=sender,
                    sender_mac=sender_mac,
                    sender_port=sender_port,
                    rate=rate,
                )
            )
        )

    def top(self) -> NetworkUse:
        """Return the traffic of all ports and uplinks between the last two heartbeats."""
        return NetworkUse(self._driver.read(network_traffic.top))

    def traffic(self, name: Vm | str | None = None) -> Records[Traffic]:
        """Query the hosts for requests between VMs: for one file entry, for one VM, or all."""
        of = "" if name is None else plain_name(self._driver, name, (Vm,), "name")
        return Records(map(Traffic, self._driver.do(lambda it: network_traffic.traffic(it, of))))

    def _row(self) -> Row:
        return network_row(self._driver.read(networks.read_network))

    def __repr__(self) -> str:
        return f"<Net of {self._driver.name}>"


class WithNetworks(Driven):
    """Part of ``Datacenter``."""

    @property
    def net(self) -> Net:
        """Its distributed switch."""
        return Net(self._driver)


COMMANDS: dict[str, str] = {
    "net list": "Datacenter.net",
    "net trace": "Net.trace",
    "net top": "Net.top",
    "net traffic": "Net.traffic",
    "net firewall add": "Firewalls.add",
    "net firewall list": "Net.firewalls",
    "net firewall remove": "Firewalls.remove",
}
