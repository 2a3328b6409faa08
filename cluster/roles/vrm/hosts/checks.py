"""Conditions for actions on hosts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.restart_queue import RestartQueue
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.actions import HostAction, VmsOfHost
from cluster.roles.vrm.hosts.awaited import AwaitedHosts
from cluster.roles.vrm.hosts.cancellation import GroupCancelled
from cluster.roles.vrm.hosts.evacuation import Evacuation
from cluster.roles.vrm.hosts.vrm_takeover import why_no_takeover, why_only_vrm
from cluster.roles.vrm.inventory.records import Host, Vm
from fusion.base.names import format_names
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.hosts.states import TRANSITIONS, HostEvent, HostState
from fusion.policy.availability.lost_votes import quorum_warning
from fusion.policy.availability.quorum import least_hosts, surplus_hosts
from fusion.spec import ClusterSpec

#: VMs that a refusal names at most.
VMS_NAMED = 3

#: Lasting states in which a host executes no requests.
_AWAY = (
    HostState.POWERED_OFF,
    HostState.DISCONNECTED,
    HostState.ISOLATED,
    HostState.FAULTY,
)


_STEP = {
    HostAction.POWER_ON: HostEvent.POWERED_ON,
    HostAction.POWER_OFF: HostEvent.POWERED_OFF,
    HostAction.REBOOT: HostEvent.POWERED_OFF,
    HostAction.ENTER_MAINTENANCE: HostEvent.ENTERED_MAINTENANCE,
    HostAction.EXIT_MAINTENANCE: HostEvent.LEFT_MAINTENANCE,
}

_WAY_OUT = {
    HostAction.POWER_ON: "it is already on; to restart it, reboot it",
    HostAction.POWER_OFF: "it is already off",
    HostAction.REBOOT: "power it on",
    HostAction.ENTER_MAINTENANCE: "only a host in the normal state can enter maintenance",
    HostAction.EXIT_MAINTENANCE: "it is not in maintenance",
}


@dataclass(eq=False)
class HostChecks:
    """Refuses actions that the state of a host, its VMs or its cluster do not allow."""

    core: Core
    _: KW_ONLY
    evacuation: Evacuation
    admission: AdmissionControl
    restarts: RestartQueue
    awaited: AwaitedHosts

    def check(
        self, host: Host, action: HostAction, vms: VmsOfHost, *, standby: bool = False
    ) -> None:
        """Raise ``Refused`` or ``InvalidInput`` if ``action`` is not possible now.

        No host is switched on so that ``host`` can go on ``standby``.
        """
        if _STEP[action] not in TRANSITIONS[host.state] and not (
            action is HostAction.POWER_OFF and host.standby  # it is to stay off
        ):
            among = "in " if host.state is HostState.MAINTENANCE else ""
            state = "on standby" if host.standby else f"{among}{host.state}"
            raise Refused(f"host {host.name} is {state}: {_WAY_OUT[action]}")
        if action in (HostAction.POWER_ON, HostAction.EXIT_MAINTENANCE):
            return
        if action is HostAction.ENTER_MAINTENANCE and vms is VmsOfHost.ABANDON:
            raise InvalidInput(
                "vms: VMs can't be abandoned for maintenance; shut them down, or power the host off"
            )
        self.check_vms(host, vms)
        self.check_management(host, vms)
        if vms.migrates:
            with_disks = vms is VmsOfHost.MIGRATE_WITH_DISKS
            self.evacuation.check(host, wakes=not standby, with_disks=with_disks)

    def check_management(self, host: Host, vms: VmsOfHost) -> None:
        """Raise ``Refused`` if the VRM would stop with ``host``, unless ``vms`` permits that."""
        if vms in (VmsOfHost.SHUT_DOWN, VmsOfHost.ABANDON) or not self._runs_own_vms(host):
            return
        if why := why_only_vrm(self.core.inventory, host):
            raise Refused(why)
        if why := why_no_takeover(self.core.inventory, host):
            raise Refused(f"host {host.name} is running a VRM VM, and {why}; try again later")

    def _runs_own_vms(self, host: Host) -> bool:
        return any(vm.host is host for vm in self.core.inventory.own_vms.of(host))

    def check_vms(self, host: Host, vms: VmsOfHost) -> None:
        """Raise ``Refused`` if VMs of ``host`` prevent the operation, given their treatment."""
        held, coming = self.core.inventory.workloads_on(host), self.evacuation.incoming(host)
        if vms is VmsOfHost.ABANDON or not (held or coming):
            return
        if vms is VmsOfHost.REFUSE:
            if held:
                raise Refused(
                    f"host {host.name} still has VMs ({_named(held)}); stop them first, or use "
                    "--shut-down to shut them down or --migrate to move them"
                )
            raise Refused(
                f"VMs are on their way to host {host.name} ({_named(coming)}); wait for them, or "
                "cancel their migrations"
            )
        if host.state in _AWAY and held:
            done = "migrated" if vms.migrates else "shut down"
            raise Refused(
                f"host {host.name} is {host.state}, so its VMs ({_named(held)}) can't be {done}; "
                f"force it off ('fusion host off {host.name} --force'), or wait until it responds"
            )

    def spares(self, cluster: ClusterSpec) -> int:
        """Return the number of hosts of ``cluster`` in use that neither admission control needs nor
        VMs that wait for a host, or will if a host that is silent turns out to be dead.
        """
        if self.core.rolling.is_under_way(cluster.name):  # the next evacuation needs the empty host
            return 0
        silent = (HostState.DISCONNECTED, HostState.ISOLATED)
        hosts, awaited = self.core.inventory.hosts_of(cluster.name), self.awaited.hosts()
        if self.restarts.waiting_in(cluster.name) or any(
            host.state in silent or host in awaited for host in hosts
        ):
            return 0
        spares = self.admission.spares(cluster)
        return spares if cluster.quorum is None else max(min(spares, self.surplus(cluster)), 0)

    def explain_votes(self, gone: Host) -> str:
        """Return a warning if the other hosts of its cluster have no quorum, or no spare vote."""
        cluster = self.core.inventory.cluster(gone.spec.cluster)
        hosts = self.core.inventory.hosts_of(cluster.name)
        on = sum(host.reachable and not host.switched_off for host in hosts if host is not gone)
        if cluster.quorum is None or not quorum_warning(
            cluster.name, cluster.quorum, len(hosts), on
        ):
            return ""
        lacked = (
            "quorum"
            if on < least_hosts(cluster.quorum, len(hosts))
            else "spare vote for its quorum"
        )
        return f"cluster {cluster.name} now has no {lacked}"

    def surplus(self, cluster: ClusterSpec, leaving: Host | None = None) -> int:
        """Return the number of hosts that are on beyond the needs of the quorum, or below them."""
        hosts = self.core.inventory.hosts_of(cluster.name)
        on = sum(host is leaving or (host.reachable and not host.switched_off) for host in hosts)
        return surplus_hosts(cluster, len(hosts), on)

    def check_spare(self, host: Host) -> None:
        """Raise ``Refused`` if admission control or the quorum needs ``host``, or a VM is about to
        get it.
        """
        if self.surplus(self.core.inventory.cluster(host.spec.cluster), host) < 1:
            raise Refused(
                blocked_by(
                    ObstacleKind.QUORUM,
                    f"cluster {host.spec.cluster} needs host {host.name}'s vote to keep quorum "
                    "after a failure",
                )
            )
        if host in self.awaited.hosts():
            raise Refused(f"host {host.name} is about to receive VMs that no other host could take")
        self.admission.check_without(host, counts_memory=True)

    def check_unneeded(self, host: Host) -> None:
        """Raise ``GroupCancelled`` if the cluster needs ``host``, which is about to go off."""
        try:
            if not host.reachable:
                raise Refused(f"it is {host.state}")
            if self.restarts.waiting_in(host.spec.cluster):
                raise Refused("VMs are waiting for a host after a failure")
            self.check_spare(host)
            self.check_vms(host, VmsOfHost.REFUSE)
        except Refused as reason:
            raise GroupCancelled(f"it is needed: {reason}") from None


def _named(vms: Sequence[Vm]) -> str:
    """Return the names of ``vms``; of many, the first ones and their number."""
    return format_names([vm.name for vm in vms], VMS_NAMED)
