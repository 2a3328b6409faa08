"""State and services that every capability of an agent uses."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.connectivity import Connectivity
from cluster.roles.agent.host.host_clocks import HostClocks
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import DatedNotices, NoticeQueue
from cluster.roles.agent.host.requests import Requests
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.rpc.services import Services
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.role import Endpoint
from cluster.telemetry.metrics.agent import AgentCounters
from fusion.spec import HostSpec


class AgentCore:
    """Hosts of one process, with the seams and queues that all capabilities of its agent share.

    ``interval_s`` is the time between two heartbeats. ``dated`` adds to ``notices`` by the clocks
    of the hosts.
    """

    def __init__(
        self,
        *,
        hosts: Sequence[tuple[HostSpec, int]],
        endpoint: Endpoint,
        tick_s: float,
        interval_s: float,
        clock: Clock,
        network: Network,
        surroundings: Surroundings,
    ) -> None:
        self.endpoint = endpoint
        self.tick_s = tick_s
        self.interval_s = interval_s
        self.clock = clock
        self.network = network
        self.surroundings = surroundings
        self.counters = AgentCounters()
        self.services = Services()
        self.host_group = HostGroup(hosts, tick_s=tick_s, clock=clock)
        self.requests = Requests(self.host_group, self.counters)
        self.arrays = ArrayStubs(network)
        self.notices = NoticeQueue(self.counters.notices)
        self.clocks = HostClocks((spec.name for spec, _ in hosts), clock)
        self.dated = DatedNotices(self.notices, self.clocks)
        self.background = Background(self.host_group, self.notices, clock, interval_s=interval_s)
        self.connectivity = Connectivity(
            surroundings.arrays,
            incarnation=self.host_group.incarnation,
            lease_s=surroundings.lease_s,
            silence_s=surroundings.heartbeat_misses * interval_s,
            now_s=clock.now(),
        )
