"""Links of machines: one veth pair for each, on a bridge in the network of the supervisor."""

from __future__ import annotations

import fcntl
import os
import socket
import struct
from collections.abc import Sequence
from ipaddress import IPv4Address

from cluster.programs.machine import Machine
from cluster.programs.tools import run_tool
from fusion.programs.addresses import Addresses

BRIDGE = "br0"
#: End of each link within its machine.
INNER = "eth0"

_UP = "addrgenmode none up"  # without IPv6, which the distributed switch does not have
_ADD_PORT, _REMOVE_PORT = 0x89A2, 0x89A3


async def make_bridge() -> None:
    """Raises ``FusionError``."""
    await _ip([f"link add {BRIDGE} type bridge forward_delay 0", f"link set {BRIDGE} {_UP}"])


def mac_of(address: str) -> str:
    """Return the MAC address for an IPv4 address. So no table of neighbours is ever wrong."""
    return f"02:4d:{IPv4Address(address).packed.hex(':')}"


class Link:
    """Link whose outer end is called ``name``, and stays for the whole run with its settings.

    Its inner end moves to the machine of each boot.
    """

    def __init__(self, name: str, addresses: Addresses) -> None:
        self.name = name
        self.address = ""
        self.is_connected = False
        self._addresses = addresses
        self._machine: Machine | None = None
        self._inner = f"{name}i"  # until it is in a machine

    async def create(self) -> None:
        """Raises ``FusionError``."""
        pair = f"link add {self.name} type veth peer name {self._inner}"
        await _ip([pair, f"link set {self.name} {_UP}"])

    async def move_to(self, machine: Machine, address: str) -> None:
        """Take the link from its last machine, which is closed. Raises ``FusionError``."""
        there = f"/proc/{os.getpid()}/fd/{machine.network}"
        await _ip([f"link set dev {self._inner} netns {there} name {INNER}"], self._machine)
        if self._machine is not None:
            self._machine.close()
        self._machine, self._inner = machine, INNER
        await self._configure(address, ["link set lo up"])

    async def change_address(self, address: str) -> None:
        """Raises ``FusionError``."""
        await self._configure(address, [f"addr flush dev {INNER}"])

    def connect(self, connected: bool) -> None:
        """Put the link on the bridge or take it off, at once. Its machine notices neither."""
        if connected != self.is_connected:
            port = struct.pack("16si20x", BRIDGE.encode(), socket.if_nametoindex(self.name))
            with socket.socket() as any_socket:
                fcntl.ioctl(any_socket, _ADD_PORT if connected else _REMOVE_PORT, port)
            self.is_connected = connected

    async def _configure(self, address: str, first: Sequence[str]) -> None:
        lines = [
            *first,
            f"link set {INNER} address {mac_of(address)} {_UP}",
            f"addr add {address}/{self._addresses.prefix_of(address)} dev {INNER}",
            *(f"route replace {network} dev {INNER}" for network in self._addresses.networks),
        ]
        await _ip(lines, self._machine)
        self.address = address


async def _ip(lines: Sequence[str], inside: Machine | None = None) -> None:
    await run_tool(["ip", "-batch", "-"], "".join(f"{line}\n" for line in lines), inside)
