"""Order of preference of hosts for the standby of a VM, for the VRM and for studies."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeVar

from fusion.arrays import Bools

Hosts = TypeVar("Hosts", frozenset[str], Bools)


def avoided_hosts(*, near: Hosts, apart: Hosts, crowded: Hosts, least: Hosts) -> Iterator[Hosts]:
    """Yield the hosts to do without as long as others will do, fewer and fewer.

    ``near`` are in the rack of the VM; ``apart`` have standbys of VMs that a rule keeps apart from
    it, which would run beside it after failures of both hosts; ``crowded`` would be without room
    for the standbys of their own VMs. ``least`` are never an option.
    """
    for always in (crowded | least, least):
        yield always | near | apart
        yield always | apart
        yield always
