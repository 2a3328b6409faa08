"""Settings that VMs take along to their new clusters: HA, rules and the memory rule."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.references import References
from cluster.files.datacenter.designs.trees import Tree, entries, put
from cluster.files.datacenter.schema.schema import Cluster
from cluster.files.datacenter.schema.values import listed
from cluster.files.yaml_text import flow
from fusion.base.free_names import free_names
from fusion.base.name_index import NameIndex

_MEMORY_RULE = "memory_overcommit"


def follow_rules(cluster: Tree, vms: References, dropped: DroppedList) -> None:
    """Make the rules and DRS exceptions of ``cluster`` name its remaining VMs."""
    kept = []
    for rule in entries(cluster, "rules"):
        found = vms.follow(map(str, listed(rule["vms"])))
        least = 1 if rule["kind"] == "vms-to-hosts" else 2
        if not found.patterns or (found.lost and len(found.remaining) < least):
            dropped.add("clusters.rules", [str(rule["name"])], "too few of their VMs carry over")
            continue
        rule["vms"] = found.patterns
        kept.append(rule)
    put(cluster, "rules", kept)
    for settings in entries(cluster, "drs"):
        exceptions = entries(settings, "exceptions")
        for each in exceptions:
            each["vms"] = vms.follow(map(str, listed(each["vms"]))).patterns
        put(settings, "exceptions", [each for each in exceptions if each["vms"]])


def references_in(
    flat: FlatFile, cluster: str, name_of: Mapping[str, str], new_members: Collection[str]
) -> References:
    """Return the references of the rules of ``cluster``, whose VMs join ``new_members``."""
    own = [name for plan in flat.checked.vms if plan.cluster == cluster for name in plan.names]
    own_name_of = {name: name_of[name] for name in own if name in name_of}
    arrived = set(own_name_of.values())
    strangers = (name for name in new_members if name not in arrived)
    return References(NameIndex(own).matching, own_name_of, strangers, groups=False)


def follow_hosts(flat: FlatFile, cluster: Tree, name: str, merged: Collection[str]) -> None:
    """Keep the host rules of the cluster ``name`` from taking in hosts of ``merged`` ones."""
    plans = flat.checked.hosts
    own = [host for plan in plans if plan.cluster == name for host in plan.names]
    others = (
        host for it in plans if it.cluster != name and it.cluster in merged for host in it.names
    )
    hosts = References(NameIndex(own).matching, {it: it for it in own}, others, groups=False)
    for rule in entries(cluster, "rules"):
        put(rule, "hosts", hosts.follow(map(str, listed(rule.get("hosts", [])))).patterns)


def drop_host_settings(cluster: Tree, racks: int, dropped: DroppedList) -> None:
    """Remove what names the old hosts of ``cluster``, or needs more ``racks`` than the new have."""
    rules = entries(cluster, "rules")
    for rule in rules:
        if rule["kind"] == "vms-to-hosts":
            dropped.add("clusters.rules", [str(rule["name"])], "they refer to the old hosts")
        elif rule.get("across") == "racks" and racks < 2:
            del rule["across"]
            why = (
                "the new hosts are all in one rack, so the VMs are kept on different hosts instead"
            )
            dropped.add("clusters.rules.across", [str(rule["name"])], why)
    put(cluster, "rules", [rule for rule in rules if rule["kind"] != "vms-to-hosts"])
    if any("hosts" in each for each in entries(cluster, "admission")):
        del cluster["admission"]
        dropped.add("clusters.admission", [str(cluster["name"])], "it refers to the old hosts")


def add_rules(new: Tree, old: Tree, dropped: DroppedList, *, own: Collection[str]) -> None:
    """Add the rules of ``old`` to ``new``. Its ``own`` rules override those of the same name."""
    rules = new.get("rules", [])
    if not isinstance(rules, list):
        return  # the schema refuses it
    taken = {str(rule.get("name")) for rule in entries(new, "rules")}
    name_of = free_names([str(rule["name"]) for rule in entries(old, "rules")], taken)
    for rule in entries(old, "rules"):
        name = str(rule["name"])
        if name in own:
            dropped.add("clusters.rules", [name], "the design already has a rule with this name")
        else:
            rule["name"] = name_of[name]
            rules.append(rule)
    put(new, "rules", rules)


def add_memory_rule(new: Tree, olds: Sequence[Tree], dropped: DroppedList) -> None:
    """Give ``new`` a memory rule that is as strict as all of ``olds``, unless it has its own."""
    if _MEMORY_RULE in new:
        why = "the new cluster has its own setting"
    else:
        strictest = _strictest([old.get(_MEMORY_RULE, False) for old in olds])
        put(new, _MEMORY_RULE, strictest)
        why = (
            f"cluster {new['name']} uses the strictest of the old settings, {flow(strictest)}; "
            f"set its {_MEMORY_RULE} to override this"
        )
    for old in olds:
        if old.get(_MEMORY_RULE) and old[_MEMORY_RULE] != new.get(_MEMORY_RULE):
            dropped.add(f"clusters.{_MEMORY_RULE}", [str(old["name"])], why)


def _strictest(written: Sequence[object]) -> object:
    """Return the rule with the strictest value of each setting, if possible as it is written."""
    rules = [_settings(each) for each in written]
    counts_used, ratio, restart_ratio = strictest = tuple(map(min, zip(*rules, strict=True)))
    if strictest in rules:
        return written[rules.index(strictest)]
    if strictest == _settings(False):
        return False
    rule = {"ratio": ratio, "counts": "used" if counts_used else "configured"}
    return rule | ({"restart_ratio": restart_ratio} if restart_ratio > ratio else {})


def _settings(written: object) -> tuple[bool, float, float]:
    """Return whether used memory counts, and both ratios. In each, less is stricter."""
    rule = Cluster.reader(_MEMORY_RULE)(written)
    if rule is None:
        return False, 1.0, 1.0
    return rule.counts == "used", rule.ratio, rule.restart_ratio or rule.ratio
