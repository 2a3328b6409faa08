"""Random faults and firewall rules of a design's base that are about parts which are gone."""

from __future__ import annotations

from cluster.files.datacenter.checks.fault_checks import check_faults
from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.trees import Tree, entries, put
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.fault_schema import Faults
from cluster.files.datacenter.schema.values import listed


def drop_idle_faults(flat: FlatFile, design: Tree, dropped: DroppedList) -> None:
    """Remove the kinds of faults, and the firewalls, that are about parts which no longer exist."""

    def at(path: str) -> list[Tree]:
        return [*entries(flat.tree, path), *entries(design, path)]

    has_disks = bool(at("storage.pools") or at("storage.local"))
    parts = {
        "arrays": bool(at("storage.arrays")) or not has_disks,
        "disks": has_disks,
        "standby_array": any(it.get("standby") for it in (*at("storage"), *at("storage.arrays"))),
        "standby_vrm": any(each.get("standby") for each in at("vrm")),
    }
    for key in ("faults", "failure_rates"):
        for faults in entries(flat.tree, key):
            for kind in list(faults):
                found = Mistakes()
                check_faults(Faults.read({kind: faults[kind]}), found, key=key, **parts)
                if found.sentences:
                    del faults[kind]
                    dropped.add(key, [kind], "nothing in the design can fail this way")
    storage = flat.file.storage
    parties = {array.name for array in storage.arrays} | {pool.name for pool in storage.pools}
    parties -= {str(each.get("name")) for each in (*at("storage.arrays"), *at("storage.pools"))}
    for firewall in entries(flat.tree, "networks.firewalls"):
        rules = entries(firewall, "rules")
        kept = [it for it in rules if parties.isdisjoint(listed(it.get("peers", [])))]
        if len(kept) < len(rules):
            firewall["rules"] = kept
            dropped.add("networks.firewalls.rules", sorted(parties), "the storage is replaced")
    put(flat.tree, "storage", flat.tree.get("storage"))
