"""Entries that refer to VMs: they follow these, or are dropped with them."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import product

from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.references import Followed, References
from cluster.files.datacenter.designs.trees import Tree, entries, names_of, put
from cluster.files.datacenter.expansion import guest_cluster_expansion
from cluster.files.datacenter.expansion.service_expansion import patterns
from cluster.files.datacenter.schema.network_values import words
from cluster.files.datacenter.schema.service_schema import Group, as_group
from cluster.files.datacenter.schema.values import listed

_NO_VMS = "too few of their VMs carry over"
_SOME_VMS = "these VMs don't carry over"

#: Keys of ``unknown`` that are lists of VMs.
_UNKNOWN_OF_VMS = (
    *("shared_vcenter", "shared_services", "manager", "autostart", "initial_host", "containers"),
)


class Dependents:
    """The entries of ``flat`` that name VMs, of which those in ``name_of`` remain.

    Of the others, the ``retired`` ones went with their hosts, so nothing needs them any more. The
    rest is missing. ``strangers`` are other VMs of the new datacenter.
    """

    def __init__(
        self,
        flat: FlatFile,
        name_of: Mapping[str, str],
        dropped: DroppedList,
        *,
        retired: Collection[str] = (),
        strangers: Sequence[str] = (),
    ) -> None:
        self._flat, self._tree, self._dropped = flat, flat.tree, dropped
        self._name_of, self._retired = name_of, retired
        vms, groups = flat.checked.vms, not flat.stands_alone
        self._vms = References(lambda it: vms.named([it]), name_of, strangers, groups=groups)
        self._members = References(
            lambda it: guest_cluster_expansion.members(it, vms), name_of, strangers, groups=groups
        )

    def follow_vms(self) -> None:
        """Change all entries. Those that others depend on come first."""
        self._keep("guest_clusters", [it for it in self._at("guest_clusters") if self._cluster(it)])
        self._keep("clients", [each for each in self._at("clients") if self._client(each)])
        self._keep("traffic", [each for each in self._at("traffic") if self._traffic(each)])
        self._keep("site_groups", [it for it in self._at("site_groups") if self._site_group(it)])
        self._follow_services()
        self._follow_mirrors()
        self._follow_boot_needs()
        self._follow_manager()
        for marks in self._at("unknown"):
            for key in _UNKNOWN_OF_VMS:
                put(marks, key, self._renamed(listed(marks.get(key, []))))
            assumed = (marks.get("datastore") or {}).items()
            put(marks, "datastore", {it: self._renamed(listed(vms)) for it, vms in assumed})

    def _at(self, path: str) -> list[Tree]:
        return entries(self._tree, path)

    def _keep(self, key: str, kept: list[Tree]) -> None:
        self._note(key, [each for each in self._at(key) if not _is_among(each, kept)], _NO_VMS)
        put(self._tree, key, kept)

    def _note(self, key: str, gone: Sequence[Tree], why: str) -> None:
        if gone:
            self._dropped.add(key, (name for each in gone for name in names_of(each)), why)

    def _renamed(self, names: Sequence[str]) -> list[str]:
        return [self._name_of[name] for name in map(str, names) if name in self._name_of]

    def _rewrite(self, entry: Tree, key: str, found: Followed, section: str) -> bool:
        """Write the reference that was ``found``; return whether any of its VMs remain."""
        if found.patterns != _patterns(entry.get(key, [])):
            entry[key] = found.patterns
        if found.lost and found.remaining:
            self._dropped.add(f"{section}.{key}", found.lost, _SOME_VMS)
        return bool(found.remaining)

    def _follow(self, entry: Tree, key: str, section: str) -> bool:
        return self._rewrite(entry, key, self._vms.follow(_patterns(entry[key])), section)

    def _cluster(self, entry: Tree) -> bool:
        found = self._members.follow(_patterns(entry["vms"]))
        return len(found.remaining) > 1 and self._rewrite(entry, "vms", found, "guest_clusters")

    def _client(self, entry: Tree) -> bool:
        if entry.get("guest_cluster") is not None:
            return any(it["name"] == entry["guest_cluster"] for it in self._at("guest_clusters"))
        return self._follow(entry, "vms", "clients")

    def _traffic(self, entry: Tree) -> bool:
        senders, receivers = (self._vms.follow(_patterns(entry[key])) for key in ("from", "to"))
        has_two_ends = len({*senders.remaining, *receivers.remaining}) > 1
        return (
            has_two_ends
            and self._rewrite(entry, "from", senders, "traffic")
            and self._rewrite(entry, "to", receivers, "traffic")
        )

    def _site_group(self, entry: Tree) -> bool:
        put(entry, "order", self._vms.follow(_patterns(entry.get("order", []))).patterns)
        return self._follow(entry, "vms", "site_groups")

    def _follow_services(self) -> None:
        services = self._at("services")
        broken = [each for each in services if not self._service(each)]
        self._note("services", broken, "they need VMs that don't carry over")
        services = self._without_retired(services, broken)
        while broken:  # those that need a dropped service go too
            services = [each for each in services if not _is_among(each, broken)]
            gone = {each["name"] for each in broken}
            for each in services:
                put(each, "wants", [it for it in entries(each, "wants") if not _is_on(it, gone)])
            broken = [it for it in services if any(_is_on(n, gone) for n in entries(it, "needs"))]
            self._note("services", broken, "they need a service that was dropped")
        put(self._tree, "services", services)

    def _without_retired(self, services: list[Tree], broken: Sequence[Tree]) -> list[Tree]:
        """Remove the services that went with the old hosts. Others no longer need these."""
        while retired := [it for it in services if not (it.get("needs") or _is_among(it, broken))]:
            self._note("services", retired, "their VMs belong to the old hosts")
            services = [each for each in services if not _is_among(each, retired)]
            gone = {each["name"] for each in retired}
            for each, key in product(services, ("needs", "wants")):
                put(each, key, [it for it in entries(each, key) if not _is_on(it, gone)])
        return services

    def _service(self, entry: Tree) -> bool:
        """Rewrite the groups of a service; return False if it needs VMs that are missing."""
        for key in ("needs", "wants"):
            kept = []
            for group in map(as_group, listed(entry.get(key) or [])):
                lost = self._service_group(group, f"services.{key}")
                if lost is None:
                    kept.append(group)
                elif key == "needs" and not (lost and all(vm in self._retired for vm in lost)):
                    return False
                else:
                    self._dropped.add(
                        f"services.{key}", names_of(entry), "a group's VMs don't carry over"
                    )
            put(entry, key, kept)
        return True

    def _service_group(self, group: Tree, section: str) -> list[str] | None:
        """Rewrite a group of a service. If too few VMs remain, return those that it has lost."""
        checked = Group.read(group)
        [kind] = checked.kinds
        if kind == "service":
            return None
        key = "of" if kind == "at_least" else kind
        written = _patterns(group[key])
        has_lost_probes = "probes" not in self._tree and any(
            not self._flat.checked.vms.matching([each]) for each in written
        )
        found = self._vms.follow(written)
        needed = len(found.remaining) + sum(vm not in self._retired for vm in found.lost)
        least = {"all": needed, "majority": needed // 2 + 1}.get(kind, checked.at_least or 1)
        if has_lost_probes or (found.lost and len(found.remaining) < max(least, 1)):
            return found.lost
        self._rewrite(group, key, found, section)
        if checked.over not in (it.get("name", "traffic") for it in self._at("traffic")):
            group.pop("over", None)
        return None

    def _follow_mirrors(self) -> None:
        changed = {vm for vm in self._flat.checked.vms.names if self._name_of.get(vm) != vm}
        for networks in self._at("networks") if changed else ():
            mirrors = entries(networks, "mirrors")
            gone = [each for each in mirrors if not changed.isdisjoint(_vms_of_mirror(each))]
            self._note("networks.mirrors", gone, "their VMs are renamed or don't carry over")
            put(networks, "mirrors", [each for each in mirrors if not _is_among(each, gone)])

    def _follow_boot_needs(self) -> None:
        for entry in self._flat.vms:
            needs = [self._vms.any_of(need) for need in entry.plan.group.boot_needs]
            if not all(needs):
                self._dropped.add(
                    "vms.boot_needs", entry.names, "they wait for VMs that no longer exist"
                )
            put(entry.values, "boot_needs", list(filter(None, needs)))
            if not any(needs):
                entry.values.pop("boot_needs_timeout", None)

    def _follow_manager(self) -> None:
        for vrm in self._at("vrm"):
            written = self._flat.file.vrm.vms
            if lost := [vm for vm in written if vm not in self._name_of]:
                self._dropped.add("vrm.vms", lost, _SOME_VMS)
                put(vrm, "vms", self._renamed(written))
            if "vms" not in vrm:
                vrm.pop("takeover", None)


def _patterns(written: object) -> list[str]:
    return [pattern for text in listed(written) for pattern in patterns(str(text))]


def _is_among(entry: Tree, others: Sequence[Tree]) -> bool:
    return any(entry is each for each in others)


def _is_on(group: Tree, services: Collection[str]) -> bool:
    return group.get("service") in services


def _vms_of_mirror(mirror: Tree) -> set[str]:
    """Return the VMs whose ports a mirror may name. A port is named after its VM."""
    target = mirror["to"].get("port", "") if isinstance(mirror["to"], dict) else mirror["to"]
    ports = [*map(str, listed(words(mirror["sources"]))), str(target)]
    return {*ports, *(port.rpartition(".")[0] for port in ports)}
