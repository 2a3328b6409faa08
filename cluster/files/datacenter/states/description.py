"""The file that describes a state, and the parts of the state that it lacks."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from cluster.files.datacenter.carried import Dropped
from cluster.files.datacenter.chosen_values import ChosenValues
from cluster.files.datacenter.content import FileContent
from cluster.files.datacenter.designs.trees import Tree
from cluster.files.datacenter.loader import CheckedFile, check_content
from cluster.files.datacenter.platform_change import as_tree, own_site_keys
from cluster.files.datacenter.reading.sources import Source
from cluster.files.datacenter.schema.schema import DatacenterFile, Heartbeat, Vrm
from cluster.files.datacenter.schema.unknown_schema import Unknowns
from cluster.files.datacenter.states import guests, hardware
from cluster.files.datacenter.states.values import written
from cluster.files.datacenter.workload_trees import HeldTraces
from fusion.availability.guest_clusters.spec import without_guest_clusters
from fusion.hosts.memory.profiles import PROFILES
from fusion.policy.rules import is_pattern
from fusion.settings.disk_loads import VolumeQos
from fusion.settings.hibernation import NO_PLAN
from fusion.settings.migration import MigrationSettings
from fusion.settings.unknowns import UnknownKind
from fusion.spec import ClusterSpec, Datacenter
from fusion.studies.settings import NO_SETTINGS

_WHY = "this can't be read from a state; use the datacenter file instead"


def describe(state: Datacenter) -> CheckedFile:
    """Return a file with the hosts, storage, VMs and services of ``state``.

    The VMs of a state need not fit, so it isn't checked for that.
    """
    traces = HeldTraces("<state>")
    content = FileContent(Source(state.name, "", None), keys=_tree(state, traces))
    content.traces.update(traces)
    return check_content(content, only_plans=True)


def _tree(state: Datacenter, traces: HeldTraces) -> Tree:
    own, chosen = as_tree(own_site_keys(state)), ChosenValues(state)
    manager = state.manager
    heartbeat = written(
        Heartbeat,
        interval=state.heartbeat_interval_s,
        detector=state.detector.kind,
        phi=state.detector.phi,
    )
    takeover_s = manager.takeover_s if manager.vms else None
    vrm = written(Vrm, standby=state.standby_vrm, vms=manager.vms, takeover=takeover_s)
    clusters = without_guest_clusters(state).clusters  # the loader adds their rules again
    return {"platform": state.platform} | written(
        DatacenterFile,
        datacenter=state.name,
        seed=state.seed,
        speed=state.speed,
        starts_at=state.starts_at,
        tick=None if state.tick_s == state.heartbeat_interval_s else state.tick_s,
        hosts_per_actor="auto" if state.packs_automatically else state.hosts_per_actor,
        heartbeat=heartbeat | own.get("heartbeat", {}),
        vrm=vrm | own.get("vrm", {}),
        unknown=_unknown(state),
        clusters=[hardware.cluster_entry(state, _with_own_vms(state, it)) for it in clusters],
        hosts=hardware.host_entries(state, chosen),
        storage=hardware.storage_entry(state, chosen) | own.get("storage", {}),
        vms=[guests.vm_entry(state, vm, chosen, traces) for vm in state.vms],
        guest_clusters=[guests.guest_cluster_entry(each, chosen) for each in state.guest_clusters],
        services=[guests.service_entry(state, each) for each in state.services],
        clients=guests.client_entries(state),
    )


def _with_own_vms(state: Datacenter, cluster: ClusterSpec) -> ClusterSpec:
    """Return ``cluster`` without references to VMs that have left it, which no file may have."""
    own = {vm.spec.name for vm in state.vms if vm.spec.cluster == cluster.name}

    def kept(vms: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(vm for vm in vms if vm in own or is_pattern(vm))

    rules = (replace(it, vms=kept(it.vms)) for it in cluster.rules)
    exceptions = tuple(it for it in cluster.balancing.exceptions if kept((it.vms,)))
    return replace(
        cluster,
        rules=tuple(
            it
            for it in rules
            if len(it.vms) >= (1 if it.hosts else 2) or any(map(is_pattern, it.vms))
        ),
        balancing=replace(cluster.balancing, exceptions=exceptions),
    )


def _unknown(state: Datacenter) -> Tree:
    """Return the marks from which the loader makes the unknowns of ``state``."""
    rack_of = {host.name: host.rack for host in state.hosts}
    stores = {store.name: (array, store) for array in state.arrays for store in array.datastores}
    marks: Tree = {}
    for each in state.unknowns:
        key, name = each.kind.value, each.name
        if each.kind is UnknownKind.DATASTORE:
            marks.setdefault(key, {}).setdefault(each.detail, []).append(name)
        elif each.kind in (UnknownKind.COPIES, UnknownKind.MHZ):
            marks.setdefault(key, {})[name] = int(each.detail.split()[0])
        elif each.kind in (UnknownKind.SHARED_DATASTORES, UnknownKind.HOST_MEMORY):
            marks.setdefault(key, {})[name] = each.foreign_bytes or each.memory_bytes
        elif key in Unknowns.key_names():
            if each.kind is UnknownKind.RACK:
                name = rack_of.get(name, name)
            elif each.kind is UnknownKind.ARRAY and name in stores:
                name = stores[name][0].name
            marks[key] = [*dict.fromkeys([*marks.get(key, ()), name])]
    return marks


def undescribed(state: Datacenter) -> Iterator[Dropped]:
    """Yield the parts of ``state`` that ``describe`` leaves out."""
    sections = {
        "networks": state.network is not None,
        "traffic": state.traffic != type(state.traffic)(),
        "faults": state.faults is not None,
        "failure_rates": state.failure_rates is not None,
        "study": state.study != NO_SETTINGS,
        "alarms": bool(state.alarms.webhooks or state.alarms.syslog),
        "second_site": state.second_site is not None,
        "vms.program": state.programs is not None,
    }
    yield from (Dropped(key, (), _WHY) for key, is_there in sections.items() if is_there)
    vms, usual = [vm.spec for vm in state.vms], MigrationSettings()
    named = {
        "vms.disk": [vm.name for vm in vms if vm.disk_loads()],
        "vms.hibernation": [vm.name for vm in vms if vm.hibernation != NO_PLAN],
        "vms.memory_profile": [vm.name for vm in vms if vm.memory.profile not in PROFILES],
        "vms.volumes.qos": [
            vm.name for vm in vms if any(it.qos != VolumeQos() for it in vm.volumes)
        ],
        "clusters.migration": [
            each.name
            for each in state.clusters
            if replace(each.migration, compression=usual.compression, overhead_s=0, stream_bps=0)
            != usual
        ],
    }
    yield from (Dropped(key, tuple(names), _WHY) for key, names in named.items() if names)
    if off := tuple(host.name for host in state.hosts if host.maintenance):
        yield Dropped("hosts.maintenance", off, "these hosts are treated as powered off")
    if pools := tuple(name for name, pool in state.shared_pools.items() if pool.state.absences):
        yield Dropped(
            "storage.pools",
            pools,
            "they are missing hosts in this state, but are treated as healthy",
        )
