"""Parts of an agent that its migrations share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.roles.agent.guest_faults.disk_timeouts import DiskTimeouts
from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.roles.agent.migration.announcements import Announcements
from cluster.roles.agent.migration.framing import Receive
from cluster.roles.agent.migration.link import MigrationLink
from cluster.roles.agent.migration.memory_digest import MemoryDigests
from cluster.roles.agent.networks.dom0_work import Dom0Work
from cluster.roles.agent.networks.host_flows import HostFlows
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.vms.leases import LeaseRenewals
from cluster.roles.agent.vms.ledgers.build import Ledgers
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.volume_opening import VolumeOpener
from cluster.runtime.clock import Clock
from cluster.runtime.network import Stubs
from cluster.telemetry.metrics.agent import AgentCounters
from fusion.migration.goodput import goodput_bytes_s
from fusion.spec import HostSpec


@dataclass(frozen=True, slots=True)
class MigrationLinks:
    """Migration networks of the hosts of a process, out and in, by host."""

    egress: Mapping[str, MigrationLink]
    ingress: Mapping[str, MigrationLink]
    bytes_s: Mapping[str, float]  # capacity of each, per direction

    @staticmethod
    def of(
        specs: Sequence[HostSpec], clock: Clock, flows: HostFlows | None = None
    ) -> MigrationLinks:
        """Return the links of the hosts in ``specs``; some share their network by ``flows``."""
        bytes_s = {spec.name: goodput_bytes_s(spec.migration_bps) for spec in specs}
        egress, ingress = (
            {
                host: MigrationLink(
                    clock, each, None if flows is None else flows.of(host, sent=sent)
                )
                for host, each in bytes_s.items()
            }
            for sent in (True, False)
        )
        return MigrationLinks(egress, ingress, bytes_s)


@dataclass(frozen=True, slots=True, kw_only=True)
class MigrationContext:
    """Shared by all migrations of a process, out and in."""

    surroundings: Surroundings
    host_group: HostGroup
    copies: VmCopies
    ledgers: Ledgers
    renewals: LeaseRenewals
    disk_timeouts: DiskTimeouts
    opener: VolumeOpener
    arrays: ArrayStubs
    switches: HostSwitches
    hosts: Stubs[Receive]
    announcements: Announcements
    background: Background
    links: MigrationLinks
    clock: Clock
    interval_s: float  # of heartbeats
    counters: AgentCounters
    memory_digests: MemoryDigests
    dom0: Dom0Work | None = None  # with a distributed switch

    @property
    def silence_s(self) -> float:
        """Time without a message after which the other side of a migration is given up."""
        return self.surroundings.lease_s / 2
