"""Network of namespaces for one datacenter, whose links faults take down."""

from __future__ import annotations

from collections.abc import Sequence
from ipaddress import ip_address, ip_network

from cluster.live.run import netns
from cluster.live.run.cabling import Cabling
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.layout import ProcessLayout
from cluster.runtime.log import Logger
from cluster.runtime.parties import ARBITER, BMC
from fusion.errors import FusionError, InvalidInput

log = Logger(__name__)

#: Used inside the namespaces only, so that several datacenters can have the same addresses.
_NETWORK = ip_network("10.77.0.0/16")
_BRIDGE = "br0"
_UP = "addrgenmode none up"  # without IPv6, which would need more entries for neighbours
_MAC = "02:4d"  # followed by the IP address; the second digit marks a local address
_MOST_PORTS = 1023  # of a bridge of Linux


class Cables:
    """A namespace with a bridge, and one per host process with a veth pair to that bridge.

    The kernel removes a namespace when this process and those inside it have ended.
    """

    def __init__(self, layout: ProcessLayout, option: str) -> None:
        """Create all namespaces and links; errors name ``option``. Raises ``FusionError``."""
        if len(layout.chassis) > _MOST_PORTS:
            raise InvalidInput(
                f"{option}: a bridge has only {_MOST_PORTS} ports, not enough for "
                f"{len(layout.chassis)} host processes; pack more hosts into each process with "
                "hosts_per_process"
            )
        netns.check(option)
        central, *ips = (str(_NETWORK[1 + number]) for number in range(1 + len(layout.chassis)))
        #: Addresses and namespaces of all parties.
        self.cabling = Cabling(
            addresses=_addresses(layout, central, ips),
            namespaces={ip: netns.path_of(netns.new(option)) for ip in (central, *ips)},
            ports={ip: f"port{number}" for number, ip in enumerate(ips, start=1)},
        )
        self._central = self.cabling.namespaces[central]
        self._down: frozenset[str] = frozenset()  # ports whose links are down
        self._create_links(central)

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Take down the links that active faults isolate; return the faults that are in effect."""
        isolated = {each: self.cabling.isolated_by(each.fault) for each in in_force}
        ports = {each: self.cabling.port_of(names) for each, names in isolated.items() if names}
        try:
            self._set_down(frozenset(ports.values()))
        except FusionError as error:
            log.error("links keep their state", reason=str(error))
        return [each for each, port in ports.items() if port in self._down]

    def _set_down(self, ports: frozenset[str]) -> None:
        """Take the links of ``ports`` down and all others up; hosts see the loss of carrier."""
        for port in sorted(ports ^ self._down):
            netns.ip(self._central, [f"link set {port} {'down' if port in ports else 'up'}"])
            self._down ^= {port}

    def _create_links(self, central: str) -> None:
        bits, cabling = _NETWORK.prefixlen, self.cabling
        lines = [
            "link set lo up",
            f"link add {_BRIDGE} address {_mac(central)} type bridge",
            f"addr add {central}/{bits} dev {_BRIDGE}",
            f"link set {_BRIDGE} {_UP}",
        ]
        for ip, port in cabling.ports.items():
            there = cabling.namespaces[ip]
            peer = f"peer name eth0 address {_mac(ip)} netns {there}"
            lines.append(f"link add {port} type veth {peer}")
            lines.append(f"link set {port} master {_BRIDGE} {_UP}")
            lines.append(_neighbour(ip, _BRIDGE))
        netns.ip(self._central, lines)
        for ip in cabling.ports:
            own = ["link set lo up", f"addr add {ip}/{bits} dev eth0", f"link set eth0 {_UP}"]
            netns.ip(cabling.namespaces[ip], [*own, _neighbour(central, "eth0")])


def _mac(ip: str) -> str:
    return f"{_MAC}:{ip_address(ip).packed.hex(':')}"


def _neighbour(ip: str, device: str) -> str:
    """Return the command for a permanent entry in the table of neighbours.

    The kernel has room for 1,024 others in all namespaces together, unless it is told otherwise.
    """
    return f"neigh add {ip} lladdr {_mac(ip)} dev {device} nud permanent"


def _addresses(layout: ProcessLayout, central: str, ips: Sequence[str]) -> dict[str, str]:
    addresses = {
        BMC: f"{central}:{layout.bmc_port}",
        ARBITER: f"{central}:{layout.arbiter_port}",
    }
    addresses |= {pinned.name: f"{central}:{pinned.port}" for pinned in layout.pinned}
    for ip, chassis in zip(ips, layout.chassis, strict=True):
        names = (chassis.name, *(host.name for host in chassis.hosts))
        addresses |= dict.fromkeys(names, f"{ip}:{chassis.port}")
    return addresses
