"""Last stage of the VRM: the parts that agents, operators and the launcher call."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.agents.host_notices import HostNotices
from cluster.roles.vrm.agents.registry import Registry
from cluster.roles.vrm.agents.reports import Reports
from cluster.roles.vrm.api.host_memory import HostMemoryClient
from cluster.roles.vrm.api.object_counts import ObjectCounts
from cluster.roles.vrm.api.service import VrmService
from cluster.roles.vrm.api.shared_memory import SharedMemoryClient
from cluster.roles.vrm.api.vm_lists import VmLists
from cluster.roles.vrm.assembly.compute import ComputeParts
from cluster.roles.vrm.assembly.scheduling import SchedulingParts
from cluster.roles.vrm.clones.parts import CloneParts
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.launch import DatacenterLaunch
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.resume.procedure import DatacenterResume
from cluster.roles.vrm.vms.deployment import GroupDeployment
from cluster.roles.vrm.vms.faulty_guests import FaultyGuests
from cluster.roles.vrm.vms.lifetimes import VmLifetimes
from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.network import Network
from cluster.runtime.role import Endpoint
from cluster.runtime.routine_counters import Attributes, Entries
from cluster.telemetry.metrics.vrm import Lateness, heartbeat_lateness
from fusion.settings.platforms import NO_PLATFORM
from fusion.spec import LaunchedDatacenter


def build_registry(
    core: Core, compute: ComputeParts, reports: Reports, *, restarted: Callable[[Host], None]
) -> Registry:
    """Build the service at which agents register and report."""
    for prepare in (
        compute.availability.host_power.notify_ready,
        compute.vms.configuration.resend,
        compute.agents.copies.discard,
        compute.availability.restarts.host_returned,
    ):
        core.hooks.host_ready.follow(prepare)
    lateness, published = Lateness(), core.published
    registry = Registry(
        core,
        reports=reports,
        copies=compute.agents.copies,
        notices=HostNotices(
            core,
            missed_arrays=compute.availability.storage.apply_report,
            faulty=FaultyGuests(
                core,
                compute.agents.client,
                compute.vms.lifecycle,
                compute.availability.failover,
            ).respond,
        ),
        detector=compute.detector,
        lateness=lateness,
        network_revision=compute.networks.revision,
        network_applied=compute.networks.note_report,
        ports_counted=compute.networks.counters.apply,
        lost=restarted,
        ready=core.hooks.host_ready,
    )
    text = "Reports received from agent processes"
    published.counter("fusion_vrm_reports", text, lambda: registry.reports_total)
    text = "Longest heartbeat delay since the VRM started (emulated seconds)"
    published.gauge("fusion_vrm_heartbeat_lateness_max_seconds", text, lambda: lateness.max_s)
    published.metrics(lateness.read, heartbeat_lateness)
    counters = Entries(lateness.counts), Attributes(lateness, "sum_s")
    core.hooks.add_routine_counters.follow(
        lambda found: found.extend((*counters, Attributes(registry, "reports_total")))
    )
    return registry


def build_service(
    core: Core,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    endpoint: Endpoint,
    world: str,
    speed: Callable[[], float],
    compute: ComputeParts,
    scheduling: SchedulingParts,
    clones: CloneParts,
) -> VrmService:
    """Build the service of operators for hosts and VMs."""
    about = vrm_pb2.Status(
        datacenter=datacenter.name,
        world=world,
        vrm_address=endpoint.address,
        vrm_pid=endpoint.pid,
        vrm_metrics_url=endpoint.metrics_url,
        vrm_generation=core.generation,
        platform="" if datacenter.platform == NO_PLATFORM else datacenter.platform,
    )
    shared_memory = SharedMemoryClient(network, limit_s=core.interval_s)
    return VrmService(
        core,
        about=about,
        speed=speed,
        lifecycle=compute.vms.lifecycle,
        configuration=compute.vms.configuration,
        hibernation=compute.hibernation.service,
        client_requests=scheduling.plans.client_requests,
        hosts=scheduling.hosts,
        migration_service=scheduling.migration.service,
        arrays=compute.agents.arrays,
        shared_memory=shared_memory,
        host_memory=HostMemoryClient(network, limit_s=core.interval_s),
        vm_lists=VmLists(core, compute.networks, clones.template_log, shared_memory),
        counts=ObjectCounts(
            core, compute.placer.rules, clones.template_log, compute.networks.switch
        ),
    )


def build_launch(
    core: Core, name: str, compute: ComputeParts, start_failures: dict[str, str]
) -> DatacenterLaunch:
    """Build the launch of the datacenter ``name``, which adds to ``start_failures``."""
    deployment = GroupDeployment(
        core,
        starter=compute.vms.starter,
        start_failures=start_failures,
        resolver=compute.availability.resolver,
        volumes=compute.vms.volumes,
        launching=compute.placer.rules.launching,
    )
    resume = DatacenterResume(core, name, vms=compute.vms, availability=compute.availability)
    core.resume = resume
    if resume.is_new or resume.under_way:
        compute.resync.extend()
    return DatacenterLaunch(
        core.inventory,
        deployment,
        compute.availability.host_power,
        compute.resync,
        VmLifetimes(core, deployment=deployment, lifecycle=compute.vms.lifecycle),
        resume,
        compute.placer,
    )
