"""Construction of the traffic between VMs, for datacenters that have any."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.networks.port_exchanges import PortExchanges
from cluster.roles.agent.traffic.calls import ReceiverCalls
from cluster.roles.agent.traffic.context import TrafficContext
from cluster.roles.agent.traffic.intervals import SendingInterval
from cluster.roles.agent.traffic.moves import TrafficStates
from cluster.roles.agent.traffic.receivers import RequestReceivers
from cluster.roles.agent.traffic.reports import INTERVALS, ResultReports
from cluster.roles.agent.traffic.senders import RequestSenders
from cluster.roles.agent.traffic.service import HostTrafficService
from cluster.rpc.services import Services
from cluster.runtime.clock import calendar_s
from cluster.runtime.quiet import SkipConditions
from fusion.networks.traffic.results import RequestResults


@dataclass(frozen=True, slots=True)
class VmTraffic:
    """Requests between VMs; bulk data is part of ``PortRates``."""

    context: TrafficContext
    results: RequestResults
    senders: RequestSenders
    receivers: RequestReceivers
    states: TrafficStates
    reports: ResultReports

    def keep_running(self) -> None:
        """Start all loops."""
        keep = self.context.background.keep_running
        keep("locating VMs", self.context.peers.keep_locating)
        keep("announcing VMs", self.states.keep_announcing)
        keep("reporting request results", self.reports.keep_reporting)
        for every_s in self.context.surroundings.traffic_index.intervals_s:
            interval = SendingInterval(self.senders, self.context, self.results, every_s)
            keep("sending VM requests", interval.keep_sending)

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        now_s = calendar_s(self.context.clock)
        if not self.results.is_steady(now_s, now_s - conditions.unchanged_s):
            conditions.is_too_early = True
        conditions.intervals_s.update(self.results.intervals_s(now_s))
        conditions.intervals_s.add(INTERVALS * self.context.interval_s)
        # Skipped requests have to reach the VRM before their host may die.
        conditions.need_lead((INTERVALS + 1) * self.context.interval_s)


def build(context: TrafficContext, exchanges: PortExchanges, services: Services) -> VmTraffic:
    """Build all parts."""
    results = RequestResults(context.requests)
    receivers = RequestReceivers(context, exchanges)
    states = context.switches.vm_states = TrafficStates(context, results)
    senders = RequestSenders(context, results, ReceiverCalls(context, receivers), exchanges)
    services.serve(HostTrafficService(context, senders, receivers, results, states))
    return VmTraffic(
        context,
        results,
        senders,
        receivers,
        states,
        ResultReports(context, results),
    )
