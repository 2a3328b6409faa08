"""Construction of the parts through which VMs use their volumes."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.vms.disk_loads import DiskLoads
from cluster.roles.agent.vms.full_datastores import FullDatastores
from cluster.roles.agent.vms.host_volumes import HostVolumes
from cluster.roles.agent.vms.leases import LeaseRenewals
from cluster.roles.agent.vms.ledgers import build as guest_ledgers
from cluster.roles.agent.vms.ledgers.build import Ledgers
from cluster.roles.agent.vms.reservations import HostReservations
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.volume_opening import VolumeOpener
from cluster.roles.agent.vms.volume_plugging import VolumePlugger
from cluster.rpc.v1.shared_volumes_pb2_grpc import ArraySharedVolumesStub
from cluster.runtime.network import Plane, Stubs


@dataclass(frozen=True, slots=True)
class VmStorage:
    """Leases, ledgers and volumes of the VMs of a process, which later capabilities build on."""

    disk_loads: DiskLoads
    renewals: LeaseRenewals
    ledgers: Ledgers
    opener: VolumeOpener
    plugger: VolumePlugger
    volumes: HostVolumes


def build(core: AgentCore, copies: VmCopies) -> VmStorage:
    """Build the parts, and declare their services."""
    disk_loads = DiskLoads(core.endpoint.name, core.host_group)
    renewals = LeaseRenewals(
        surroundings=core.surroundings,
        arrays=core.arrays,
        host_group=core.host_group,
        copies=copies,
        connectivity=core.connectivity,
        disk_loads=disk_loads,
        clock=core.clock,
        counters=core.counters,
    )
    ledgers = guest_ledgers.build(
        host_group=core.host_group,
        copies=copies,
        arrays=core.arrays,
        time_limit_s=core.surroundings.renewal_s,
        clock=core.clock,
        background=core.background,
    )
    disk_loads.entries.answer_with(ledgers.limits.rates)
    renewals.on_full_datastores.follow(ledgers.writer.retry_full_datastores)
    renewals.waits.changed.follow(lambda: ledgers.writer.retry_served(renewals.waits))
    full_datastores = FullDatastores(core.host_group, copies, ledgers.writer.refusals)
    renewals.on_applied.follow(full_datastores.apply)
    core.services.serve(
        HostReservations(
            core.requests,
            host_group=core.host_group,
            copies=copies,
            arrays=Stubs(core.network, ArraySharedVolumesStub, Plane.STORAGE),
            time_limit_s=core.surroundings.renewal_s,
            clock=core.clock,
        )
    )
    opener = VolumeOpener(
        core.surroundings.arrays,
        paired=core.surroundings.paired_arrays,
        arrays=core.arrays,
        time_limit_s=core.surroundings.lease_s / 2,
        clock=core.clock,
    )
    plugger = VolumePlugger(
        host_group=core.host_group,
        copies=copies,
        ledgers=ledgers,
        opener=opener,
        renewals=renewals,
        membership=core.requests.membership,
        clock=core.clock,
        lease_s=core.surroundings.lease_s,
    )
    volumes = HostVolumes(core.host_group, copies, plugger, core.requests)
    core.services.serve(volumes)
    return VmStorage(disk_loads, renewals, ledgers, opener, plugger, volumes)
