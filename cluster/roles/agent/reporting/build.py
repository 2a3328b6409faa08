"""Construction of the reports of an agent to the VRM."""

from __future__ import annotations

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.port_counters import PortCounters
from cluster.roles.agent.reporting.report_details import ReportDetails
from cluster.roles.agent.reporting.reporter import Reporter
from cluster.roles.agent.vms.build import VmStorage
from cluster.roles.agent.vms.vm_copies import VmCopies


def build(
    core: AgentCore,
    copies: VmCopies,
    storage: VmStorage,
    *,
    switches: HostSwitches,
    port_counters: PortCounters,
    first_heartbeat_s: float,
) -> Reporter:
    """Build the reporter; regular heartbeats begin ``first_heartbeat_s`` after it registered."""
    return Reporter(
        host_group=core.host_group,
        membership=core.requests.membership,
        details=ReportDetails(
            copies, core.host_group.guest_faults, core.notices, core.connectivity, core.clock
        ),
        connectivity=core.connectivity,
        switches=switches,
        port_counters=port_counters,
        disk_loads=storage.disk_loads,
        volumes=storage.volumes if core.surroundings.arrays else None,
        endpoint=core.endpoint,
        interval_s=core.interval_s,
        first_heartbeat_s=first_heartbeat_s,
        clock=core.clock,
        network=core.network,
        counters=core.counters,
    )
