"""View of the distributed switch on the hosts of a process, for metrics."""

from __future__ import annotations

from prometheus_client.registry import Collector

from cluster.roles.agent.networks.parts import NetworkContext
from cluster.roles.agent.networks.port_counters import PortCounters
from cluster.roles.agent.networks.port_rates import PortRates
from cluster.telemetry.metrics.networks import NetworkMetrics, NetworkView


class NetworkObservation:
    """Publishes a view at each heartbeat, once somebody wants metrics."""

    def __init__(self, context: NetworkContext, rates: PortRates, counters: PortCounters) -> None:
        self._context = context
        self._rates = rates
        self._counters = counters
        self._view = NetworkView()

    def collectors(self, datacenter: str) -> list[Collector]:
        """Return the metrics collectors; there are none without a distributed switch."""
        context = self._context
        if not context.switches.enabled:
            return []
        self._counters.counted.follow(self._publish)
        group = context.host_group
        return [
            NetworkMetrics(
                datacenter, group.specs, lambda: self._view, lambda: group.view, self._group_of
            )
        ]

    def _publish(self) -> None:
        switches, counters = self._context.switches, self._counters
        keys, totals = counters.totals()
        names, demand, cores = self._rates.dom0_loads()
        compression = self._rates.dom0.compression_cores
        self._view = NetworkView(
            revision=switches.revision,
            latest=switches.latest,
            keys=keys,
            totals=totals,
            refused=dict(counters.refused),
            uplinks=counters.uplinks.loads.rows,
            dom0=[*zip(names, demand.tolist(), cores.tolist(), compression.tolist(), strict=True)],
        )

    def _group_of(self, vm: int, vnic: int) -> str:
        ports = self._context.switches.ports(vm)
        return next((port.group for port in ports if port.vnic == vnic), "")
