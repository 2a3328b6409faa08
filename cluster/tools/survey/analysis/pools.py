"""Effect of failures on pools and local datastores, by the model that their roles use."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from cluster.tools.survey.analysis.failures import DISKS, Failure
from cluster.tools.survey.analysis.side_effects import affected_hosts
from fusion.chaos.faults.kinds import FailureMode, PartyRole
from fusion.policy.planned_pools import add_shared_volumes, pools_at_launch
from fusion.spec import Datacenter, VmSpec
from fusion.storage.controllers import hosts_served_by
from fusion.storage.pool_outages import PoolOutage, outages_of
from fusion.storage.pool_spec import Condition, PoolKind, volume_key
from fusion.storage.replication import Pool
from fusion.storage.silence import silent_after_s


class Pools:
    """Datastores on the hosts of a datacenter, right after its launch."""

    def __init__(self, datacenter: Datacenter) -> None:
        self._datacenter = datacenter
        #: Models of all pools and local datastores. Failures are tried on copies.
        self._all = pools_at_launch(datacenter)
        add_shared_volumes(self._all, datacenter)
        #: The models without those of local datastores.
        self._shared = {n: it for n, it in self._all.items() if it.spec.kind is not PoolKind.LOCAL}
        #: Hosts whose failure the VMs of other hosts can feel.
        self.hosts = {host for pool in self._shared.values() for host in pool.spec.hosts}
        #: Cache of ``without``.
        self._without: dict[frozenset[str], dict[str, PoolOutage]] = {}

    def after(self, failures: Iterable[tuple[float, Failure]]) -> dict[str, Pool]:
        """Return the datastores that ``failures`` affect at their instants, after the last one."""
        found, renewal_s = dict[str, Pool](), self._datacenter.renewal_s
        for at_s, failure in failures:
            destroys = failure.part.role == DISKS
            hosts = self.taken_by(failure)
            keeps_own_disks = failure.cuts_storage or failure.part.role == "VM"
            noticed_s = 0.0 if destroys else silent_after_s(renewal_s) - renewal_s / 2
            for name, first in (self._shared if keeps_own_disks else self._all).items():
                if not hosts.isdisjoint(first.spec.hosts):
                    pool = found[name] = found.get(name) or first.copy()
                    pool.advance(at_s + noticed_s)
                    (pool.destroy if destroys else pool.leave)(sorted(hosts))
        return found

    def taken_by(self, failure: Failure) -> set[str]:
        """Return the hosts whose disks a pool surely lacks during ``failure``."""
        if failure.part.role == "VM":
            return hosts_served_by(self._datacenter, failure.part.name)
        hangs = failure.kind.spec.causes(FailureMode.HANG, PartyRole.HOST)
        takes = failure.deadly or failure.cuts_storage or hangs
        return set(affected_hosts(self._datacenter, failure)) if takes and self._all else set()

    def without(self, hosts: Iterable[str]) -> Mapping[str, PoolOutage]:
        """Return the VMs that pools stall or block if ``hosts`` fall silent at instant 0."""
        gone = frozenset(self.hosts.intersection(hosts))
        if gone not in self._without:
            pools = {name: pool.copy() for name, pool in self._shared.items()}
            for pool in pools.values():
                pool.leave(sorted(gone))
            self._without[gone] = outages_of(pools)
        return self._without[gone]

    def blocked(self, hosts: Collection[str]) -> set[str]:
        """Return the VMs that are blocked without ``hosts``, or may be by unknown holders."""
        found = {vm for vm, it in self.without(hosts).items() if it.condition is Condition.BLOCKED}
        for each in self._datacenter.guest_clusters:
            if (pool := self._shared.get(each.volume.datastore)) and not pool.spec.striped:
                gone = {*hosts, *pool.missing}.intersection(pool.spec.hosts)
                found.update(each.vms if pool.spec.copies - len(gone) < pool.spec.minimum else ())
        return found

    def duties_of(self, host: str) -> list[object]:
        """Return a key that is equal for hosts whose loss has the same effect on pools.

        No two hosts of a vSAN are equal, since they hold different volumes.
        """
        return [
            (name, host in pool.monitors, pool.spec.racks and pool.spec.domain_of[host])
            if pool.spec.striped and host not in pool.absences
            else (name, host)
            for name, pool in self._shared.items()
            if host in pool.spec.hosts
        ]

    def homes_of(self, vm: VmSpec) -> list[object]:
        """Return where on hosts the volumes of a VM are, in their order; None for an array."""
        found: list[object] = []
        for index, volume in vm.indexed_volumes():
            if pool := self._shared.get(volume.datastore):
                found.append((volume.datastore, pool.holders_of(volume_key(vm.name, index))))
            else:
                found.append(PoolKind.LOCAL if volume.host else None)
        shared = self._datacenter.volumes_of(vm)[len(vm.volumes) :]
        found += (volume.name for volume in shared if volume.datastore in self._shared)
        return list(dict.fromkeys(found)) if any(found) else []
