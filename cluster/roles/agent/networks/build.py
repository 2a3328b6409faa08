"""Construction of the network of the hosts of a process."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from cluster.roles.agent.networks.captures import Captures
from cluster.roles.agent.networks.links import HostLinks
from cluster.roles.agent.networks.observation import NetworkObservation
from cluster.roles.agent.networks.parts import NetworkContext
from cluster.roles.agent.networks.port_counters import PortCounters
from cluster.roles.agent.networks.port_rates import PortRates
from cluster.roles.agent.networks.updates import NetworkUpdates
from cluster.roles.agent.networks.uplink_use import UplinkUse
from cluster.runtime.quiet import Skip


@dataclass(frozen=True, slots=True)
class HostNetwork:
    """Parts of the network beside ``HostSwitches``."""

    context: NetworkContext
    updates: NetworkUpdates
    rates: PortRates
    captures: Captures
    counters: PortCounters
    links: HostLinks
    observation: NetworkObservation

    def keep_running(self) -> None:
        """Start all loops."""
        if self.context.switches.enabled:
            keep = self.context.background.keep_running
            keep("updating the network", self.updates.keep_updated)
            for part in (self.rates, self.captures, self.counters):
                part.keep_running()

    def skip(self, skip: Skip) -> None:
        """Count the bulk traffic of skipped time."""
        if self.context.switches.enabled:
            rates = self.rates.bulk_rates()
            carried = np.array([rates.sent_bytes_s, rates.received_bytes_s]) * skip.lasting_s
            self.counters.add_skipped_bulk(rates.vm, rates.vnic, carried)


def build(context: NetworkContext) -> HostNetwork:
    """Build all parts."""
    rates = PortRates(context)
    counters = PortCounters(context, rates.bulk_bytes, UplinkUse(context, rates.uplink_loads))
    return HostNetwork(
        context,
        NetworkUpdates(context.switches, context.network, context.interval_s),
        rates,
        Captures(context),
        counters,
        HostLinks(context.switches, rates, context),
        NetworkObservation(context, rates, counters),
    )
