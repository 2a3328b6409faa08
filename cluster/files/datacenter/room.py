"""The launch in advance: VMs without room, and what the loss of one rack would take down."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from fusion.base.shared_reasons import SharedReason, grouped, sentences
from fusion.policy.availability.lost_votes import more_votes
from fusion.policy.availability.quorum import least_hosts
from fusion.policy.launch import Launch, place_launch
from fusion.policy.one_rack import groups_in_one_rack
from fusion.spec import Datacenter
from fusion.units import format_count

#: Groups in one rack that a note names after the first.
_MOST_NAMED = 3
#: VMs of a group that it lists.
_MOST_LISTED = 8


def foreseen_launch(datacenter: Datacenter) -> Launch:
    """Return the hosts that VMs will get at the launch.

    Custom policies are called for it. Raises ``InvalidInput`` if one of them cannot be loaded.
    """
    if not any(cluster.policy for cluster in datacenter.clusters):
        return place_launch(datacenter, {})
    from cluster.runtime.policies import loading  # it brings the interfaces of agents and planners

    return place_launch(datacenter, loading.made(loading.sources(datacenter)))


def vms_without_room(datacenter: Datacenter) -> tuple[SharedReason, ...]:
    """Return the VMs that cannot start at the launch, grouped by reason, as ``foreseen_launch``."""
    return grouped(foreseen_launch(datacenter).why_none)


def why_exposed(datacenter: Datacenter, launch: Launch) -> str:
    """Return a sentence about groups of VMs that one rack would take down; empty without any."""
    found = list(groups_in_one_rack(datacenter, launch))
    if not found:
        return ""
    (group, vms, rack), *others = found
    parts = [f"{_named(vms)} are {'both' if len(vms) == 2 else 'all'} in rack {rack}"]
    parts += [f"{_named(vms)} in rack {rack}" for _, vms, rack in others[:_MOST_NAMED]]
    if more := len(others[_MOST_NAMED:]):
        parts.append(f"{format_count(more, 'more group')} in a single rack")
    listed = f"{', '.join(parts[:-1])}, and {parts[-1]}" if others else parts[0]
    cluster = next(vm.spec.cluster for vm in datacenter.vms if vm.spec.name == vms[0])
    members = f"[{', '.join(group)}]" if len(group) <= _MOST_LISTED else "PATTERN"
    name = f"spread-{group[0].rstrip('-_.0123456789')}".rstrip("-")
    rule = f"{{name: {name}, kind: keep-apart, vms: {members}, across: racks, strength: should}}"
    return (
        f"{listed}; to survive the loss of a rack, give each group a rule such as "
        f"clusters: [{{name: {cluster}, rules: [{rule}]}}]"
    )


def why_outvoted(datacenter: Datacenter) -> str:
    """Return a sentence on the first rack whose loss ends a quorum in others; empty without one."""
    quorums = {each.name: each.quorum for each in datacenter.clusters if each.quorum}
    voters = [host for host in datacenter.hosts if host.cluster in quorums]
    sizes = Counter(host.cluster for host in voters)
    on = Counter(host.cluster for host in voters if host.start)
    in_racks = Counter((host.cluster, host.rack) for host in voters if host.start)
    for (name, rack), lost in in_racks.items():
        # The check of the file warns of a quorum that any one host takes.
        if 0 < on[name] - lost < least_hosts(quorums[name], sizes[name]) < on[name]:
            advice = more_votes(datacenter, name, {it.name for it in voters if it.rack == rack})
            return (
                f"without rack {rack}, cluster {name} loses quorum: its other hosts reset if they "
                f"have HA VMs, and nothing restarts; {advice}. Each rack must hold fewer than "
                "half of the votes"
            )
    return ""


def _named(vms: Sequence[str]) -> str:
    if len(vms) > _MOST_LISTED:
        return f"{len(vms):,} VMs from {vms[0]} to {vms[-1]}"
    return f"{', '.join(vms[:-1])} and {vms[-1]}"


def why_unprotected(launch: Launch) -> str:
    """Return a sentence about protected VMs that will have no standby; empty without any."""
    found = sentences(grouped(launch.standbys.why_none), "won't get a standby", most_reasons=1)
    return found[0] if found else ""
