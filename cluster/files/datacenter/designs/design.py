"""Merger of a design with what carries over from its base."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.files.datacenter.bases.chain import Layer
from cluster.files.datacenter.content import FileContent
from cluster.files.datacenter.designs import storage
from cluster.files.datacenter.designs.carrying import Target, carry
from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import Checked, FlatFile
from cluster.files.datacenter.designs.idle_faults import drop_idle_faults
from cluster.files.datacenter.designs.keys import REPLACED, Part
from cluster.files.datacenter.designs.takes import Taker, assign
from cluster.files.datacenter.designs.trees import Placed, Tree, entries, former_place, placed, put
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.reading.origins import Origins
from cluster.files.datacenter.schema.mistakes import sentences
from cluster.files.datacenter.schema.readers import Unreadable
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.values import listed
from cluster.files.datacenter.workload_trees import HeldTraces
from cluster.files.yaml_text import flow
from fusion.base.names import some_of

#: Folder of the recorded loads that are only held in memory.
_NO_FOLDER = "<base>"

_UNKNOWN_OF_CLUSTERS = ("ha", "no_ha", "storage_fault", "memory_used")

_WITHOUT_BASE = "replaces: this key needs a base; add one, such as base: estate.yaml"


def merge_design(
    content: FileContent, replaced: Collection[str], check: Callable[[FileContent], Checked]
) -> None:
    """Merge the layers of ``content``, of which at least one is a design.

    ``check`` returns the datacenter below the last design. Raises ``DatacenterFileError``.
    """
    chain, origins = content.layers, content.origins
    row = max(row for row, layer in enumerate(chain) if "replaces" in layer.tree)
    layer = chain[row]
    parts = _read_parts(layer, origins)
    base = check(content.of_layers(chain[:row]))
    traces = HeldTraces(_NO_FOLDER, base.content.traces)
    flat, design = FlatFile(base, traces), placed(layer.tree)
    del design["replaces"]
    mistakes, dropped = Mistakes(), DroppedList()
    above = [each.tree for each in chain[row + 1 :]]
    target = _target(flat, design, parts, mistakes)
    turning_on_ha = _turning_on_ha(target.cluster_of.values(), [design, *above])
    target = replace(target, turning_on_ha=turning_on_ha)
    carry(flat, target, dropped)
    content.data = storage.move_volumes(flat, design, target.gone, mistakes, dropped)
    drop_idle_faults(flat, design, dropped)
    if Part.CLUSTERS not in target.gone:
        _check_kept_clusters(flat, design, parts, mistakes, dropped)
    elif not _new_clusters(design):
        flat.tree["clusters"] = target.clusters
    tree = flat.finished()
    content.traces.update(traces)
    carried = origins.stand_in(lambda it: base.content.origins.origin_of(former_place(tree, it)))
    design_layer = Layer(layer.file, design, [*layer.mistakes, *mistakes.sentences])
    content.merge([Layer(carried, tree), design_layer, *chain[row + 1 :]], replaced)
    content.has_new_hosts = Part.HOSTS in target.gone
    content.dropped = [*(base.content.dropped or ()), *dropped]


def _read_parts(layer: Layer, origins: Origins) -> list[str]:
    """Return the value of ``replaces``. Raises ``DatacenterFileError``."""
    found = [] if "base" in layer.tree else [_WITHOUT_BASE]
    try:
        parts: list[str] = DatacenterFile.reader("replaces")(layer.tree["replaces"])
    except Unreadable as error:
        found += sentences(error.below("replaces"), layer.tree, top=DatacenterFile)
    if found:
        raise origins.error(origins.mistake_in(layer.file, each) for each in found)
    return parts


def _target(flat: FlatFile, design: Tree, parts: Sequence[str], mistakes: Mistakes) -> Target:
    gone = Part.NOTHING
    for part in parts:
        gone |= REPLACED[part]
    old = [cluster.name for cluster in flat.file.clusters]
    takers: list[Taker] = []
    cluster_of = {name: name for name in old}
    if Part.CLUSTERS in gone:
        default = Taker({"name": DatacenterFile.clusters[0].name}, "clusters")
        takers = _new_clusters(design) or [default]
        needed = _with_vms(flat, gone)
        if Part.HOSTS not in gone:
            needed += (plan.cluster for plan in flat.checked.hosts)
        cluster_of = assign("cluster", old, takers, needed, mistakes)
    target = Target(
        gone=gone,
        platform=_platform(design, flat.file.platform),
        hosts=entries(design, "hosts"),
        clusters=[taker.entry for taker in takers],
        cluster_of=cluster_of,
        has_shared_datastore=storage.has_shared_datastore(flat, design, gone),
    )
    receiving = {cluster_of[name] for name in _with_vms(flat, gone)}
    for taker in takers if Part.HOSTS in gone and target.hosts else ():
        if taker.name in receiving and not target.hosts_in(taker.name):
            sentence = (
                f"this cluster gets VMs but doesn't have any hosts; set cluster: {taker.name} on "
                "some hosts"
            )
            mistakes.add(taker.place, sentence)
    return target


def _turning_on_ha(clusters: Iterable[str], files: Sequence[Tree]) -> set[str]:
    """Return the ``clusters`` for which the last of ``files`` to mention HA turns it on."""
    has_ha = dict.fromkeys(clusters, False)
    for entry in (each for file in files for each in entries(file, "clusters") if "ha" in each):
        patterns = [str(each) for each in listed(entry.get("match", entry.get("name", [])))]
        for name in has_ha:
            if any(fnmatchcase(name, pattern) for pattern in patterns):
                has_ha[name] = entry["ha"] is True
    return {name for name, is_on in has_ha.items() if is_on}


def _new_clusters(design: Tree) -> list[Taker]:
    written = entries(design, "clusters")
    return [Taker(it, it.place) for it in written if isinstance(it, Placed) and "name" in it]


def _with_vms(flat: FlatFile, gone: Part) -> list[str]:
    """Return the old clusters that have VMs which carry over."""
    plans = (entry.plan for entry in flat.vms)
    staying = (it for it in plans if not (it.group.belongs_to_host and Part.HOSTS in gone))
    return list(dict.fromkeys(plan.cluster for plan in staying))


def _platform(design: Tree, of_base: str) -> str:
    try:
        return str(DatacenterFile.reader("platform")(design.get("platform", of_base)))
    except Unreadable:
        return of_base  # the schema refuses it


def _check_kept_clusters(
    flat: FlatFile, design: Tree, parts: Sequence[str], mistakes: Mistakes, dropped: DroppedList
) -> None:
    """Refuse old clusters whose VMs get no hosts, and drop those that have neither any more."""
    hosts = entries(design, "hosts")
    if "hosts" not in parts or not hosts:
        return
    named = {str(host["cluster"]) for host in hosts if host.get("cluster") is not None}
    with_vms = _with_vms(flat, Part.HOSTS)
    old = entries(flat.tree, "clusters")
    kept = [each for each in old if each["name"] in (*with_vms, *named)] or old[:1]
    if len(kept) < len(old):
        empty = [str(each["name"]) for each in old if each not in kept]
        dropped.add("clusters", empty, "they no longer have any VMs or hosts")
        flat.tree["clusters"] = kept
        for marks in entries(flat.tree, "unknown"):
            for key in _UNKNOWN_OF_CLUSTERS:
                put(marks, key, [it for it in listed(marks.get(key, [])) if it not in empty])
    is_only_cluster = len(kept) == 1 and not _new_clusters(design)
    if not is_only_cluster and (lacking := [name for name in with_vms if name not in named]):
        mistakes.add(
            "replaces",
            f"the VMs in {some_of(lacking)} have no hosts to run on; set replaces: "
            f"{flow([*parts, 'clusters'])} to move them to the new hosts, or assign new hosts to "
            f"each old cluster, as in cluster: {lacking[0]}",
        )
