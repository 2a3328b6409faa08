"""Entries for the VMs of a state, and for what refers to them."""

from __future__ import annotations

from cluster.files.datacenter.chosen_values import ChosenValues
from cluster.files.datacenter.designs.trees import Tree
from cluster.files.datacenter.schema import guest_cluster_schema, service_schema, storage_schema
from cluster.files.datacenter.schema.network_schema import Vnic
from cluster.files.datacenter.schema.numa_schema import Numa
from cluster.files.datacenter.schema.vm_schema import CpuQos, VmGroup
from cluster.files.datacenter.states.values import percent, written
from cluster.files.datacenter.workload_trees import HeldTraces, workload_tree
from cluster.files.yaml_text import size
from fusion import spec
from fusion.availability.assumed_values import has_usual_takeover
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.availability.services.clients import is_service_client
from fusion.hosts.memory.profiles import PROFILES
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec


def vm_entry(
    state: spec.Datacenter, planned: spec.PlannedVm, chosen: ChosenValues, traces: HeldTraces
) -> Tree:
    vm = planned.spec
    pair, scale = vm.fault_tolerance, vm.auto_scale
    is_free = not vm.belongs_to_host  # otherwise several keys are implied
    entry = written(
        VmGroup,
        name=vm.name,
        cluster=vm.cluster if len(state.clusters) > 1 else None,
        initial_host=planned.initial_host if is_free else vm.pinned_to,
        vcpus=vm.vcpus,
        mhz=vm.vcpu_mhz,
        memory_bytes=vm.memory_bytes,
        memory_reservation_bytes=vm.memory_reservation_bytes or None,
        workload=_workload(planned, traces),
        cpu=_cpu(vm),
        start=planned.start,
        volumes=[_volume(each) for each in vm.volumes if not each.shared],
        container=vm.container,
        ha=vm.ha if is_free else None,
        autostart=vm.autostart and is_free,
        autostart_delay=vm.autostart_delay_s,
        restart_priority=vm.restart_priority,
        nics=[_nic(each) for each in vm.vnics if each.network],
        gpu=vm.gpu,
        gpu_shared=vm.gpu_shared,
        gpu_load=vm.gpu_percent if vm.gpu_shared else None,
        pinned_to=vm.pinned_to if is_free else None,
        belongs_to_host=vm.belongs_to_host,
        created_at=planned.created_s,
        deleted_at=planned.deleted_s,
        disk_device=vm.disk_device,
        fault_tolerance=pair and {"interval": pair.interval_s, "timeout": pair.timeout_s},
        numa=written(
            Numa,
            nodes=vm.numa.nodes,
            cpus=vm.numa.cpus,
            virtual_nodes=vm.numa.virtual_nodes or None,
        ),
        guest=vm.guest_system,
        auto_scale=scale and f"{scale.least}..{scale.most}",
        boot_needs=vm.boot_needs,
        boot_needs_timeout=vm.boot_needs_timeout_s or None,
    )
    own = chosen.of_vm(vm)
    if vm.memory.profile not in PROFILES:
        own.pop("memory_profile", None)
    if "memory_used" in own:
        own["memory_used"] = size(own["memory_used"])
    if "on_guest_fault" in own:
        own["on_guest_fault"] = vm.on_guest_fault.value
    return entry | own


def _workload(planned: spec.PlannedVm, traces: HeldTraces) -> Tree:
    load = workload_tree(planned.spec.workload, traces)
    if planned.assumed_load and load["kind"] == "constant":
        load["assumed"] = True
    if planned.assumed_peak and load["kind"] == "trace":
        load["assumed_peak"] = planned.assumed_peak
    return load


def _cpu(vm: spec.VmSpec) -> Tree:
    has_usual_shares = vm.cpu.shares == spec.SHARES_PER_VCPU * vm.vcpus
    return written(
        CpuQos,
        limit=vm.cpu.limit_mhz,
        shares=None if has_usual_shares else vm.cpu.shares,
        reservation=vm.cpu.reservation_mhz,
        scheduling="realtime" if vm.cpu.realtime else None,
    )


def _volume(volume: spec.VolumeSpec) -> Tree:
    kind = storage_schema.Volume
    return written(kind, size_bytes=volume.size_bytes, datastore=volume.datastore, thin=volume.thin)


def _nic(card: spec.Vnic) -> Tree:
    return written(Vnic, network=card.network, kind=card.kind, queues=card.queues)


def service_entry(state: spec.Datacenter, service: ServiceSpec) -> Tree:
    groups = [
        _group(group)
        | ({} if has_usual_takeover(state, service, row) else {"takeover": group.takeover_s})
        for row, group in enumerate(service.groups)
    ]
    is_usual = service.objective == service_schema.Service.objective
    return written(
        service_schema.Service,
        name=service.name,
        needs=groups[: len(service.needs)],
        wants=groups[len(service.needs) :],
        objective=None if is_usual else percent(service.objective),
    )


def _group(group: ServiceGroup) -> Tree:
    if group.kind is GroupKind.SERVICE:
        return {"service": group.service}
    if group.kind is GroupKind.AT_LEAST:
        return {"at_least": group.least, "of": list(group.vms)}
    return {group.kind.value: list(group.vms)}


def client_entries(state: spec.Datacenter) -> list[Tree]:
    """Return the clients, except those that measure services: the loader adds these again."""
    return [
        written(
            storage_schema.Client,
            name=client.name.removesuffix(f"-{client.vm}"),
            vms=None if client.members else [client.vm],
            guest_cluster=client.vm if client.members else None,
            every=client.every_s,
            time_limit=client.time_limit_s,
            size_bytes=client.size_bytes,
            durability=client.durability,
            port=client.port,
            volume=None if client.members else client.volume,
            overwrites=client.overwrites,
        )
        for client in state.clients
        if not is_service_client(client.name)
    ]


def guest_cluster_entry(cluster: GuestClusterSpec, chosen: ChosenValues) -> Tree:
    return written(
        guest_cluster_schema.GuestCluster,
        name=cluster.name,
        vms=cluster.vms,
        volume=_volume(cluster.volume),
        mode=cluster.mode,
    ) | chosen.of_guest_cluster(cluster)
