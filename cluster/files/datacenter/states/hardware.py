"""Entries for the clusters, hosts and storage of a state."""

from __future__ import annotations

import math

from cluster.files.datacenter.chosen_values import ChosenValues
from cluster.files.datacenter.designs.trees import Tree
from cluster.files.datacenter.platform_change import as_tree, own_cluster_keys
from cluster.files.datacenter.schema import balancing_schema, pool_schema, storage_schema
from cluster.files.datacenter.schema.host_schema import DEFAULT_MIGRATION_BPS, HostGroup, Nic
from cluster.files.datacenter.schema.migration_schema import UNLIMITED
from cluster.files.datacenter.schema.schema import Cluster, ClusterLimits
from cluster.files.datacenter.states.values import percent, written
from cluster.files.yaml_text import size
from fusion import spec
from fusion.hosts.compute.power_classes import CLASSES, assumed_watts
from fusion.policy.launch_space import allocated_at_launch
from fusion.policy.memory_settings import memory_limit_share
from fusion.settings.balancing import BalancingSettings, PowerSettings
from fusion.settings.platforms import defaults_of
from fusion.storage.controllers import usual_controllers
from fusion.storage.local_volumes import entry_of
from fusion.storage.pool_spec import PoolSpec
from fusion.unknowns.implied import measured_hosts


def cluster_entry(state: spec.Datacenter, cluster: spec.ClusterSpec) -> Tree:
    entry = written(
        Cluster,
        name=cluster.name,
        placement=cluster.placement,
        ha=cluster.ha,
        drs=_balancing(cluster.balancing),
        power_management=_power(cluster.power),
        rules=[
            written(
                balancing_schema.Rule,
                **{key: getattr(rule, key) for key in balancing_schema.Rule.key_names()},
            )
            for rule in cluster.rules
        ],
        cpu_baseline=cluster.cpu_baseline,
        policy=cluster.policy,
        admission=_admission(cluster.admission),
        isolation_response=cluster.isolation_response,
        storage_fault=cluster.storage_fault,
        restart_in_steps=cluster.restart_in_steps,
        protected_vms_per_host=cluster.protected_vms_per_host,
        protected_vcpus_per_host=cluster.protected_vcpus_per_host,
    )
    if host := next((each for each in state.hosts if each.cluster == cluster.name), None):
        usable = round(100 * memory_limit_share(host, cluster), 9)
        limits = written(ClusterLimits, memory=usable, vcpus_per_core=host.vcpus_per_core)
        numa = host.numa
        entry |= written(Cluster, limits=limits, host_numa=numa.placement, guest_numa=numa.guest)
    own: Tree = as_tree(own_cluster_keys(state, cluster)).get("clusters", {})
    if "drs" in own:  # only its interval depends on the platform
        own["drs"] |= entry.get("drs", {"automation": "off"})
    return entry | own


def _balancing(settings: BalancingSettings) -> Tree | None:
    entry = written(
        balancing_schema.Balancing,
        criterion=settings.criterion,
        aggressiveness=None if settings.levels == BalancingSettings().levels else settings.levels,
        exceptions=[
            {"vms": it.vms, "automation": it.automation.value} for it in settings.exceptions
        ],
        overload=settings.overload,
        selection=settings.selection,
        destination=settings.destination,
    )
    automation = settings.automation.value
    return {"automation": automation, **entry} if entry or automation != "off" else None


def _power(settings: PowerSettings) -> Tree | None:
    entry = written(
        balancing_schema.PowerManagement,
        aggressiveness=None if settings.levels == PowerSettings().levels else settings.levels,
        least_hosts=settings.least_hosts,
    )
    automation = settings.automation.value
    return {"automation": automation, **entry} if entry or automation != "off" else None


def _admission(admission: spec.Admission) -> Tree | None:
    values: dict[spec.AdmissionKind, Tree] = {
        spec.AdmissionKind.SLOTS: {"tolerated_hosts": admission.tolerated_hosts},
        spec.AdmissionKind.PERCENTAGE: {
            "cpu": admission.cpu_percent,
            "memory": admission.memory_percent,
        },
        spec.AdmissionKind.SPARE_HOSTS: {"hosts": list(admission.spare_hosts)},
    }
    kind = admission.kind
    return {"policy": kind.value, **values[kind]} if kind in values else None


def host_entries(state: spec.Datacenter, chosen: ChosenValues) -> list[Tree]:
    measured = measured_hosts(state.unknowns)
    entries = []
    for host in state.hosts:
        entry = _host(host, is_measured=host.name in measured)
        if len(state.clusters) > 1:
            entry["cluster"] = host.cluster
        entries.append(entry | chosen.of_host(host))
    return entries


def _host(host: spec.HostSpec, *, is_measured: bool) -> Tree:
    dom0 = {"vcpus": host.dom0.vcpus, "memory": size(host.dom0.memory_bytes)}
    dom0 |= {"measured": True} if is_measured else {}
    nics = [written(Nic, name=it.name, link=it.link_bps, planes=it.planes) for it in host.nics]
    scheduler, gpus = host.scheduler, host.gpus
    return written(
        HostGroup,
        name=host.name,
        rack=host.rack,
        sockets=host.sockets,
        cores=host.cores_per_socket,
        mhz=host.core_mhz,
        memory_bytes=host.memory_bytes,
        numa_nodes=host.numa.nodes,
        nics=None if nics == [{"name": HostGroup.nics[0].name}] else nics,
        dom0=dom0 if is_measured or host.dom0 != spec.Dom0() else None,
        cpu_generation=host.cpu_generation,
        power=_power_class(host) or host.power_watts,
        migration_network=_migration_network(host),
        networks=host.networks,
        start=host.start and not host.maintenance,
        threads_per_core=host.threads_per_core,
        scheduler=scheduler
        and {"time_slice": scheduler.time_slice_s, "cache_loss": percent(scheduler.cache_loss)},
        nested_paging_cost=percent(host.nested_paging_cost) if host.nested_paging_cost else None,
        gpus=gpus and {"model": gpus.model, "passthrough": gpus.passthrough, "shared": gpus.shared},
    )


def _migration_network(host: spec.HostSpec) -> float | str | None:
    """Return the bandwidth for migrations, unless it follows from the NICs or is the default."""
    links_bps = {nic.link_bps for nic in host.nics if "migration" in nic.planes}
    if {host.migration_bps} == (links_bps or {DEFAULT_MIGRATION_BPS}):
        return None
    return UNLIMITED if math.isinf(host.migration_bps) else host.migration_bps


def _power_class(host: spec.HostSpec) -> str:
    """Return the CPU generation from which the power curve of ``host`` is assumed, if it is."""
    cores = host.sockets * host.cores_per_socket
    classes = CLASSES if host.assumes_power else ()
    fitting = (
        it for it in classes if assumed_watts(it, cores, host.memory_bytes) == host.power_watts
    )
    return next(fitting, "")


def storage_entry(state: spec.Datacenter, chosen: ChosenValues) -> Tree:
    allocated = allocated_at_launch(state)
    volumes = [volume for vm in state.vms for volume in vm.spec.volumes]
    with_data = {it.datastore for it in volumes if it.data_bytes}
    # Without ``used: 0``, a real platform would assume data in volumes that are known to be empty.
    known = {it.datastore for it in volumes if defaults_of(state.platform)}
    known -= {it.datastore for it in volumes if it.assumed_bytes}
    arrays, pools, local = [], [], []
    racks = {host.rack for host in state.hosts}
    for array in state.arrays:
        stores = []
        for store in array.datastores:
            has_data = store.other_bytes or store.name in with_data
            used_bytes = min(allocated[store.name], store.capacity_bytes) if has_data else 0
            empty = {"used": size(0)} if store.name in known and not used_bytes else {}
            if store.pool is None:
                stores.append(_datastore(store, used_bytes) | empty)
            elif store.host:
                local.append(_local(store, used_bytes) | empty)
            else:
                pools.append(
                    _pool(array, store, used_bytes) | _controllers(state, store.pool) | empty
                )
        if stores:
            arrays.append(_array(array, stores, racks) | chosen.of_array(array))
    move_rate = state.move_bytes_s or None
    entry = written(storage_schema.Storage, arrays=arrays, pools=pools, local=local)
    return entry | written(storage_schema.Storage, move_rate=move_rate)


def _array(array: spec.ArraySpec, datastores: list[Tree], host_racks: set[str]) -> Tree:
    is_implied = len(host_racks) == 1 or not host_racks.issuperset(array.racks)
    return {"name": array.name} | written(
        storage_schema.Array,
        iops=array.iops,
        service_time=array.service_s,
        standby=array.standby or None,
        rack=[] if is_implied else list(array.racks),
        devices=[{"name": each.name, "size": each.size_bytes} for each in array.devices],
        datastores=datastores,
    )


def _datastore(store: spec.DatastoreSpec, used_bytes: int) -> Tree:
    return written(
        storage_schema.Datastore,
        name=store.name,
        capacity_bytes=None if store.devices else store.capacity_bytes,
        devices=store.devices,
        used_bytes=used_bytes,
        not_modelled=store.not_modelled,
    )


def _local(store: spec.DatastoreSpec, used_bytes: int) -> Tree:
    assert store.pool is not None
    return written(
        pool_schema.Local,
        name=entry_of(store.name, store.host),
        hosts=[store.host],
        capacity_bytes=store.capacity_bytes,
        used_bytes=used_bytes,
        replication=store.pool.replication_s or None,
    )


def _controllers(state: spec.Datacenter, pool: PoolSpec) -> Tree:
    usual = {it for it in usual_controllers(state).items() if it[0] in pool.hosts}
    present = {vm.spec.name for vm in state.vms}
    own = [each for each in pool.controllers if each[1] in present]
    return {} if usual == set(own) else {"controllers": [vm for _, vm in own]}


def _pool(array: spec.ArraySpec, store: spec.DatastoreSpec, used_bytes: int) -> Tree:
    pool = store.pool
    assert pool is not None
    return written(
        pool_schema.Pool,
        name=store.name,
        like=pool.kind,
        hosts=pool.hosts,
        disks_bytes=pool.disk_bytes,
        used_bytes=used_bytes,
        copies=pool.copies,
        minimum=pool.minimum,
        domain="rack" if pool.racks else "host",
        monitors=pool.monitors if pool.striped else None,
        stall=pool.stall_s,
        rebuild_after=pool.rebuild_after_s,
        rebuild_rate=pool.rebuild_rate,
        iops=array.iops,
        service_time=array.service_s,
        not_modelled=store.not_modelled,
    )
