"""Change of the platform of a datacenter in resolved form, as if its file had named another.

A value stays if the file had its key, or if the former platform would not have supplied it: an
operator may have changed it since. All others become the defaults of the new platform.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from cluster.files.datacenter.checks.platform_checks import (
    fragile_quorums,
    no_majority,
    paired_manager,
    short_lease,
    why_no_steps,
)
from cluster.files.datacenter.chosen_values import ChosenValues
from cluster.files.datacenter.expansion.expansion import cluster_of
from cluster.files.datacenter.expansion.platform_expansion import (
    guest_fault_response,
    with_platform,
)
from cluster.files.datacenter.expansion.pool_guests import with_guest_data
from cluster.files.datacenter.expansion.storage_expansion import lease_and_renewal_s
from cluster.files.datacenter.schema.migration_schema import UNLIMITED
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.availability.assumed_values import has_usual_takeover, usual_takeover_s
from fusion.availability.guest_clusters.spec import DEMO_TAKEOVER_S
from fusion.availability.written_keys import USED_KEY, written_key
from fusion.hosts.chassis import with_separable_hosts
from fusion.hosts.memory.profiles import PROFILES
from fusion.policy.memory_settings import memory_limit_share, ratio_of
from fusion.settings.guest_defaults import DEFAULT_PROFILE, guest_defaults
from fusion.settings.platforms import ARRAY_BOOT_KEY, ARRAY_TAKEOVER_KEY, default_s, defaults_of
from fusion.settings.services import ServiceSpec
from fusion.spec import ArraySpec, ClusterSpec, Datacenter, HostSpec, PlannedVm, VmSpec
from fusion.storage.used_data import with_assumed_data

#: Values by the paths of their keys, in the form of a file.
_Keys = Mapping[str, Any]

_OVERCOMMIT = "clusters.memory_overcommit"
_RESTART_RATIO = f"{_OVERCOMMIT}.restart_ratio"

#: Fields of a cluster that depend on the platform.
_OF_CLUSTER = (
    *("restarts_per_host", "isolation_delay_s", "storage_fault_delay_s", "unprotected_vms"),
    *("quorum", "memory_overcommit", "memory_ratio", "restart_ratio", "counts_used_memory"),
    *("restart_timeout_s", "autostart_timeout_s", "autostart_gap_s", "shutdown_policy"),
)


def on_platform(site: Datacenter, platform: str) -> Datacenter:
    """Return ``site`` and its second site on ``platform``. Raises ``DatacenterFileError``."""
    if (second := site.second_site) is not None:
        second = replace(second, datacenter=on_platform(second.datacenter, platform))
    new = _file(site, platform, own_site_keys(site))
    chosen = ChosenValues(site)
    clusters = {each.name: _cluster(site, each, platform) for each in site.clusters}

    def host(spec: HostSpec) -> HostSpec:
        cluster = clusters[spec.cluster]
        usable = memory_limit_share(spec, cluster)
        boot_s = chosen.of_host(spec).get("boot", new.hosts[0].boot)
        return replace(spec, boot_s=boot_s, restart_ratio=cluster.restart_ratio * usable)

    def vm(planned: PlannedVm) -> PlannedVm:
        spec = _vm(planned.spec, chosen, platform).in_cluster(clusters[planned.spec.cluster])
        return replace(planned, spec=spec)

    def array(spec: ArraySpec) -> ArraySpec:
        own = chosen.of_array(spec)
        if spec.standby and "takeover" not in own:
            spec = replace(spec, takeover_s=default_s(platform, ARRAY_TAKEOVER_KEY))
        if spec.on_hosts or "boot" in own:
            return spec
        boot_s = default_s(platform, ARRAY_BOOT_KEY)
        return replace(spec, boot_s=boot_s, boots_after_crash=not boot_s)

    takeover_s = default_s(platform, "guest_clusters.takeover", DEMO_TAKEOVER_S)
    guest_clusters = tuple(
        replace(each, takeover_s=chosen.of_guest_cluster(each).get("takeover", takeover_s))
        for each in site.guest_clusters
    )

    def service(spec: ServiceSpec) -> ServiceSpec:
        groups = [
            replace(group, takeover_s=usual_takeover_s(group, platform, guest_clusters))
            if has_usual_takeover(site, spec, row)
            else group
            for row, group in enumerate(spec.groups)
        ]
        count = len(spec.needs)
        return replace(spec, needs=tuple(groups[:count]), wants=tuple(groups[count:]))

    lease_s, renewal_s = lease_and_renewal_s(new)
    changed = replace(
        site.with_hosts(map(host, site.hosts)),
        platform=platform,
        clusters=tuple(clusters.values()),
        vms=tuple(map(vm, _with_data_on(site, platform))),
        arrays=tuple(map(array, site.arrays)),
        guest_clusters=guest_clusters,
        services=tuple(map(service, site.services)),
        heartbeat_misses=new.heartbeat.misses,
        lease_s=lease_s,
        renewal_s=renewal_s,
        manager=replace(site.manager, needed_for_ha=new.vrm.needed_for_ha),
        on_guest_fault=guest_fault_response(platform),
        guest_defaults=guest_defaults(platform),
        second_site=second,
    )
    if mistakes := list(_mistakes(changed)):
        raise DatacenterFileError(mistakes)
    outdated = (*paired_manager(site), *(f"cluster {name} has " for name in clusters))
    notes = (note for note in site.notes if not note.startswith(outdated))
    changed = replace(changed, notes=(*notes, *fragile_quorums(changed), *paired_manager(changed)))
    return with_separable_hosts(with_guest_data(changed))


def _with_data_on(site: Datacenter, platform: str) -> tuple[PlannedVm, ...]:
    """Return the VMs of ``site``, with the data that ``platform`` assumes in their volumes."""
    if bool(defaults_of(platform)) == bool(defaults_of(site.platform)):
        return site.vms
    stated = {
        store.name
        for array in site.arrays
        for store in array.datastores
        if store.other_bytes
        or written_key(USED_KEY, store.name) in site.written_keys
        or not defaults_of(platform)
    }
    return with_assumed_data(site.vms, stated)


def own_site_keys(site: Datacenter) -> _Keys:
    """Return the keys outside clusters in which ``site`` doesn't follow its platform."""
    return _own_keys(site, _site_keys(site), frozenset(site.written_keys))


def own_cluster_keys(site: Datacenter, cluster: ClusterSpec) -> _Keys:
    """Return the keys in which ``cluster`` doesn't follow the platform of ``site``."""
    keys = _cluster_keys(cluster)
    named = {key for key in keys if key.replace(".", f".{cluster.name}.", 1) in site.written_keys}
    return _own_keys(site, keys, named)


def as_tree(keys: _Keys) -> dict[str, Any]:
    """Return the mappings for which the paths of ``keys`` stand."""
    tree: dict[str, Any] = {}
    for path in sorted(keys):
        *above, key = path.split(".")
        entry = tree
        for step in above:
            entry = entry.setdefault(step, {})
        entry[key] = dict(keys[path]) if isinstance(keys[path], dict) else keys[path]
    return tree


def _vm(spec: VmSpec, chosen: ChosenValues, platform: str) -> VmSpec:
    """Return a VM with the defaults of ``platform`` for the keys that it has not set."""
    own, usual = chosen.of_vm(spec), guest_defaults(platform, container=spec.container)
    memory = spec.memory
    if "memory_used" not in own:
        has_profile = "memory_profile" in own
        raw = replace(memory, has_memory_used=False)
        memory = raw if has_profile else PROFILES[DEFAULT_PROFILE].of(spec.memory_bytes)
        memory = usual.with_use(memory, spec.memory_bytes, has_profile=has_profile)
    has_timeout = "disk_timeout" in own or spec.name in chosen.with_programs
    return replace(
        spec,
        boot_s=own.get("boot", usual.boot_s),
        shutdown_s=own.get("shutdown", usual.shutdown_s),
        disk_timeout_s=spec.disk_timeout_s if has_timeout else usual.disk_timeout_s,
        on_guest_fault=own.get("on_guest_fault", guest_fault_response(platform)),
        memory=memory,
    )


def _cluster(site: Datacenter, cluster: ClusterSpec, platform: str) -> ClusterSpec:
    """Return ``cluster`` with the defaults of ``platform`` for the keys that it has not set."""
    found = cluster_of(_file(site, platform, own_cluster_keys(site, cluster)).clusters[0])
    migration = replace(
        cluster.migration,
        compression=found.migration.compression,
        overhead_s=found.migration.overhead_s,
        stream_bps=cluster.migration.stream_bps
        if cluster.migration.rate
        else found.migration.stream_bps,
    )
    balancing = replace(cluster.balancing, interval_s=found.balancing.interval_s)
    admission = replace(cluster.admission, counts_reservations=found.admission.counts_reservations)
    fields = {name: getattr(found, name) for name in _OF_CLUSTER}
    return replace(cluster, migration=migration, balancing=balancing, admission=admission, **fields)


def _own_keys(site: Datacenter, keys: _Keys, written: Collection[str]) -> _Keys:
    """Return the ``keys`` that are ``written``, or differ from the defaults of ``site``.

    They are compared one by one, since a key can change the defaults of later ones.
    """
    own = {key: value for key, value in keys.items() if key in written}
    for key, value in keys.items():
        file = _file(site, site.platform, own)
        if key not in own and _file_keys(file)[key] != value:
            own[key] = value
    return own


def _site_keys(site: Datacenter) -> _Keys:
    return {
        "heartbeat.misses": site.heartbeat_misses,
        "storage.lease": site.lease_s,
        "storage.renewal": site.renewal_s,
        "vrm.needed_for_ha": site.manager.needed_for_ha,
    }


def _cluster_keys(cluster: ClusterSpec) -> _Keys:
    quorum = cluster.quorum
    overcommits = cluster.memory_overcommit or cluster.restart_ratio > 0
    has_settings = overcommits or cluster.counts_used_memory
    counts = "used" if cluster.counts_used_memory else "configured"
    return {
        "clusters.restarts_per_host": cluster.restarts_per_host,
        "clusters.restart_timeout": cluster.restart_timeout_s,
        "clusters.autostart_timeout": cluster.autostart_timeout_s,
        "clusters.autostart_gap": cluster.autostart_gap_s,
        "clusters.isolation_delay": cluster.isolation_delay_s,
        "clusters.storage_fault_delay": cluster.storage_fault_delay_s,
        "clusters.unprotected_vms": cluster.unprotected_vms.value,
        "clusters.shutdown_policy": cluster.shutdown_policy.value,
        "clusters.admission_counts": cluster.admission.counts,
        "clusters.migration.compression": cluster.migration.compression.value,
        "clusters.migration.overhead": cluster.migration.overhead_s,
        "clusters.migration.stream": cluster.migration.stream_bps or UNLIMITED,
        "clusters.drs.interval": cluster.balancing.interval_s,
        "clusters.quorum": quorum is not None
        and {"watchdog": quorum.watchdog_s, "arbiter": quorum.arbiter},
        _OVERCOMMIT: has_settings and {"ratio": ratio_of(cluster), "counts": counts},
        _RESTART_RATIO: cluster.restart_ratio or ratio_of(cluster),
    }


def _file_keys(file: DatacenterFile) -> _Keys:
    lease_s, renewal_s = lease_and_renewal_s(file)
    return {
        "heartbeat.misses": file.heartbeat.misses,
        "storage.lease": lease_s,
        "storage.renewal": renewal_s,
        "vrm.needed_for_ha": file.vrm.needed_for_ha,
        **_cluster_keys(cluster_of(file.clusters[0])),
    }


def _file(site: Datacenter, platform: str, keys: _Keys) -> DatacenterFile:
    """Return a file of one host that has ``keys``, with the defaults of ``platform``.

    The loader fills in that file, so that its rules for defaults exist only once.
    """
    fixed = {"heartbeat.interval": site.heartbeat_interval_s, "clusters.name": "default"}
    tree = as_tree({**fixed, **keys})
    hosts = [{"name": "host", "cores": 8, "memory": "64GiB"}]
    tree |= {"datacenter": site.name, "platform": platform, "hosts": hosts}
    return with_platform(DatacenterFile.read(tree | {"clusters": [tree["clusters"]]}))


def _mistakes(site: Datacenter) -> Iterator[str]:
    for cluster in site.clusters:
        if cluster.restart_in_steps and (problem := why_no_steps(site.platform)):
            yield f"platform: cluster {cluster.name} has restart_in_steps, but {problem}"
        if cluster.quorum is None:
            continue
        on = [host.start for host in site.hosts if host.cluster == cluster.name]
        if problem := short_lease(cluster.name, cluster.quorum, site.lease_s):
            yield f"platform: with {site.platform}, a storage.lease of {problem}"
        if problem := no_majority(cluster.name, cluster.quorum, on):
            yield f"platform: with {site.platform}, {problem}; export it with more hosts powered on"
