"""Carry-over of the VMs of a file, and of all that refers to them, to other hardware.

Both a design and ``fusion study --into`` call ``carry``. Only the choice of datastores is theirs.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from cluster.files.datacenter.designs import clusters
from cluster.files.datacenter.designs.dependents import Dependents
from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.keys import REASONS, TIES, Part
from cluster.files.datacenter.designs.switches import fit_uplinks
from cluster.files.datacenter.designs.trees import Tree, entries, names_of, put
from cluster.files.datacenter.schema.host_schema import HostGroup
from cluster.files.datacenter.schema.values import listed
from fusion.settings.platforms import PLATFORMS, has_setting

#: Keys of ``unknown`` that name datastores of any kind.
_UNKNOWN_OF_DATASTORES = ("capacity", "datastore", "shared_datastores")


@dataclass(frozen=True, slots=True)
class Target:
    """The new side of a carry-over, in which the parts ``gone`` of the old one are replaced."""

    gone: Part
    platform: str
    #: Entries of the new hosts, if the old ones are gone.
    hosts: list[Tree]
    #: Entries of the new clusters, if the old ones are gone. They get rules and a memory rule.
    clusters: list[Tree]
    #: The new cluster of each old one that has any.
    cluster_of: Mapping[str, str]
    #: New clusters that say ``ha: true``, which then holds also for VMs that had no HA.
    turning_on_ha: Collection[str] = ()
    #: Whether it has a datastore that several hosts use, as guest clusters and FT need.
    has_shared_datastore: bool = True
    #: Old VMs that get another name, and those that stay behind, each with the reason.
    renamed: Mapping[str, str] = field(default_factory=dict)
    left_out: Mapping[str, str] = field(default_factory=dict)
    #: Other VMs of the new datacenter, which the rules of each new cluster must not take in.
    residents: Mapping[str, Sequence[str]] = field(default_factory=dict)
    #: The same for services, clients and all else outside clusters.
    strangers: Sequence[str] = ()

    def hosts_in(self, cluster: str) -> list[Tree]:
        return [host for host in self.hosts if host.get("cluster") in (None, cluster)]


def carry(flat: FlatFile, target: Target, dropped: DroppedList) -> None:
    """Reduce ``flat`` to what carries over to ``target``, and add the rest to ``dropped``."""
    gone = target.gone
    if target.platform != flat.file.platform:
        gone |= Part.PLATFORM
    if gone & (Part.HOSTS | Part.CLUSTERS):
        flat.keep_speeds()
    retired = _retire_host_vms(flat, dropped) if Part.HOSTS in gone else set()
    name_of = _follow_names(flat, target, dropped)
    flat.finished()
    _drop_keys(flat.tree, gone, target.platform, dropped)
    if Part.HOSTS in gone:
        fit_uplinks(flat, target.hosts, dropped)
    if gone & (Part.ARRAYS | Part.DISKS):
        _drop_guesses_on_datastores(flat, gone, dropped)
    if not target.has_shared_datastore:
        _drop_shared_disks(flat, dropped)
    Dependents(flat, name_of, dropped, retired=retired, strangers=target.strangers).follow_vms()
    has_lost_switch = not any(flat.tree.get(key) for key in ("traffic", "security_groups"))
    if flat.file.has_switch and has_lost_switch and Part.SWITCH not in gone:
        flat.tree.setdefault("networks", {})  # the traffic had implied it
    _carry_clusters(flat, target, name_of, dropped)
    for key in ("storage", "unknown"):
        put(flat.tree, key, flat.tree.get(key))


def _retire_host_vms(flat: FlatFile, dropped: DroppedList) -> set[str]:
    names = [vm for entry in flat.vms if entry.plan.group.belongs_to_host for vm in entry.names]
    flat.vms = [entry for entry in flat.vms if not entry.plan.group.belongs_to_host]
    if names:
        dropped.add("vms", names, "they belong to the old hosts")
    return set(names)


def _follow_names(flat: FlatFile, target: Target, dropped: DroppedList) -> dict[str, str]:
    """Rename VMs and leave out others; return the new name of each VM that remains."""
    changed = {*target.renamed, *target.left_out}
    kept, name_of = [], dict[str, str]()
    for whole in flat.vms:
        stays_whole = changed.isdisjoint(whole.names) or all(
            name in target.left_out for name in whole.names
        )
        for entry in [whole] if stays_whole else flat.divided(whole):
            first = entry.names[0]
            if first in target.left_out:
                for name in entry.names:
                    dropped.add("vms", [name], target.left_out[name])
                continue
            if first in target.renamed:
                entry.values["name"] = target.renamed[first]
            name_of |= {name: target.renamed.get(name, name) for name in entry.names}
            kept.append(entry)
    flat.vms = kept
    return name_of


def _drop_keys(tree: Tree, gone: Part, platform: str, dropped: DroppedList) -> None:
    """Remove the keys that are tied to the parts ``gone``, or that a new ``platform`` lacks."""
    for path, ties in TIES.items():
        section, _, below = path.partition(".")
        for owner in entries(tree, section):
            for mapping in entries(owner, below):
                for key in [key for key in mapping if ties[key] & gone]:
                    _drop(owner, mapping, f"{path}.{key}".lstrip("."), ties[key] & gone, dropped)
    if Part.HOSTS in gone:
        for vm in entries(tree, "vms"):
            if not isinstance(vm.get("numa", {}), dict) and vm.pop("numa") not in (None, "auto"):
                dropped.add("vms.numa.nodes", names_of(vm), REASONS[Part.HOSTS])  # the short form
    for vm in entries(tree, "vms") if Part.PLATFORM in gone else ():
        for key in [key for key in vm if not has_setting(platform, f"vms.{key}")]:
            del vm[key]
            dropped.add(
                f"vms.{key}", names_of(vm), f"{PLATFORMS[platform].title} doesn't support it"
            )


def _drop(owner: Tree, mapping: Tree, path: str, cause: Part, dropped: DroppedList) -> None:
    """Remove the last key of ``path`` from ``mapping``, which is in the entry ``owner``."""
    value = mapping.pop(path.rpartition(".")[2])
    why = next((why for part, why in REASONS.items() if part in cause), "")
    if not why or value is None or value == []:
        return
    if path.startswith("unknown."):
        names = [str(name) for name in (value if isinstance(value, dict) else listed(value))]
    else:
        parts = (it for it in listed(value) if isinstance(it, dict))
        names = [*names_of(owner)] or [name for it in parts for name in names_of(it)]
    dropped.add(path, names, why)


def _drop_shared_disks(flat: FlatFile, dropped: DroppedList) -> None:
    """Remove what works only if several hosts use the same volume."""
    why = "this needs a shared datastore"
    for cluster in flat.tree.pop("guest_clusters", ()):
        dropped.add("guest_clusters", names_of(cluster), why)
    for entry in flat.vms:
        if entry.values.pop("fault_tolerance", None) not in (None, False):
            dropped.add("vms.fault_tolerance", entry.names, why)


def _drop_guesses_on_datastores(flat: FlatFile, gone: Part, dropped: DroppedList) -> None:
    staying = datastores_that_stay(flat, gone)
    for marks in entries(flat.tree, "unknown"):
        for key in (key for key in _UNKNOWN_OF_DATASTORES if marks.get(key)):
            written = marks[key]
            names = list(written) if isinstance(written, dict) else listed(written)
            if lost := [str(name) for name in names if name not in staying]:
                dropped.add(f"unknown.{key}", lost, REASONS[Part.ARRAYS])
            kept = [name for name in names if name in staying]
            put(marks, key, {it: written[it] for it in kept} if isinstance(written, dict) else kept)


def datastores_that_stay(flat: FlatFile, gone: Part) -> list[str]:
    """Return the datastores of ``flat`` that remain without the parts ``gone``."""
    storage = flat.file.storage
    of_arrays = {store.name for array in storage.arrays for store in array.datastores}
    return [
        name
        for name in flat.datastores
        if (Part.ARRAYS if name in of_arrays else Part.DISKS) not in gone
    ]


def _carry_clusters(
    flat: FlatFile, target: Target, name_of: Mapping[str, str], dropped: DroppedList
) -> None:
    members = {name: list(residents) for name, residents in target.residents.items()}
    for entry in flat.vms:
        names = (name_of[name] for name in entry.names)
        members.setdefault(target.cluster_of[entry.plan.cluster], []).extend(names)
    olds = {
        cluster.name: written
        for cluster, written in zip(flat.file.clusters, entries(flat.tree, "clusters"), strict=True)
    }
    for name, old in olds.items():
        new = target.cluster_of.get(name, "")
        if Part.HOSTS in target.gone:
            racks = {str(host.get("rack", HostGroup.rack)) for host in target.hosts_in(new)}
            clusters.drop_host_settings(old, len(racks), dropped)
        elif Part.CLUSTERS in target.gone:
            merged = [each for each in olds if target.cluster_of.get(each) == new]
            clusters.follow_hosts(flat, old, name, merged)
        references = clusters.references_in(flat, name, name_of, members.get(new, ()))
        clusters.follow_rules(old, references, dropped)
    if Part.CLUSTERS in target.gone:
        _join_clusters(flat, target, olds, dropped)


def _join_clusters(
    flat: FlatFile, target: Target, olds: Mapping[str, Tree], dropped: DroppedList
) -> None:
    """Replace the clusters ``olds`` by those of ``target``."""
    del flat.tree["clusters"]
    news = {str(each["name"]): each for each in target.clusters}
    without_ha = {cluster.name for cluster in flat.file.clusters if not cluster.ha}

    def put_cluster(values: Tree, old: str) -> None:
        put(values, "cluster", target.cluster_of[old] if len(news) > 1 else "")

    for entry in flat.vms:
        old = entry.plan.cluster
        put_cluster(entry.values, old)
        if old in without_ha and target.cluster_of[old] not in target.turning_on_ha:
            entry.values["ha"] = False
    for values, plan in zip(entries(flat.tree, "hosts"), flat.checked.hosts, strict=False):
        put_cluster(values, plan.cluster)
    with_vms = {entry.plan.cluster for entry in flat.vms}
    for name, new in news.items():
        sources = [old for old in olds if target.cluster_of.get(old) == name]
        # In a move, the rules that are there already are about other VMs.
        is_move = Part.SITE in target.gone
        own: Collection[str] = (
            [] if is_move else [str(it.get("name")) for it in entries(new, "rules")]
        )
        for old in sources:
            clusters.add_rules(new, olds[old], dropped, own=own)
        origins = [old for old in sources if old in with_vms]
        if not (origins or is_move):  # only a match can give it VMs, and from any old cluster
            origins = [old for old in olds if old in with_vms]
        if origins:
            clusters.add_memory_rule(new, [olds[old] for old in origins], dropped)
    for marks in entries(flat.tree, "unknown"):
        estimated = (old for old in listed(marks.get("memory_used", [])) if old in with_vms)
        put(marks, "memory_used", [*dict.fromkeys(target.cluster_of[old] for old in estimated)])
