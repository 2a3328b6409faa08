"""Attempts to reach a program, for its readiness and for probes."""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import Mapping
from ipaddress import IPv4Address
from urllib.parse import urlsplit

from cluster.programs.machine import Machine
from fusion.errors import FusionError, NotFound
from fusion.settings.programs import Contact

#: Failure of an attempt that got no answer in time.
TIMEOUT = "timeout"

_STATUS = re.compile(rb"HTTP/\d\.\d (\d{3})")


async def attempt(
    contact: Contact, machine: Machine, addresses: Mapping[str, str], timeout_s: float
) -> str:
    """Try ``contact`` once from ``machine``; return why it has failed, or nothing.

    ``addresses`` are those of VMs by name.
    """
    try:
        if contact.run:
            finished = await machine.run(machine.command(contact.run), timeout_s)
            if finished.code is None:
                raise TimeoutError
            last = finished.output.strip().rpartition("\n")[2][:200]
            return f"exit code {finished.code}: {last}".removesuffix(": ") if finished.code else ""
        async with asyncio.timeout(timeout_s):
            return await _connect(contact, machine, addresses)
    except TimeoutError:
        return TIMEOUT
    except OSError as error:
        return os.strerror(error.errno).lower() if error.errno else str(error)
    except (FusionError, ValueError) as error:
        return str(error)


async def _connect(contact: Contact, machine: Machine, addresses: Mapping[str, str]) -> str:
    url = urlsplit(machine.expand(contact.http or f"//{contact.tcp}"))
    address = resolve(url.hostname or "", addresses)
    reader, writer = await machine.connect(address, url.port or 80)
    try:
        if not contact.http:
            return ""
        path = (url.path or "/") + (f"?{url.query}" if url.query else "")
        writer.write(f"GET {path} HTTP/1.0\r\nHost: {url.netloc}\r\n\r\n".encode())
        if (status := _STATUS.match(await reader.readline())) is None:
            return "no HTTP response"
        while await reader.read(1 << 16):
            pass
        return "" if int(status[1]) < 400 else f"status {int(status[1])}"
    finally:
        writer.close()


def resolve(host: str, addresses: Mapping[str, str]) -> str:
    """Return the address of a VM, or ``host`` if it is an address. Raises ``NotFound``."""
    found = addresses.get(host) or next(
        (address for name, address in addresses.items() if name.lower() == host.lower()), host
    )
    try:
        return str(IPv4Address(found))
    except ValueError:
        raise NotFound(f"{host} has no address") from None
