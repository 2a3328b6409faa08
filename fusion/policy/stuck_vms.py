"""Reasons for which a VM cannot leave its host, in a form that ``obstacles`` can sum up."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by, is_lack_of_room, with_brief
from fusion.policy.amounts import AMOUNTS
from fusion.policy.destinations import why_nowhere
from fusion.policy.migration_checks import Check, check_destination, check_vm, refusal
from fusion.policy.migration_facts import HostFacts, VmFacts, under_rules
from fusion.policy.obstacles import NoRoomToLeave, Shortage
from fusion.policy.snapshot import HostsSnapshot
from fusion.settings.migration import MigrationSettings
from fusion.spec import ClusterSpec, HostSpec
from fusion.units import format_size

_STOP = "stop VMs that cannot migrate"

#: Words after "has 3 VMs", and a remedy, by the check that the VMs fail.
_UNMOVABLE = {
    "state": ("not running", "resume paused VMs, and wait for the others"),
    "pinned": ("pinned to it", "remove pinned_to, or stop the pinned VMs"),
    "volumes": ("without volumes", _STOP),
    "disks": ("with local volumes that cannot move", _STOP),
    "gpu": ("with a passthrough GPU", _STOP),
}
_LEAVES_DISKS = (
    "with local volumes",
    "move local disks too ('fusion host maintenance enter HOST --with-disks', or in rolling "
    "maintenance)",
)

#: The same, by the check that the other hosts fail.
_UNSUITABLE = {
    "host": ("hosts out of service", "put another host in service"),
    "storage": ("storage that other hosts can't reach", "repair the storage network"),
    "disk-space": ("no local datastore to move to", "add hosts to storage.local"),
    "cpu-model": ("a CPU model that other hosts lack", "choose a cpu_baseline for the cluster"),
    "network": ("networks that other hosts lack", "attach hosts to the networks"),
    "rules": ("a rule that excludes other hosts", "disable the rule"),
    "cores": ("more vCPUs than other hosts have CPUs", "lower vcpus, or add a larger host"),
    "shared-gpu": ("a GPU that other hosts lack", _STOP),
}


def why_unmovable(vm: VmFacts, settings: MigrationSettings) -> str:
    """Return why ``vm`` cannot migrate to any host; empty if it can."""
    failed = [check for check in check_vm(vm, settings) if not check.passed]
    if not failed or failed[0].name not in _UNMOVABLE:
        return refusal(failed)
    can_take_disks = failed[0].name == "disks" and vm.spec.volumes[0].host and not vm.shares_image
    brief, remedy = _LEAVES_DISKS if can_take_disks else _UNMOVABLE[failed[0].name]
    return with_brief(refusal(failed), brief, remedy)


def why_unplaced(
    vm: VmFacts,
    source: HostSpec,
    hosts: Sequence[HostFacts],
    now: HostsSnapshot,
    cluster: ClusterSpec,
) -> str:
    """Return why none of ``hosts`` takes ``vm``; ``now`` has them with the VMs that can leave."""
    hosts = under_rules(vm, hosts, now.tenancy)
    lacking: list[list[Shortage]] = []
    causes: dict[str, str] = {}
    for row, host in enumerate(hosts):
        if host.spec.name == source.name or host.spec.cluster != cluster.name:
            continue
        if failed := _unsuitable(check_destination(vm, source, host, cluster)):
            brief, remedy = _UNSUITABLE[failed]
            causes[host.rule if failed == "rules" else brief] = remedy
        else:
            lacking.append(list(_shortages(vm, host, now, row, cluster)))
    if not all(lacking):
        return blocked_by(
            ObstacleKind.SETTING, "the placement policy didn't choose any of the hosts with room"
        )
    if lacking:
        shortages = min(lacking, key=_distance)
        amounts = " and ".join(each.worded(each.need - each.left) for each in shortages)
        reason = NoRoomToLeave(f"the other hosts need another {amounts} for VM {vm.spec.name}")
        reason.shortages = shortages
        return reason
    text = why_nowhere(vm, source, hosts, cluster)
    if not causes:
        return with_brief(text, "and no other host", "add a second host to the cluster")
    remedies = ", or ".join(dict.fromkeys(causes.values()))
    return with_brief(text, f"without a destination ({some_of(list(causes))})", remedies)


def _unsuitable(checks: Sequence[Check]) -> str:
    """Return the name of a check that the host would also fail without any VMs."""
    for check in checks:
        is_taken_by_vms = is_lack_of_room(check.reason) and check.name != "cores"
        if not (check.passed or is_taken_by_vms):
            return check.name
    return ""


def _distance(shortages: Sequence[Shortage]) -> tuple[int, float]:
    """Return a key by which the host comes first that is closest to taking a VM."""
    return len(shortages), -sum(each.left / each.need for each in shortages)


def _shortages(
    vm: VmFacts, host: HostFacts, hosts: HostsSnapshot, row: int, cluster: ClusterSpec
) -> Iterator[Shortage]:
    """Yield what ``vm`` lacks on ``host``, whose commitments are those of ``row`` in ``hosts``."""
    request = vm.request
    for amount in AMOUNTS:
        need, left = amount.need(request), amount.left(hosts)
        if need and left is not None and left[row] < need - amount.rounding:
            remedy = amount.remedy_on(host.spec, cluster)
            yield Shortage(amount.worded, remedy, need, float(left[row]))
    space = host.space_for(vm.spec, cluster) if vm.with_disks else {}
    free_bytes = {name: host.local_free[name] or 0 for name in space}
    if full := [name for name in space if free_bytes[name] <= space[name]]:
        need_bytes = sum(space[name] for name in full)
        left_bytes = sum(free_bytes[name] for name in full) - 1  # it must not become full
        yield Shortage(_disk_space, "raise the capacity in storage.local", need_bytes, left_bytes)


def _disk_space(size_bytes: float) -> str:
    return f"{format_size(size_bytes)} of local disk space"
