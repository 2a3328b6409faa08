"""Effects of requests and their answers on the ports of these hosts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

import numpy as np

from cluster.roles.agent.networks.captures import Captures
from cluster.roles.agent.networks.port_counters import PortCounters
from cluster.roles.agent.networks.port_rates import PortRates
from fusion.arrays import Bools, Floats, Ints
from fusion.networks.shaping.packet_cost import PACKET_BYTES


@dataclass(frozen=True, slots=True)
class Sizes:
    """Sizes of requests ``[N]`` and of their answers."""

    request_bytes: Floats
    response_bytes: Floats
    request_packets: Floats
    response_packets: Floats

    @staticmethod
    def of(request_bytes: Sequence[float], response_bytes: Sequence[float]) -> Sizes:
        """Return the sizes with their numbers of packets."""
        request, response = np.array(request_bytes, float), np.array(response_bytes, float)
        return Sizes(
            request, response, np.ceil(request / PACKET_BYTES), np.ceil(response / PACKET_BYTES)
        )

    def take(self, rows: Ints) -> Sizes:
        return Sizes(
            self.request_bytes[rows],
            self.response_bytes[rows],
            self.request_packets[rows],
            self.response_packets[rows],
        )


class PortEnds(Protocol):
    """Ports here at which requests ``[N]`` are sent or answered.

    ``local`` ones have both ends on one host, and use no uplink.
    """

    @property
    def vm(self) -> Ints: ...
    @property
    def vnic(self) -> Ints: ...
    @property
    def local(self) -> Bools | None: ...


@dataclass(frozen=True, slots=True)
class PortExchanges:
    """Limits, counters and captures of ports here, applied to requests and answers ``[N]``.

    Delays are infinite where a port drops the message.
    """

    rates: PortRates
    counters: PortCounters
    captures: Captures

    def send(self, ends: PortEnds, sizes: Sizes) -> Floats:
        """Return the delays of requests that VMs here send."""
        return self._delays(ends, sizes.request_bytes, sent=True)

    def receive(self, ends: PortEnds, sizes: Sizes) -> Floats:
        """Return the delays of answers that VMs here receive, and count the exchanges."""
        delay_s = self._delays(ends, sizes.response_bytes, sent=False)
        self.counters.add(
            ends.vm,
            ends.vnic,
            sizes.request_bytes,
            sizes.response_bytes,
            sizes.request_packets,
            sizes.response_packets,
            np.isinf(delay_s),
            local=ends.local,
        )
        return delay_s

    def lose(self, ends: PortEnds, sizes: Sizes) -> None:
        """Count requests of VMs here that got no answer."""
        nothing = np.zeros(len(ends.vm))
        self.counters.add(
            ends.vm,
            ends.vnic,
            sizes.request_bytes,
            nothing,
            sizes.request_packets,
            nothing,
            nothing,
            local=ends.local,
        )

    def answer(self, ends: PortEnds, sizes: Sizes) -> Floats:
        """Return the delays by which VMs here answer later, and count the exchanges."""
        delay_s = self._delays(ends, sizes.request_bytes, sent=False)
        delay_s = delay_s + self._delays(ends, sizes.response_bytes, sent=True)
        self.counters.add(
            ends.vm,
            ends.vnic,
            sizes.response_bytes,
            sizes.request_bytes,
            sizes.response_packets,
            sizes.request_packets,
            np.isinf(delay_s),
            local=ends.local,
        )
        return delay_s

    def _delays(self, ends: PortEnds, size_bytes: Floats, *, sent: bool) -> Floats:
        return self.rates.delays(ends.vm, ends.vnic, 8 * size_bytes, sent=sent, local=ends.local)
