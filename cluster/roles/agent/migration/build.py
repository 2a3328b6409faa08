"""Construction of the migrations of an agent."""

from __future__ import annotations

from cluster.roles.agent.guest_faults.disk_timeouts import DiskTimeouts
from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.migration.announcements import Announcements
from cluster.roles.agent.migration.context import MigrationContext, MigrationLinks
from cluster.roles.agent.migration.framing import receive_over
from cluster.roles.agent.migration.memory_digest import MemoryDigests
from cluster.roles.agent.migration.service import AgentMigrations
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.port_rates import PortRates
from cluster.roles.agent.vms.build import VmStorage
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.runtime.network import Plane, Stubs


def build(
    core: AgentCore,
    copies: VmCopies,
    storage: VmStorage,
    switches: HostSwitches,
    rates: PortRates,
    *,
    disk_timeouts: DiskTimeouts,
) -> AgentMigrations:
    """Build the migrations; with a distributed switch, they share the ``rates`` of VMs."""
    return AgentMigrations(
        MigrationContext(
            surroundings=core.surroundings,
            host_group=core.host_group,
            copies=copies,
            ledgers=storage.ledgers,
            renewals=storage.renewals,
            disk_timeouts=disk_timeouts,
            opener=storage.opener,
            arrays=core.arrays,
            switches=switches,
            hosts=Stubs(core.network, receive_over, Plane.MIGRATION),
            announcements=Announcements(
                gateway=core.surroundings.gateway,
                copies=copies,
                network=core.network,
                time_limit_s=core.surroundings.renewal_s,
                clock=core.clock,
            ),
            background=core.background,
            links=MigrationLinks.of(
                core.host_group.specs,
                core.clock,
                rates.host_flows if switches.enabled else None,
            ),
            clock=core.clock,
            interval_s=core.interval_s,
            counters=core.counters,
            memory_digests=MemoryDigests(),
            dom0=rates.dom0 if switches.enabled else None,
        )
    )
