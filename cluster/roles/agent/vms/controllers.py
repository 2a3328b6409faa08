"""Storage controllers on the hosts of a process, whose states travel with the renewals."""

from __future__ import annotations

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.rpc.v1.storage_pb2 import RenewRequest
from cluster.runtime.quiet import SkipConditions
from fusion.availability.guest_record.entries import DownCause

#: Incarnation of a host, and number of its controller's boot.
_Life = tuple[int, int]

#: Conditions in which a controller serves. Nobody notices the pause for a snapshot.
_SERVING = (None, DownCause.PAUSED)


class StorageControllers:
    """Tells each pool which hosts lack their controllers. That needs no VRM.

    A launch or a resume is no cold start, so the pool doesn't wait for the first boots.
    """

    def __init__(self, surroundings: Surroundings, host_group: HostGroup, copies: VmCopies) -> None:
        self._of_pool = surroundings.controllers
        self._launched = surroundings.launched_controllers
        self._host_group = host_group
        self._specs = {spec.name: spec for spec in host_group.specs}
        self._copies = copies
        #: Controllers as of the last renewal, by pool and host; None for one that didn't work.
        self._told: dict[str, dict[str, _Life | None]] = {pool: {} for pool in self._of_pool}
        #: Controllers that have got through their first boot.
        self._started: set[str] = set()

    def add_to(self, request: RenewRequest, pool: str) -> None:
        if pool not in self._of_pool:
            return
        request.ClearField("without_controller")
        request.ClearField("awaits_controller")
        lives, told = self._lives(pool), self._told[pool]
        for host, vm in self._of_pool[pool]:
            if host in lives and host in request.host:
                life, last = lives[host], told.get(host)
                if life and last and life != last:
                    life = None  # it has rebooted between two renewals
                told[host] = life
                if life is None and self._is_awaited(host, vm):
                    request.awaits_controller.append(host)
                elif life is None:
                    request.without_controller.append(host)

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        for pool, told in self._told.items():
            if any(told.get(host) != life for host, life in self._lives(pool).items()):
                conditions.busy_with("a pool is noticing a change of a storage controller")

    def _lives(self, pool: str) -> dict[str, _Life | None]:
        """Return the controllers of the powered hosts."""
        group = self._host_group
        of_host = {host: vm for host, vm in self._of_pool[pool] if host in group.powered}
        lives: dict[str, _Life | None] = dict.fromkeys(of_host)
        for copy in self._copies.active():
            if of_host.get(copy.host) == copy.name:
                cause = group.down_cause(copy.host, copy.vm)
                if cause is not DownCause.BOOTING:
                    self._started.add(copy.name)
                if cause in _SERVING:
                    _, boot = group.guest(copy.host, copy.vm)
                    lives[copy.host] = group.powered[copy.host], boot
        return lives

    def _is_awaited(self, host: str, vm: str) -> bool:
        spec, incarnation = self._specs[host], self._host_group.powered[host]
        is_due = vm in self._launched or incarnation == spec.resumed_incarnation
        return is_due and spec.is_launched(incarnation) and vm not in self._started
