"""Entries of clients at the ports of VMs here: limits, counters and captures."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.networks.exchanges import Exchange
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.port_exchanges import PortExchanges, Sizes
from cluster.runtime.clock import Clock
from fusion.arrays import Bools, Floats, Ints, places
from fusion.networks.gateway import GATEWAY_PORT
from fusion.spec import SERVICE_PORT

#: Size of an acknowledgement.
_ANSWER_BYTES = 64


class _ClientEnds(NamedTuple):
    """Ports of VMs that answer clients, all of whose messages pass an uplink."""

    vm: Ints
    vnic: Ints
    local: Bools | None = None


class ClientExchanges:
    """Applies the distributed switch to entries of clients that VMs here acknowledge."""

    def __init__(self, switches: HostSwitches, exchanges: PortExchanges, clock: Clock) -> None:
        self._switches = switches
        self._exchanges = exchanges
        self._clock = clock

    def delays(self, vms: Sequence[int], ports: Sequence[int], sizes: Sequence[int]) -> Floats:
        """Return the delays of the answers ``[N]``: infinite where a port drops a message.

        Entries have ``sizes`` in bytes, and were sent to TCP ``ports``.
        """
        ends = _ClientEnds(np.array(vms, np.int64), np.zeros(len(vms), np.int64))
        delay_s = self._exchanges.answer(ends, Sizes.of(sizes, [_ANSWER_BYTES] * len(sizes)))
        if self._exchanges.captures.active:
            now_s = self._clock.now()
            for row in places(np.isfinite(delay_s)).tolist():
                receiver = next(iter(self._switches.ports(vms[row])), None)
                if receiver is not None:
                    port = ports[row] or SERVICE_PORT
                    until_s = now_s + float(delay_s[row])
                    self._exchanges.captures.note(
                        Exchange(
                            GATEWAY_PORT, receiver, port, sizes[row], _ANSWER_BYTES, now_s, until_s
                        )
                    )
        return delay_s

    def longest_delay_s(self, vm: int) -> float:
        """Return the time that an exchange with a VM waits; infinite if its port has a limit."""
        return self._exchanges.rates.exchange_wait_s(vm)

    def refuse(self, vm: int, port: int) -> None:
        """Count a request that the switch does not let through."""
        reason = self._switches.why_not(vm, port)
        if reason is not None:
            self._exchanges.counters.refuse(vm, 0, reason)

    async def carry(self, vm: int, port: int, size_bytes: int) -> None:
        """Return when the answer to one entry would arrive; never if a port drops a message."""
        if not self._switches.enabled:
            return
        delay_s = float(self.delays([vm], [port], [size_bytes])[0])
        if delay_s == math.inf:
            await asyncio.get_running_loop().create_future()
        if delay_s > 0:
            await self._clock.sleep(delay_s)
