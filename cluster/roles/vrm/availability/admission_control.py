"""HA admission control: resources that clusters keep free for failovers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from fusion.base.reasons import LackOfRoom, ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.hosts.states import HostState
from fusion.policy.availability.admission import (
    ClusterLoad,
    Member,
    admit,
    by_memory,
    keeps_room,
    missing_reserve,
    shortage,
    spares,
)
from fusion.policy.host_vms import less_own_vms
from fusion.spec import Admission, ClusterSpec, VmSpec
from fusion.vms.states import ON_HOST


@dataclass(eq=False)
class AdmissionControl:
    """Refuses VMs that would use resources which their cluster keeps free.

    Restarts after failures are not checked, because the resources are kept for them.
    """

    inventory: Inventory
    resync: HostResync

    def check(self, spec: VmSpec, but: Sequence[Vm] = ()) -> None:
        """Raise ``Refused`` if another VM with ``spec`` would leave too little room.

        Hosts on standby count, since they are switched on for it.
        """
        cluster = self.inventory.cluster(spec.cluster)
        if keeps_room(cluster) and not spec.belongs_to_host:
            loads = [*self._loads(cluster, but), ClusterLoad.of(spec)]
            members = self._members(cluster, with_standby=True)
            why = shortage(cluster.admission, members, loads)
            if why:
                raise Refused(_sentence(cluster, why))

    def check_change(self, vm: Vm, spec: VmSpec) -> None:
        """Raise ``Refused`` if ``vm`` would need more with ``spec``, and leave too little room.

        Changes that need no more are always admitted. So are those of a VM without a host, which is
        checked when it starts. Hosts on standby count; ``hosts_for_change`` returns those needed.
        """
        cluster = self.inventory.cluster(spec.cluster)
        if not _needs_more(vm, spec, cluster.admission):
            return
        if not self.resync.over and keeps_room(cluster):
            raise Refused(
                f"VM {vm.title} can't get more resources yet: the VRM has just restarted and "
                "doesn't know the free capacity; try again once all hosts have reported"
            )
        self.check(spec, but=[vm])

    def hosts_for_change(self, vm: Vm, spec: VmSpec) -> list[Host]:
        """Return the hosts on standby without which ``vm`` with ``spec`` leaves too little room."""
        cluster = self.inventory.cluster(spec.cluster)
        if not any(_needs_more(vm, spec, each) for each in _rules_for_power(cluster)):
            return []
        return self._hosts_for(cluster, [spec], but=[vm])

    def hosts_for_starts(self, vms: Sequence[Vm]) -> Iterator[tuple[Vm, list[Host]]]:
        """Yield the hosts on standby that admitted ``vms`` need, with a VM of each cluster.

        Only clusters that count reservations admit VMs whose memory leaves too little room.
        """
        for cluster in self.inventory.clusters.values():
            if not cluster.admission.counts_reservations:
                continue
            new = [
                it for it in vms if it.spec.cluster == cluster.name and not it.spec.belongs_to_host
            ]
            if new and (hosts := self._hosts_for(cluster, [vm.spec for vm in new], but=new)):
                yield new[0], hosts

    def _hosts_for(
        self, cluster: ClusterSpec, specs: Sequence[VmSpec], but: Sequence[Vm]
    ) -> list[Host]:
        """Return the hosts on standby that ``cluster`` needs with ``specs`` in place of ``but``.

        These are as few as possible, and those that boot soonest.
        """
        hosts = self.inventory.hosts_of(cluster.name)
        off = sorted((host for host in hosts if host.standby), key=lambda host: host.spec.boot_s)
        if not (off and keeps_room(cluster)):
            return []
        loads = [*self._loads(cluster, but), *map(ClusterLoad.of, specs)]
        members = self._members(cluster)
        members += [self._member(host) for host in hosts if _is_coming(host)]
        for count, host in enumerate(off):
            if not any(shortage(each, members, loads) for each in _rules_for_power(cluster)):
                return off[:count]
            members.append(self._member(host))
        return off

    def spares(self, cluster: ClusterSpec) -> int:
        """Return the number of hosts of ``cluster`` in use that can be switched off."""
        admission = cluster.admission if keeps_room(cluster) else Admission()
        return spares(admission, self._members(cluster), self._loads(cluster))

    def check_without(self, host: Host, *, counts_memory: bool = False) -> None:
        """Raise ``Refused`` if too little room would be left without ``host``.

        With ``counts_memory``, as for power management, real memory counts in any cluster.
        """
        cluster = self.inventory.cluster(host.spec.cluster)
        if not keeps_room(cluster):
            return
        if host.name in cluster.admission.spare_hosts:
            raise Refused(
                blocked_by(
                    ObstacleKind.SETTING,
                    f"cluster {cluster.name} reserves {host.name} for failovers",
                )
            )
        others = [each for each in self._members(cluster) if each.name != host.name]
        why = shortage(_admission(cluster, counts_memory), others, self._loads(cluster))
        if why:
            raise Refused(LackOfRoom(f"without {host.name}, {_sentence(cluster, why)}"))

    def shortages(self) -> dict[str, str]:
        """Return the clusters with too little room now, by name, with the reasons.

        Hosts on standby and those that boot count as in use.
        """
        found = {}
        for cluster in filter(keeps_room, self.inventory.clusters.values()):
            members = self._members(cluster, with_standby=True)
            why = shortage(cluster.admission, members, self._loads(cluster))
            if why:
                found[cluster.name] = why
        return found

    def missing_reserve(
        self, cluster: ClusterSpec, without: str = "", *, counts_memory: bool = False
    ) -> str:
        """Return why ``cluster`` lacks its failover reserve now, or would ``without`` a host.

        With ``counts_memory``, as for the room for a failure, real memory counts in any cluster.
        """
        if not keeps_room(cluster):
            return ""
        members = [it for it in self._members(cluster, with_standby=True) if it.name != without]
        return missing_reserve(_admission(cluster, counts_memory), members, self._loads(cluster))

    def refuse(self, vms: Sequence[Vm], *, with_standby: bool = False) -> dict[int, str]:
        """Return the reasons why some of ``vms`` cannot start, by number.

        That is now, or ``with_standby``, once all hosts on standby are in use.
        """
        refused: dict[int, str] = {}
        vms = [vm for vm in vms if not vm.spec.belongs_to_host]
        for cluster in filter(keeps_room, self.inventory.clusters.values()):
            new = [vm for vm in vms if vm.spec.cluster == cluster.name]
            count, why = admit(
                [ClusterLoad.of(vm.spec) for vm in new],
                cluster.admission,
                self._members(cluster, with_standby=with_standby),
                self._loads(cluster, but=new),
            )
            refused.update((vm.number, _sentence(cluster, why)) for vm in new[count:])
        return refused

    def _members(self, cluster: ClusterSpec, *, with_standby: bool = False) -> list[Member]:
        """Return the hosts in use, and ``with_standby`` those that can be in a while."""
        return [
            self._member(host)
            for host in self.inventory.hosts_of(cluster.name)
            if (host.state is HostState.NORMAL and not host.withdrawn)
            or (with_standby and (host.standby or _is_coming(host)))
        ]

    def _member(self, host: Host) -> Member:
        (rest,) = less_own_vms([host.spec], self.inventory.own_vms.wanted_on(host))
        return Member.of(rest)

    def _loads(self, cluster: ClusterSpec, but: Sequence[Vm] = ()) -> list[ClusterLoad]:
        """Return the needs of all VMs on hosts, and of those that wait for a restart."""
        left_out = {vm.number for vm in but}
        return [
            ClusterLoad.of(vm.spec.in_cluster(cluster) if vm.joins else vm.spec)
            for vm in self.inventory.vms.values()
            if (vm.state in ON_HOST or (vm.failing_over and vm.desired is Desired.RUNNING))
            and cluster.name in (vm.spec.cluster, vm.joins)
            and vm.number not in left_out
            and not vm.spec.belongs_to_host
        ]


def _is_coming(host: Host) -> bool:
    return host.state is HostState.BOOTING and not host.maintenance


def _admission(cluster: ClusterSpec, counts_memory: bool) -> Admission:
    return by_memory(cluster.admission) if counts_memory else cluster.admission


def _rules_for_power(cluster: ClusterSpec) -> list[Admission]:
    """Return the rules for which hosts are switched on: that of the cluster, and that of memory."""
    return list(dict.fromkeys((cluster.admission, by_memory(cluster.admission))))


def _needs_more(vm: Vm, spec: VmSpec, admission: Admission) -> bool:
    """Return whether ``vm``, which is on a host, would count for more with ``spec``."""
    before, after = (ClusterLoad.of(each).counted_by(admission) for each in (vm.spec, spec))
    return vm.state in ON_HOST and after.exceeds(before)


def _sentence(cluster: ClusterSpec, reason: str) -> str:
    return LackOfRoom(
        f"cluster {cluster.name} would not have enough failover capacity left: {reason}"
    )
