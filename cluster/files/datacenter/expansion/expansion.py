"""Expansion of validated groups to the specification of every host and VM.

A datacenter file describes hosts and VMs in *groups*. A *plan* (``HostPlan``, ``VmPlan``) is one
group with its references resolved, and with the names of its members. Where a group has a list of
values for a setting, its members take them in turn: hence the many ``index % len(values)``.

``expand`` first converts each part of the file by itself. Then it adds what depends on several
parts: guest clusters, the clients that measure services on pools, and the data on datastores.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from cluster.files.datacenter.expansion.balancing_expansion import balancing, power, rule
from cluster.files.datacenter.expansion.disk_expansion import disk_load
from cluster.files.datacenter.expansion.fault_tolerance_expansion import pair_settings
from cluster.files.datacenter.expansion.hibernation_expansion import hibernation_plan
from cluster.files.datacenter.expansion.migration_expansion import (
    file_profile,
    link_bps,
    migration,
    migration_bps,
    used_memory,
)
from cluster.files.datacenter.expansion.plan import HostPlan, VmPlan, group_names
from cluster.files.datacenter.expansion.platform_expansion import (
    containers_of,
    guest_fault_response,
)
from cluster.files.datacenter.expansion.storage_expansion import (
    admission,
    arrays,
    clients,
    counted_once,
    datastores_stating_used,
    lease_and_renewal_s,
    volumes,
)
from cluster.files.datacenter.expansion.study_expansion import study_settings
from cluster.files.datacenter.expansion.unknown_expansion import unknowns_of
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema import schema, vm_schema, workload_schema
from cluster.files.datacenter.schema.memory_schema import MemoryOvercommit
from cluster.files.datacenter.schema.processor_schema import scheduler
from fusion import spec
from fusion.availability.services.clients import measuring_clients, with_service_clients
from fusion.hosts.compute.power_classes import assumed_watts
from fusion.settings.alarm_receivers import AlarmReceivers
from fusion.settings.gpus import HostGpus
from fusion.settings.guest_defaults import guest_defaults
from fusion.settings.hot_plug import GuestSystem
from fusion.settings.numa import HostNuma, VmNuma
from fusion.settings.platforms import defaults_of
from fusion.settings.services import ServiceSpec
from fusion.settings.traffic import Traffic
from fusion.settings.vnics import VnicKind
from fusion.storage.used_data import first_volumes, with_assumed_data, with_data_in_volumes
from fusion.vms.properties import PLAIN

if TYPE_CHECKING:
    from cluster.files.datacenter.schema.fault_schema import Faults
    from fusion.availability.guest_clusters.spec import GuestClusterSpec
    from fusion.chaos.faults.plan import FaultPlan
    from fusion.networks.switching.config import NetworkConfig


def expand(file: schema.DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans) -> spec.Datacenter:
    """Return the datacenter that ``file`` describes."""
    lease_s, renewal_s = lease_and_renewal_s(file)
    guest_clusters = _guest_clusters(file, vms)
    services = _services(file, vms, guest_clusters)
    planned = tuple(vm for plan in vms for vm in vms_of(plan, file))
    if defaults_of(file.platform):
        planned = with_assumed_data(planned, datastores_stating_used(file.storage))
    datacenter = spec.Datacenter(
        name=file.datacenter,
        clusters=tuple(cluster_of(cluster) for cluster in file.clusters),
        hosts=tuple(host for plan in hosts for host in hosts_of(plan, file)),
        vms=planned,
        seed=file.seed,
        speed=file.speed,
        tick_s=file.heartbeat.interval if file.tick is None else file.tick,
        heartbeat_interval_s=file.heartbeat.interval,
        heartbeat_misses=file.heartbeat.misses,
        hosts_per_actor=1 if file.hosts_per_actor == "auto" else file.hosts_per_actor,
        packs_automatically=file.hosts_per_actor == "auto",
        first_port=file.first_port,
        faults=_fault_plan(file.faults),
        failure_rates=_fault_plan(file.failure_rates),
        detector=spec.DetectorSpec(
            kind=spec.DetectorKind(file.heartbeat.detector), phi=file.heartbeat.phi
        ),
        arrays=arrays(file.storage, hosts, file.platform),
        lease_s=lease_s,
        renewal_s=renewal_s,
        move_bytes_s=file.storage.move_rate or 0.0,
        clients=with_service_clients(clients(file.clients, vms), services, planned),
        sample=file.data_plane.sample,
        starts_at=file.starts_at,
        network=_network(file, hosts),
        traffic=_traffic(file, vms),
        services=services,
        study=study_settings(file.study),
        alarms=AlarmReceivers(
            webhooks=tuple(file.alarms.webhooks),
            syslog=tuple(file.alarms.syslog),
            levels=tuple(file.alarms.levels),
        ),
        notes=notes_of(vms),
        standby_vrm=file.vrm.standby,
        platform=file.platform,
        manager=manager_of(file),
        on_guest_fault=guest_fault_response(file.platform),
        guest_defaults=guest_defaults(file.platform),
        memory_profiles=tuple(file_profile(file, name) for name in file.memory_profiles),
        unknowns=unknowns_of(file, hosts, vms),
    )
    if guest_clusters:
        from cluster.files.datacenter.expansion.guest_cluster_expansion import add_guest_clusters

        datacenter = add_guest_clusters(datacenter, file, guest_clusters)
    if datacenter.pools:
        # A pool is a datastore on the disks of hosts. It can block one volume while the guest runs
        # on, which a client that writes elsewhere would miss. So the clients are kept, and services
        # get further ones, or theirs are made to wait for all volumes.
        datacenter = replace(datacenter, clients=measuring_clients(datacenter))
    stated = _datastores_with_used(datacenter)
    if stated:
        # The data that is left after thick volumes and swap files is divided among the thin ones.
        datacenter = with_data_in_volumes(with_data_counted_once(datacenter), stated)
    if file.storage.pools:
        from cluster.files.datacenter.expansion.pool_guests import with_controllers, with_guest_data

        datacenter = with_controllers(with_guest_data(datacenter), file.storage.pools)
    has_thick_volumes = not all(volume.thin for volume in first_volumes(datacenter))
    has_swap_files = any(cluster.memory_overcommit for cluster in datacenter.clusters)
    if not (stated or has_thick_volumes or has_swap_files):
        return datacenter
    from fusion.policy.launch_space import with_full_datastores

    return with_full_datastores(datacenter)


def _datastores_with_used(datacenter: spec.Datacenter) -> set[str]:
    return {it.name for array in datacenter.arrays for it in array.datastores if it.other_bytes}


def with_data_counted_once(datacenter: spec.Datacenter) -> spec.Datacenter:
    """Subtract the thick volumes and swap files of the launch from ``other_bytes`` of datastores.

    ``other_bytes`` arrives as the key ``used`` of the file: all space that is in use. That includes
    thick volumes and swap files, which the launch allocates itself, and which would count twice.
    Afterwards, it is only the other data, such as the content of thin volumes.
    """
    if not _datastores_with_used(datacenter):
        return datacenter
    from fusion.policy.launch_space import counted_volumes, swap_at_launch

    volumes, swap_bytes = counted_volumes(datacenter), swap_at_launch(datacenter)
    corrected_arrays = tuple(
        replace(array, datastores=counted_once(array.datastores, volumes, swap_bytes))
        for array in datacenter.arrays
    )
    return replace(datacenter, arrays=corrected_arrays)


# Few files have these keys, and what belongs to them takes long to import.


def _fault_plan(faults: Faults | None) -> FaultPlan | None:
    if faults is None:
        return None
    from cluster.files.datacenter.expansion.fault_expansion import fault_plan

    return fault_plan(faults)


def _network(file: schema.DatacenterFile, hosts: Sequence[HostPlan]) -> NetworkConfig | None:
    if not file.has_switch:
        return None
    from cluster.files.datacenter.expansion.network_expansion import network

    return network(file, hosts)


def _traffic(file: schema.DatacenterFile, vms: VmPlans) -> Traffic:
    if not file.traffic:
        return Traffic()
    from cluster.files.datacenter.expansion.traffic_expansion import traffic

    return traffic(file.traffic, vms)


def _guest_clusters(file: schema.DatacenterFile, vms: VmPlans) -> list[GuestClusterSpec]:
    if not file.guest_clusters:
        return []
    from cluster.files.datacenter.expansion.guest_cluster_expansion import guest_cluster

    return [guest_cluster(entry, file, vms) for entry in file.guest_clusters]


def _services(
    file: schema.DatacenterFile, vms: VmPlans, guest_clusters: Sequence[GuestClusterSpec]
) -> tuple[ServiceSpec, ...]:
    if not file.services:
        return ()
    from cluster.files.datacenter.expansion.service_expansion import services

    return services(file, vms, guest_clusters)


def notes_of(vms: VmPlans) -> tuple[str, ...]:
    """Return notes for the operator on load traces whose samples were corrected when read.

    Each note begins with the key of its group in the file, such as ``vms[2].workload``.
    """
    return tuple(f"{plan.load_place}: {note}" for plan in vms for note in plan.notes)


def manager_of(file: schema.DatacenterFile) -> spec.Manager:
    """Return the VRM as operators see it."""
    return spec.Manager(
        needed_for_ha=file.vrm.needed_for_ha, vms=tuple(file.vrm.vms), takeover_s=file.vrm.takeover
    )


def cluster_of(cluster: schema.Cluster) -> spec.ClusterSpec:
    """Return the specification of a cluster.

    The key ``memory_overcommit`` of the file is a group of settings, or None. The field of that
    name in the specification is a flag: whether hosts overcommit in normal operation, and not only
    after failovers. Without the flag, ``memory_ratio`` has no effect, and keeps its default.
    """
    overcommit = cluster.memory_overcommit or MemoryOvercommit()
    quorum = cluster.quorum
    return spec.ClusterSpec(
        name=cluster.name,
        placement=spec.Placement(cluster.placement),
        ha=cluster.ha,
        balancing=balancing(cluster.drs),
        power=power(cluster.power_management),
        rules=tuple(map(rule, cluster.rules)),
        memory_overcommit=cluster.overcommits,
        memory_ratio=overcommit.ratio if cluster.overcommits else spec.DEFAULT_MEMORY_RATIO,
        restart_ratio=overcommit.higher_restart_ratio,
        counts_used_memory=cluster.counts_used_memory,
        cpu_baseline=cluster.cpu_baseline,
        policy=cluster.policy or "",
        admission=replace(
            admission(cluster.admission),
            counts_reservations=cluster.admission_counts == "reservations",
        ),
        isolation_response=spec.IsolationResponse(cluster.isolation_response),
        storage_fault=spec.StorageFault(cluster.storage_fault),
        isolation_delay_s=cluster.isolation_delay,
        storage_fault_delay_s=cluster.storage_fault_delay,
        unprotected_vms=spec.UnprotectedVms(cluster.unprotected_vms),
        quorum=None
        if quorum is None
        else spec.Quorum(watchdog_s=quorum.watchdog, arbiter=quorum.arbiter),
        restarts_per_host=cluster.restarts_per_host,
        restart_in_steps=cluster.restart_in_steps,
        restart_timeout_s=cluster.restart_timeout,
        autostart_timeout_s=cluster.autostart_timeout,
        autostart_gap_s=cluster.autostart_gap,
        shutdown_policy=spec.ShutdownPolicy(cluster.shutdown_policy),
        protected_vms_per_host=cluster.protected_vms_per_host,
        protected_vcpus_per_host=cluster.protected_vcpus_per_host,
        migration=migration(cluster.migration),
    )


def hosts_of(plan: HostPlan, file: schema.DatacenterFile) -> Iterator[spec.HostSpec]:
    """Yield the hosts of a group."""
    group = plan.group
    cluster = next(each for each in file.clusters if each.name == plan.cluster)
    # Unlike the ratio of a cluster, that of a host always applies. So it is 1 without the key.
    overcommit = cluster.memory_overcommit or MemoryOvercommit(ratio=1.0)
    usable_share = cluster.limits.memory / 100
    dom0 = spec.Dom0(vcpus=group.dom0.vcpus, memory_bytes=group.dom0.memory)
    gpus = group.gpus
    nics = tuple(spec.Nic(nic.name, link_bps(nic, group), tuple(nic.planes)) for nic in group.nics)
    network_bps = migration_bps(group, has_switch=file.has_switch)
    curves = group.power
    if isinstance(curves, str):
        curves = (assumed_watts(curves, group.sockets * group.cores, group.memory),)
    for index, name in enumerate(plan.names):
        yield spec.HostSpec(
            name=name,
            cluster=plan.cluster,
            rack=group.rack,
            sockets=group.sockets,
            cores_per_socket=group.cores,
            core_mhz=group.mhz[index % len(group.mhz)],
            memory_bytes=group.memory,
            dom0=dom0,
            nics=nics,
            cpu_generation=group.cpu_generation,
            power_watts=curves[index % len(curves)] if curves else (),
            migration_bps=network_bps,
            networks=tuple(group.networks or ()),
            boot_s=group.boot,
            start=group.start,
            memory_ratio=overcommit.ratio * usable_share,
            restart_ratio=overcommit.higher_restart_ratio * usable_share,
            vcpus_per_core=cluster.limits.vcpus_per_core,
            numa=HostNuma(
                nodes=group.numa_nodes, placement=cluster.host_numa, guest=cluster.guest_numa
            ),
            threads_per_core=group.threads_per_core,
            scheduler=scheduler(group.scheduler),
            nested_paging_cost=group.nested_paging_cost,
            gpus=None if gpus is None else HostGpus(gpus.model, gpus.passthrough, gpus.shared),
            assumes_power=isinstance(group.power, str),
        )


def vms_of(plan: VmPlan, file: schema.DatacenterFile) -> Iterator[spec.PlannedVm]:
    """Yield the VMs of a group."""
    group = plan.group
    disk_hosts = plan.disk_hosts or [""]  # of local volumes; an empty name if there are none
    volumes_by_host = {
        host: volumes(group.volumes, file.storage, host) for host in dict.fromkeys(disk_hosts)
    }
    loads = workloads_of(plan)
    memories = {size.memory: used_memory(file, group, size.memory) for _, size in plan.sizes}
    cluster = next(each for each in file.clusters if each.name == plan.cluster)
    cards = _vnics(group)
    groups = plan.group_names or group_names(plan.names, plan.created_s)
    initial_hosts = group.initial_host or [""]
    plain_fields = _plain_fields(group)
    containers = containers_of(file)
    for index, name in enumerate(plan.names):
        size = plan.size_of(index)
        initial_host = initial_hosts[index % len(initial_hosts)]
        vm = spec.VmSpec(
            name=name,
            cluster=plan.cluster,
            vcpus=size.vcpus,
            vcpu_mhz=size.mhz,
            memory_bytes=size.memory,
            cpu=_cpu(group.cpu, size.vcpus),
            workload=loads[index % len(loads)],
            boot_s=group.boot,
            shutdown_s=group.shutdown,
            disk_timeout_s=group.disk_timeout or 0.0,
            boot_needs=tuple(dict.fromkeys(group.boot_needs)),
            boot_needs_timeout_s=group.boot_needs_timeout or 0.0,
            autostart_delay_s=group.autostart_delay,
            volumes=volumes_by_host[disk_hosts[index % len(disk_hosts)]],
            memory=memories[size.memory],
            vnics=cards,
            gpu=group.gpu or "",
            gpu_percent=group.gpu_load if group.gpu_shared else 0.0,
            pinned_to=initial_host if group.belongs_to_host else group.pinned_to or "",
            disk=disk_load(group.disk),
            hibernation=hibernation_plan(group.hibernation),
            fault_tolerance=pair_settings(group.fault_tolerance),
            memory_reservation_bytes=group.memory_reservation.of(size.memory),
            numa=VmNuma(
                nodes=group.numa.nodes,
                cpus=group.numa.cpus,
                virtual_nodes=group.numa.virtual_nodes or 0,
            ),
            guest_system=GuestSystem(group.guest),
            auto_scale=group.auto_scale,
            counts_used_memory=cluster.counts_used_memory,
            **plain_fields,
        )
        if name in containers:
            vm = replace(vm, container=True)
        yield spec.PlannedVm(
            spec=vm,
            group=groups[index % len(groups)],
            start=group.start,
            initial_host=initial_host,
            created_s=plan.created_s[index % len(plan.created_s)],
            deleted_s=plan.deleted_s[index % len(plan.deleted_s)],
            assumed_load=plan.assumed_load,
            assumed_peak=plan.assumed_peak,
        )


def _plain_fields(group: vm_schema.VmGroup) -> dict[str, Any]:
    """Return the fields of ``VmSpec`` that are copied from keys of the same name in ``group``.

    ``PLAIN`` has the defaults of all fields that are a flag, a number or a member of an enum. Those
    that are also keys of a group are copied, such as ``ha``, ``autostart`` and
    ``restart_priority``. The type of the default converts the value, for example text to an enum.
    """
    return {
        name: type(default)(getattr(group, name))
        for name, default in PLAIN.items()
        if name in vm_schema.VmGroup.key_names()
    }


def _vnics(group: vm_schema.VmGroup) -> tuple[spec.Vnic, ...]:
    """Return the network cards of each VM of ``group``."""
    return tuple(
        spec.Vnic(
            network=nic.network or "",
            kind=VnicKind(nic.kind),
            port_group=nic.port_group or "",
            address=nic.address or "",
            security_groups=tuple(nic.security_groups),
            ip_mac_binding=nic.ip_mac_binding,
            queues=nic.queues,
        )
        for nic in group.nics
    )


def _cpu(cpu: vm_schema.CpuQos, vcpus: int) -> spec.CpuQos:
    return spec.CpuQos(
        shares=spec.SHARES_PER_VCPU * vcpus if cpu.shares is None else cpu.shares,
        limit_mhz=math.inf if cpu.limit is None else cpu.limit,
        reservation_mhz=cpu.reservation,
        realtime=cpu.scheduling == "realtime",
    )


def spread_phase_s(load: workload_schema.SineLoad, index: int, total: int) -> float:
    """Return the phase of the ``index``-th of ``total`` VMs whose phases are spread."""
    return load.period * index / total


def workloads_of(plan: VmPlan) -> Sequence[spec.Workload]:
    """Return one workload for all VMs of the group, or one for each."""
    match plan.group.workload:
        case workload_schema.ConstantLoad() as load:
            return [spec.Constant(load.percent)]
        case workload_schema.SineLoad() as load:
            span = plan.span_of("workload")
            spread = [spread_phase_s(load, index, span.total) for index in span.indices]
            phases = spread if load.phase == "spread" else [load.phase]
            return [spec.Sine(load.mean, load.amplitude, load.period, phase) for phase in phases]
        case workload_schema.StepLoad() as load:
            return [spec.Step(tuple((level.at, level.percent) for level in load.levels))]
        case workload_schema.BurstsLoad() as load:
            return [spec.Bursts(load.base, load.peak, load.mean_gap, load.mean_burst)]
        case workload_schema.TraceLoad() | workload_schema.TracesLoad():
            return plan.traces
