"""VMs that stay on a host which seems dead, since nothing would replace them."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.liveness import among
from cluster.roles.vrm.availability.pending_losses import restarts_from_copy, why_not_restarted
from cluster.roles.vrm.availability.storage_heartbeats import last_seen_s
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from fusion.arrays import places
from fusion.hosts.states import HostState
from fusion.policy.availability.storage_heartbeats import HeartbeatReading
from fusion.spec import UnprotectedVms
from fusion.storage.local_volumes import is_all_local
from fusion.vms.states import VmState

_DEAD = among(HostState.FAULTY)


@dataclass(eq=False)
class KeptVms:
    """With ``unprotected_vms: keep``, such VMs are unknown until their host returns.

    VMs with only local volumes are kept in any cluster, unless HA can restart them from a copy.
    So are those that belong to their host; they need no fencing once it has lost its power.

    They are fenced after all once their copies have surely ended, or when an operator starts or
    stops them.
    """

    core: Core
    _: KW_ONLY
    availability: HighAvailability

    def keeps(self, vm: Vm) -> bool:
        """Return whether ``vm`` stays on a host that seems dead."""
        if not self._may_stay(vm):
            return False
        inventory = self.core.inventory
        is_bound = is_all_local(vm.spec) and not self._has_usable_copy(vm)
        stays = is_bound or bool(why_not_restarted(inventory, vm))
        return vm.desired is Desired.RUNNING and stays

    def _has_usable_copy(self, vm: Vm) -> bool:
        inventory = self.core.inventory
        hosts = filter(None, map(inventory.known_host, vm.disk_copies))
        return restarts_from_copy(inventory, vm) and any(host.in_use for host in hosts)

    def is_kept(self, vm: Vm) -> bool:
        """Return whether ``vm`` was left on a host that seems dead."""
        return vm.host is not None and vm.host.state is HostState.FAULTY and self._may_stay(vm)

    def take(self, vm: Vm) -> None:
        """Begin to fence a VM that is kept."""
        assert vm.host is not None
        self.availability.fail_over(
            vm.host, FailoverCause.DEAD, self.core.inventory.last_seen_s(vm.host), [vm]
        )

    def judge(self, reading: HeartbeatReading) -> None:
        """Take the VMs whose host has lost its power."""
        figures = self.core.inventory.host_figures
        for row in places(_DEAD[figures.state] & (figures.vms > 0)).tolist():
            host = self.core.inventory.hosts[row]
            if any(map(self.is_kept, self.core.inventory.vms_on(host))):
                self.core.spawn(self._take_ended(host, reading))

    async def _take_ended(self, host: Host, reading: HeartbeatReading) -> None:
        incarnation, seen_s = host.incarnation, last_seen_s(self.core, host, reading)
        lost_s = await self.availability.power_losses.of(host, incarnation)
        has_ended = lost_s is not None or reading.has_rebooted(host.row)
        kept = filter(self.is_kept, self.core.inventory.vms_on(host))
        vms = [vm for vm in kept if has_ended or not self.keeps(vm)]
        if host.incarnation != incarnation:
            return
        own = [vm for vm in vms if has_ended and vm.spec.belongs_to_host]
        for vm in own:
            self.core.inventory.vm_states.set_state(vm, VmState.STOPPED)
        if others := [vm for vm in vms if vm not in own]:
            self.availability.fail_over(host, FailoverCause.DEAD, seen_s, others)

    def _may_stay(self, vm: Vm) -> bool:
        """Return whether such VMs are kept, and no other procedure decides where ``vm`` is."""
        unprotected = self.core.inventory.cluster(vm.spec.cluster).unprotected_vms
        is_bound = vm.spec.belongs_to_host or is_all_local(vm.spec)
        if unprotected is not UnprotectedVms.KEEP and not is_bound:
            return False
        moves = self.availability.may_have_moved(vm)
        return bool(vm.spec.volumes) and not (moves or vm.failing_over or vm.awaits_resume)
