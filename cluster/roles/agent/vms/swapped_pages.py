"""Swapped pages of a VM, which a host reads back before it transfers or stores the memory."""

from __future__ import annotations

from cluster.roles.agent.host.host_group import HostGroup
from cluster.runtime.clock import Clock


async def read_swapped_pages(host_group: HostGroup, clock: Clock, host: str, vm: int) -> None:
    """Return once the swapped pages of VM number ``vm`` were read, all in sequence.

    They go on to the reader, and need no frames of the host.
    """
    lasting_s = host_group.frames.reading_s(host, vm)
    if lasting_s > 0:
        await clock.sleep(lasting_s)
