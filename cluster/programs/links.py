"""Links of machines: one veth pair for each, on a bridge in the network of the supervisor."""

from __future__ import annotations

import fcntl
import os
import socket
import struct
from collections.abc import Sequence
from contextlib import suppress

from cluster.programs.machine import Machine
from cluster.programs.tools import run_tool
from fusion.errors import FusionError
from fusion.programs.addresses import Addresses, mac_of

BRIDGE = "br0"
#: End of each link within its machine.
INNER = "eth0"

_UP = "addrgenmode none up"  # without IPv6, which the distributed switch does not have
_ADD_PORT, _REMOVE_PORT = 0x89A2, 0x89A3
_MULTICAST = "224.0.0.0/4"

#: ARP gives up after 3 s as usual, but asks more often, so that a healed partition ends at once.
_ARP = f"ntable change name arp_cache dev {INNER} retrans 100 mcast_probes 30 ucast_probes 30"


async def make_bridge() -> None:
    """Raises ``FusionError``."""
    await _ip([f"link add {BRIDGE} type bridge forward_delay 0", f"link set {BRIDGE} {_UP}"])


class Link:
    """Link whose outer end is called ``name``, and stays for the whole run with its settings.

    Its inner end moves to the machine of each boot.
    """

    def __init__(self, name: str, addresses: Addresses) -> None:
        self.name = name
        self.address = ""
        self.is_connected = False
        self._pinned = ""  # address whose MAC address is fixed at this port of the bridge
        self._addresses = addresses
        self._machine: Machine | None = None
        self._inner = f"{name}i"  # until it is in a machine

    @property
    def exists(self) -> bool:
        """Whether the link exists. If a program with ``root`` deletes its card, both ends go."""
        with suppress(OSError):
            return socket.if_nametoindex(self.name) > 0
        return False

    async def create(self) -> None:
        """Make it, or replace it by a new one outside all machines. Raises ``FusionError``."""
        self.is_connected, self._inner = False, f"{self.name}i"
        old = [f"link delete {self.name}"] if self.exists else []
        pair = f"link add {self.name} type veth peer name {self._inner}"
        await _ip([*old, pair, f"link set {self.name} {_UP}"])

    async def move_to(self, machine: Machine, address: str) -> None:
        """Take the link from its last machine, which is closed. Raises ``FusionError``."""
        holder = self._machine if self._inner == INNER else None
        there = f"/proc/{os.getpid()}/fd/{machine.network}"
        await _ip([f"link set dev {self._inner} netns {there} name {INNER}"], holder)
        if self._machine is not None:
            self._machine.close()
        self._machine, self._inner = machine, INNER
        await self._configure(address, ["link set lo up", _ARP])

    async def change_address(self, address: str) -> None:
        """Raises ``FusionError``."""
        await self._configure(address, [f"addr flush dev {INNER}"])

    def connect(self, connected: bool) -> None:
        """Put the link on the bridge or take it off, at once. Its machine notices neither."""
        if connected != self.is_connected:
            try:
                port = struct.pack("16si20x", BRIDGE.encode(), socket.if_nametoindex(self.name))
                with socket.socket() as any_socket:
                    fcntl.ioctl(any_socket, _ADD_PORT if connected else _REMOVE_PORT, port)
            except OSError:
                if self.exists:
                    raise
                connected = False
            self.is_connected, self._pinned = connected, ""

    async def stop_learning(self) -> None:
        """Let the bridge flood frames for all but its own MAC address, so that the rules decide.

        One bridge stands for all switches. It would learn a virtual MAC address, as VRRP has it,
        also from the far side of a partition. Raises ``FusionError``.
        """
        if not self.is_connected or self._pinned == self.address:
            return
        self._pinned = self.address
        entry = ["fdb", "replace", mac_of(self.address), "dev", self.name, "master", "static"]
        try:
            await _ip([f"link set {self.name} type bridge_slave learning off fdb_flush"])
            await run_tool(["bridge", *entry])
        except FusionError:
            if self._pinned:  # else it has left the bridge meanwhile
                raise

    async def _configure(self, address: str, first: Sequence[str]) -> None:
        lines = [
            *first,
            f"link set {INNER} address {mac_of(address)} {_UP}",
            f"addr add {address}/{self._addresses.prefix_of(address)} dev {INNER}",
            *(f"route replace {network} dev {INNER}" for network in self._addresses.networks),
            f"route replace {_MULTICAST} dev {INNER}",
        ]
        self.address = address
        await _ip(lines, self._machine)


async def _ip(lines: Sequence[str], inside: Machine | None = None) -> None:
    await run_tool(["ip", "-batch", "-"], "".join(f"{line}\n" for line in lines), inside)
