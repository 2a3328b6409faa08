"""Edits of a datacenter file against one cause of downtime.

Only settings and hardware are edited. Boots, leases, stalls and takeovers describe the world, and
services and clients are the question, so a pass with other values would prove nothing.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import NamedTuple

from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES
from cluster.tools.remedies.changes import FileChange
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.base.names import some_of
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.policy.rules import matches
from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.settings.services import ServiceGroup
from fusion.spec import ClusterSpec, Datacenter, VmSpec

#: Share of the allowed time that a shorter delay takes, so that other seeds pass too.
_DELAY_SHARE = 0.9

#: Limit of ``restarts_per_host`` in a file.
_MOST_RESTARTS = 1000


class Edit(NamedTuple):
    """Changes that belong together. The ``title`` follows the words "passes with"."""

    title: str
    changes: list[FileChange]


@dataclass(frozen=True, slots=True, kw_only=True)
class Weakness:
    """One cause of the downtime in a failed experiment, with all that edits need to know of it."""

    datacenter: Datacenter
    wait: Wait
    #: VMs that the failed conditions depend on, and those of them that this cause kept down.
    needed: tuple[VmSpec, ...]
    vms: tuple[VmSpec, ...]
    #: Groups of VMs that should replace each other, and that a keep-apart rule can help.
    gathered: tuple[ServiceGroup, ...]
    #: Targets of all faults, and whether a rack has taken one of the ``gathered`` groups.
    fault_targets: frozenset[str]
    is_of_rack: bool
    #: Time that the wait may take within the limit; negative if the other causes exceed that.
    allowed_s: float
    #: If the wait is that of a VM that has given up: how much later its storage or needs came.
    late_s: float = math.inf
    #: Hosts that orders name, as for maintenance.
    ordered_hosts: frozenset[str] = frozenset()

    @property
    def clusters(self) -> list[ClusterSpec]:
        names = {vm.cluster for vm in self.vms}
        return [cluster for cluster in self.datacenter.clusters if cluster.name in names]


def keep_apart(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    datacenter = weakness.datacenter
    initial_hosts = {vm.spec.name: vm.initial_host for vm in datacenter.vms}
    changes = []
    for cluster in weakness.clusters:
        [place] = file.named_entries(("clusters",), [cluster.name])
        rules = list(file.at((*place, "rules")))
        own = {vm.spec.name for vm in datacenter.vms if vm.spec.cluster == cluster.name}
        hosts = [host for host in datacenter.hosts if host.cluster == cluster.name and host.start]
        domain_of = {host.name: host.rack if weakness.is_of_rack else host.name for host in hosts}
        domains = set(domain_of.values())
        for group in weakness.gathered:
            members = [vm for vm in group.vms if vm in own]
            if len(members) < 2 or len(domains) < 2:
                continue
            is_pattern = {vm for vm in own if fnmatchcase(vm, group.text)} == set(members)
            name = _unused_name("apart", [each["name"] for each in rules])
            rule = {
                "name": name,
                "kind": "keep-apart",
                "vms": group.text if is_pattern else members,
            }
            if weakness.is_of_rack:
                rule["across"] = "racks"
            if len(members) >= len(domains):  # a strict rule would leave no place for a restart
                rule["strength"] = "should"
                _spread(members, initial_hosts, domain_of)
            rules.append(rule)
        changes.append(FileChange(place, "rules", rules))
    moved = (
        it.spec.name for it in datacenter.vms if it.initial_host != initial_hosts[it.spec.name]
    )
    for place in file.vm_entries(moved):
        names = [initial_hosts[vm] for vm in file.checked.vms[int(place[-1])].names]
        changes.append(FileChange(place, "initial_host", names if len(names) > 1 else names[0]))
    yield Edit(f"{some_of([group.text for group in weakness.gathered])} kept apart", changes)


def _spread(
    vms: Sequence[str], initial_hosts: dict[str, str], domain_of: Mapping[str, str]
) -> None:
    """Spread the written hosts of ``vms`` evenly, since these outrank a rule that is not strict."""
    placed = [vm for vm in vms if initial_hosts[vm] in domain_of]
    for vm in reversed(placed):
        members = Counter(domain_of[initial_hosts[each]] for each in placed)
        on_host = Counter(initial_hosts.values())
        fewest, _, emptiest = min((members[domain_of[it]], on_host[it], it) for it in domain_of)
        if members[domain_of[initial_hosts[vm]]] > fewest + 1:
            initial_hosts[vm] = emptiest


def protect_vms(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    if weakness.wait.cause in (WaitCause.FENCING, WaitCause.DETECTION):
        vms = [vm for vm in weakness.vms if vm.fault_tolerance is None]
        yield Edit("fault tolerance", in_vms(file, vms, "fault_tolerance", True))


def shorten_delay(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    cause = weakness.wait.cause
    step_s = 30.0 if weakness.allowed_s >= 120.0 else 5.0
    delay_s = _DELAY_SHARE * weakness.allowed_s // step_s * step_s
    is_delay = cause in (WaitCause.STORAGE_DELAY, WaitCause.ISOLATION_DELAY)
    if is_delay and delay_s >= weakness.datacenter.lease_s:  # no restart comes before its end
        key = cause.spec.key.removeprefix("clusters.")
        changes = in_clusters(file, weakness.clusters, key, format_span(delay_s))
        yield Edit("a shorter delay", changes)


def add_host(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    clusters = [cluster.name for cluster in weakness.clusters]
    yield one_more_host(file, weakness.datacenter, clusters, weakness.fault_targets)


def one_more_host(
    file: WrittenDatacenter,
    datacenter: Datacenter,
    clusters: Iterable[str],
    fault_targets: Collection[str],
) -> Edit:
    """Return the edit that adds a host to each of ``clusters``. ``fault_targets`` will fail."""
    changes: list[FileChange] = []
    for cluster in clusters:
        of_cluster, _ = new_hosts(file, datacenter, cluster, fault_targets, 1)
        changes += of_cluster
    return Edit("one more host in each cluster" if len(changes) > 1 else "one more host", changes)


def new_hosts(
    file: WrittenDatacenter,
    datacenter: Datacenter,
    cluster: str,
    fault_targets: Collection[str],
    count: int,
) -> tuple[list[FileChange], list[str]]:
    """Return the changes that add ``count`` hosts like the largest one, and their names.

    They are outside a rack that fails, if possible.
    """
    plans = file.checked.hosts
    hosts = [host for host in datacenter.hosts if host.cluster == cluster]
    unaffected_racks = [host.rack for host in hosts if host.name not in fault_targets]

    def merit(index: int) -> tuple[bool, int, bool, int]:
        group = plans[index].group
        return group.start, group.memory, group.rack in unaffected_racks, index

    index = max((it for it, plan in enumerate(plans) if plan.cluster == cluster), key=merit)
    group = plans[index].group
    taken = {host.name for host in datacenter.all_hosts}
    larger = FileChange(("hosts", index), "count", group.count + count)
    needs_other_rack = bool(unaffected_racks) and group.rack not in unaffected_racks
    names = [group.name.format(group.first + group.count + more) for more in range(count)]
    if taken.isdisjoint(names) and not needs_other_rack and file.changes_only_its_entry(larger):
        return [larger], names
    entry = {key: it for key, it in file.at(larger.place).items() if key not in ("count", "first")}
    if needs_other_rack:
        entry["rack"] = unaffected_racks[-1]
    names = []
    for _ in range(count):
        names.append(_unused_name(plans[index].names[-1], taken.union(names)))
    return [FileChange(("hosts",), "", entry | {"name": name}) for name in names], names


def soften_rules(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    vms = [vm.name for vm in weakness.vms]
    yield with_soft_rules(file, weakness.datacenter, weakness.clusters, vms)


def with_soft_rules(
    file: WrittenDatacenter,
    datacenter: Datacenter,
    clusters: Iterable[ClusterSpec],
    vms: Sequence[str],
) -> Edit:
    """Return the edit that lets the tightest strict rules of ``vms``, or of any VM, be broken."""
    changes = []
    names = []
    for cluster in clusters:
        spare = {
            rule.name: _spare_places(rule, cluster.name, datacenter)
            for rule in cluster.rules
            if rule.enabled and rule.strength.strict
            if not vms or any(matches(rule.vms, vm) for vm in vms)
        }
        if not spare:
            continue
        fewest = max(min(spare.values()), 0)
        tightest = [name for name in spare if spare[name] <= fewest]
        [place] = file.named_entries(("clusters",), [cluster.name])
        rules = [dict(rule) for rule in file.at((*place, "rules"))]
        for rule in rules:
            if str(rule["name"]) in tightest:
                is_negative = rule.get("strength") == Strength.MUST_NOT
                rule["strength"] = "should-not" if is_negative else "should"
        changes.append(FileChange(place, "rules", rules))
        names += tightest
    return Edit(
        f'rule{"s" if len(names) > 1 else ""} {some_of(names)} relaxed to "should"', changes
    )


def _spare_places(rule: Rule, cluster: str, datacenter: Datacenter) -> int:
    """Return the number of hosts, or racks, without which ``rule`` can still be kept."""
    hosts = [host for host in datacenter.hosts if host.cluster == cluster and host.start]
    if rule.kind is RuleKind.APART:
        places = {host.rack if rule.spreads else host.name for host in hosts}
        vms = (vm.spec.name for vm in datacenter.vms if vm.spec.cluster == cluster)
        return len(places) - sum(matches(rule.vms, vm) for vm in vms)
    if rule.kind is RuleKind.HOSTS:
        is_positive = rule.strength is Strength.MUST
        hosts = [host for host in hosts if matches(rule.hosts, host.name) == is_positive]
    return len(hosts) - 1


def add_arbiter(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    yield with_arbiter(file, weakness.datacenter, weakness.clusters)


def with_arbiter(
    file: WrittenDatacenter, datacenter: Datacenter, clusters: Iterable[ClusterSpec]
) -> Edit:
    changes = []
    for cluster in clusters:
        voters = sum(host.cluster == cluster.name for host in datacenter.hosts)
        if cluster.quorum is not None and voters % 2 == 0:  # its vote only decides a tie
            [place] = file.named_entries(("clusters",), [cluster.name])
            written = file.at((*place, "quorum"))
            kept = written if isinstance(written, dict) else {}
            changes.append(FileChange(place, "quorum", kept | {"arbiter": True}))
    return Edit("a witness (arbiter)", changes)


def enable_ha(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    yield Edit("HA", _with_ha(weakness, file))


def enable_host_autonomy(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    if weakness.allowed_s >= 0.0:
        yield Edit("HA independent of management", [FileChange(("vrm",), "needed_for_ha", False)])


def add_vrm_node(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    yield Edit("a second VRM node that stays up", [FileChange(("vrm",), "standby", True)])


def add_array_node(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    places = file.named_entries(("storage", "arrays"), weakness.fault_targets)
    # A file can only replace all arrays of its base, which would hide those of the next import.
    follow_storage = all(file.is_in_base(it) and "standby" not in file.at(it) for it in places)
    if follow_storage:
        places = [("storage",)]
    changes = [FileChange(place, "standby", True) for place in places]
    yield Edit("a second array node that stays up", changes)


def shorten_queue(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    if weakness.allowed_s < 0.0:
        return
    yield Edit("a higher restart priority", in_vms(file, weakness.vms, "restart_priority", "high"))
    changes = []
    for cluster in weakness.clusters:
        at_once = min(max(2 * cluster.restarts_per_host, 8), _MOST_RESTARTS)
        changes += in_clusters(file, [cluster], "restarts_per_host", at_once)
    yield Edit("more parallel restarts", changes)


def restart_guests(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    changes = in_vms(file, weakness.vms, "on_guest_fault", "restart")
    yield Edit("restarts of failed guests", changes)


def restart_without_storage(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    changes = in_clusters(file, weakness.clusters, "storage_fault", "restart")
    yield Edit("restarts on a host with storage access", changes + _with_ha(weakness, file))


def restart_isolated(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    changes = in_clusters(file, weakness.clusters, "isolation_response", "stop")
    yield Edit("restarts of isolated VMs", changes + _with_ha(weakness, file))


def thicken_volumes(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    """Edit all needed VMs there, since one that has not frozen yet does so at its next write."""
    full = {volume.datastore for vm in weakness.vms for volume in vm.volumes}
    full = (full & weakness.fault_targets) or full
    changes = {}
    for vm in weakness.needed:
        grows = [volume.thin and volume.datastore in full for volume in vm.volumes]
        for place in file.vm_entries([vm.name]) if any(grows) else ():
            written = file.at((*place, "volumes")) or [{"size": f"{DEFAULT_VOLUME_BYTES >> 30}GiB"}]
            volumes = [
                volume | {"thin": False} if is_growing else volume
                for volume, is_growing in zip(written, grows, strict=False)
            ]
            changes[place] = FileChange(place, "volumes", volumes)
    yield Edit("thick volumes", list(changes.values()))


def _with_ha(weakness: Weakness, file: WrittenDatacenter) -> list[FileChange]:
    clusters = [cluster for cluster in weakness.clusters if not cluster.ha]
    vms = [vm for vm in weakness.vms if not vm.ha]
    return in_clusters(file, clusters, "ha", True) + in_vms(file, vms, "ha", True)


def in_vms(
    file: WrittenDatacenter, vms: Iterable[VmSpec], key: str, value: object
) -> list[FileChange]:
    return [FileChange(place, key, value) for place in file.vm_entries(vm.name for vm in vms)]


def in_clusters(
    file: WrittenDatacenter, clusters: Iterable[ClusterSpec], key: str, value: object
) -> list[FileChange]:
    places = file.named_entries(("clusters",), (cluster.name for cluster in clusters))
    return [FileChange(place, key, value) for place in places]


def _unused_name(name: str, taken: Collection[str]) -> str:
    """Return ``name``, or count its first number on: ``esx04.lab`` follows ``esx03.lab``."""
    while name in taken:
        following = re.sub(r"\d+", lambda it: str(int(it[0]) + 1).zfill(len(it[0])), name, count=1)
        name = f"{name}-2" if following == name else following
    return name
