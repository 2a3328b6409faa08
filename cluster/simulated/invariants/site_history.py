"""Groups that two sites replicate, and the entries that a failover by force may lose."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from cluster.roles.gateway.inspection import Acknowledged
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup
from cluster.roles.vrm.sites.recovery_log import RecoveryLog
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotState
from cluster.rpc.v1.recoveries_pb2 import Recovery
from cluster.simulated.invariants.scene import Scene
from fusion.availability.sites import RecoveryKind
from fusion.vms.guest.client_log import Restore


class Period(NamedTuple):
    """Time after ``from_s`` and until ``to_s``."""

    from_s: float
    to_s: float

    def has(self, at_s: float) -> bool:
        return self.from_s < at_s <= self.to_s


def groups_at(site: Scene) -> dict[str, SiteGroup]:
    """Return the groups of a site as its VRM has them, or had them at its death."""
    return {} if site.facts is None else {each.name: each for each in site.facts.part(GroupLog)}


def takeovers_at(site: Scene) -> list[Recovery]:
    """Return the recoveries at a site that were no tests."""
    recoveries = site.facts.part(RecoveryLog) if site.facts is not None else ()
    present = [each for each in recoveries if each.kind != RecoveryKind.TEST]
    if site.facts is None:
        return present
    # The VRM deletes old ones, which still explain the loss of old entries.
    first = min((each.number for each in recoveries), default=0)
    site.takeovers = [*(each for each in site.takeovers if each.number < first), *present]
    return site.takeovers


def copied_vms(site: Scene) -> set[int]:
    """Return the numbers of the VMs at a site that hold copies for the other one."""
    if site.facts is None:
        return set()
    log = site.facts.part(GroupCopies).log
    records = [record for record in map(log.group, log) if not record.served]
    copies = [copy for record in records for copy in (*record.copies, record.incoming)]
    return {vm.vm_number for copy in copies for vm in copy.vms}


def cannot_answer(site: Scene, group: str) -> bool:
    """Return whether a VM holds up the start of its group until an operator acts.

    Its boot needs aren't met at this site, its port is closed, or its client's volume is gone.
    """
    if site.facts is None or site.other is None or group not in groups_at(site):
        return False
    vms = {vm.name: vm for vm in site.facts.part(GroupLog).vms(groups_at(site)[group])}
    if any(vm.lacks_boot_needs for vm in vms.values()):
        return True
    for client in (*site.datacenter.clients, *site.other.datacenter.clients):
        if (vm := vms.get(client.vm)) is None:
            continue
        names = ({"", str(at), each.name} for at, each in vm.spec.indexed_volumes())
        ports = site.facts.network.ports.of(vm) if site.facts.network else ()
        if not (any(client.volume in each for each in names) and all(e.up for e in ports)):
            return True
    return False


def changing_snapshots(site: Scene) -> set[int]:
    """Return the snapshots that the present copy takes or deletes: copies never come to rest.

    That is at most one of each VM in a group, so that any which are left over are still found.
    """
    if site.facts is None:
        return set()
    log = site.facts.part(GroupLog)
    members = copied_vms(site) | {vm.number for group in log for vm in log.vms(group)}
    of_vm = {
        each.vm.number: each.number
        for each in site.facts.snapshots.all()
        if each.hidden and each.state is not SnapshotState.READY and each.vm.number in members
    }
    return set(of_vm.values())


def periods_at_risk(site: Scene, vm: str) -> list[Period]:
    """Return the periods whose answers of ``vm`` at ``site`` an operator has given up by force.

    Each begins with the instant of the copy. At a site that was overtaken, it lasts until that
    serves again.
    """
    if site.other is None:
        return []
    periods, here = [], takeovers_at(site)
    for where in (site, site.other):
        groups = groups_at(where)
        for forced in takeovers_at(where):
            names = groups[forced.group].settings.vms if forced.group in groups else ()
            is_member = vm in names or any(vm in step.vms for step in forced.steps)
            if forced.kind != RecoveryKind.FORCED or not is_member:
                continue
            # A group that was ended and protected again counts its seats anew.
            later = [e for e in here if e.group == forced.group and e.served_s >= forced.copy_s]
            ends_s = [each.served_s for each in later if each.seat >= forced.seat]
            periods.append(Period(forced.copy_s, min(ends_s, default=math.inf)))
    return periods


def was_given_up(site: Scene, one: Acknowledged) -> bool:
    """Return whether an operator has undone an entry that a VM of ``site`` acknowledged: by a
    return to a snapshot at either site, or by a failover by force.
    """
    if site.facts is None:
        return False
    restores = site.facts.snapshots.restores(one.vm_number)
    if any(one.at_s >= each.since_s and one.epoch < each.epoch for each in restores):
        return True
    if site.other is None:
        return False
    # The name that the client uses: a VM that is kept after the end of its group has another one.
    vm = next((each.vm for each in site.datacenter.clients if each.name == one.client), "")
    return any(period.has(one.at_s) for period in periods_at_risk(site, vm)) or any(
        one.at_s >= each.since_s for each in restores_at(site.other, vm)
    )


def restores_at(site: Scene, vm: str) -> Sequence[Restore]:
    """Return the returns of ``vm`` to snapshots at a site."""
    if site.facts is None:
        return ()
    found = site.facts.part(GroupCopies).core.inventory.vm_named(vm)
    return () if found is None else site.facts.snapshots.restores(found.number)
