"""Power of hosts: switched on until the agent has registered, switched off for good."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass

import grpc

from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.liveness import Liveness
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Desired, Host
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.errors import error_of
from cluster.runtime.power import Power
from cluster.runtime.quiet import SkipConditions
from fusion.errors import FusionError
from fusion.hosts.states import TRANSITIONS, HostEvent, HostState

#: Heartbeat intervals that a host may take from its power to its first registration, in addition to
#: its boot time, and one that was on before a restart of the VRM to register again.
BOOT_INTERVALS = 60
RETURN_INTERVALS = 10

#: Heartbeat intervals between two checks that a booting host still has power.
_CHECK_INTERVALS = 5

#: Kinds of the tasks that do nothing else while their host boots.
_BOOTING = "host.power-on", "host.reboot", "host.add"


@dataclass(eq=False)
class HostPower:
    """Switches hosts on and off.

    ``restarted`` is called with every host that holds no VMs of its last incarnation.
    """

    core: Core
    _: KW_ONLY
    liveness: Liveness
    availability: HighAvailability
    restarted: Callable[[Host], None]
    power: Power

    def __post_init__(self) -> None:
        self._ready = defaultdict[str, Broadcast](Broadcast)
        self._boots: list[tuple[str, float]] = []  # awaited hosts, each with the end of the wait
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        every_s = _CHECK_INTERVALS * self.core.interval_s
        for host, until_s in self._boots:
            under_way = self.core.tasks.under_way()
            tasks = (it for it in under_way if it.kind in _BOOTING and it.entity == host)
            left_s = until_s - every_s - self.core.clock.now()
            conditions.intervals_s.add(every_s)
            conditions.expect("a host is booting", left_s, *tasks)

    def notify_ready(self, host: Host) -> None:
        """Wake all that wait for ``host``, which accepts requests now."""
        self._ready[host.name].notify()

    async def wait_until_ready(self, host: Host) -> bool:
        """Wait until ``host`` accepts requests; return False if it does not in time."""
        return await self._ready_within(host, RETURN_INTERVALS * self.core.interval_s)

    async def _ready_within(self, host: Host, limit_s: float, incarnation: int = 0) -> bool:
        """Wait like ``wait_until_ready``, at most until ``incarnation`` is switched off, if any."""
        try:
            async with self.core.clock.timeout(limit_s):
                while not (host.reachable or 0 < incarnation <= host.ended):
                    await self._ready[host.name].wait()
        except TimeoutError:
            return False
        return host.reachable

    async def notice_loss(self, host: Host) -> None:
        """Disconnect ``host`` if power control has a loss of its power on record.

        Otherwise the VRM finds it silent some heartbeats later.
        """
        session, losses = host.session, self.availability.power_losses
        lost = host.reachable and await losses.of(host, host.incarnation) is not None
        if lost and host.reachable and host.session == session:
            self.liveness.disconnect(host, f"host {host.name} lost power")

    async def power_on(self, host: Host) -> str:
        """Switch ``host`` on; return the reason of a failure.

        Otherwise it is ready, or it has booted and lacks only the quorum.
        """
        if HostEvent.POWERED_ON in TRANSITIONS[host.state]:
            self.core.inventory.host_states.apply_event(host, HostEvent.POWERED_ON)
        try:
            incarnation = await self.power.on(host.name)
        except (FusionError, grpc.aio.AioRpcError) as error:
            return self._handle_refusal(host, error)
        with self.core.store.transaction():
            if incarnation > host.incarnation:
                self.core.inventory.host_states.set_incarnation(host, incarnation)
                self.restarted(host)
            elif host.state is HostState.BOOTING and host.address:
                # It had power all along; decisions about its VMs must not wait for it.
                self.core.inventory.host_states.apply_event(host, HostEvent.FELL_SILENT)
        allowed_s = host.spec.booting_s(incarnation) + BOOT_INTERVALS * self.core.interval_s
        until_s = self.core.clock.now() + allowed_s
        self._boots.append((host.name, until_s))
        try:
            return await self._boot(host, incarnation, until_s)
        finally:
            self._boots.remove((host.name, until_s))

    async def _boot(self, host: Host, incarnation: int, until_s: float) -> str:
        """Wait until ``host`` has booted; return the reason if it does not."""
        while (left_s := until_s - self.core.clock.now()) > 0:
            limit_s = min(left_s, _CHECK_INTERVALS * self.core.interval_s)
            if await self._ready_within(host, limit_s, incarnation):
                return ""
            if incarnation <= host.ended:
                return f"host {host.name} was powered off while booting"
            if await self.availability.power_losses.of(host, incarnation) is not None:
                reason = f"host {host.name} lost power while booting"
                if host.state is HostState.BOOTING:
                    self._mark_faulty(host, reason)
                return reason
            if self._waits_for_votes(host) and not host.spec.is_launched(incarnation):
                break
        if host.lacks_quorum:
            if host.state is HostState.BOOTING:
                self.liveness.disconnect(host, f"host {host.name} is on and waiting for quorum")
            return ""
        reason = f"host {host.name} is powered on, but its agent never registered"
        if host.state is HostState.BOOTING:
            self.liveness.disconnect(host, reason)
        return f"{reason}; power it off or reboot it"

    def _waits_for_votes(self, host: Host) -> bool:
        """Return whether ``host`` lacks the quorum, and no boot of another is about to end that."""
        if not host.lacks_quorum:
            return False
        peers = self.core.inventory.hosts_of(host.spec.cluster)
        return all(peer.lacks_quorum for peer in peers if peer.state is HostState.BOOTING)

    async def power_off(self, host: Host) -> str:
        """Cut the power of ``host`` at once; return the number of its VMs, by their outcome.

        From then on all messages of this incarnation are ignored. VMs that are to run are restarted
        elsewhere once they are fenced. Raises ``FusionError`` if the host still has power.
        """
        ended = await self.power.off(host.name)
        with self.core.store.transaction():
            self.core.inventory.host_states.end_incarnation(host, max(ended, host.incarnation))
            if host.state is not HostState.POWERED_OFF:
                self.core.inventory.host_states.apply_event(host, HostEvent.POWERED_OFF)
            self.core.inventory.usage.forget_host(host.row)
            vms = [vm for vm in self.core.inventory.workloads_on(host) if not vm.being_fenced]
            wanted = [vm for vm in vms if vm.desired is Desired.RUNNING and vm.spec.volumes]
            last_seen_s = self.core.inventory.last_seen_s(host)
            self.availability.fail_over(host, FailoverCause.POWERED_OFF, last_seen_s, wanted)
            self.restarted(host)
        self._ready[host.name].notify()  # it may have been booting
        outcomes = []
        if wanted:
            outcomes.append(f"{len(wanted)} of its VMs will fail over to other hosts")
        if len(vms) > len(wanted):
            outcomes.append(f"{len(vms) - len(wanted)} are stopped")
        return ", ".join(outcomes)

    def _handle_refusal(self, host: Host, error: FusionError | grpc.aio.AioRpcError) -> str:
        """Return why ``host`` was not switched on, after recording the state that it is in."""
        cause = error_of(error, "the BMC") if isinstance(error, grpc.aio.AioRpcError) else error
        reason = f"host {host.name} can't be powered on: {cause}"
        if host.state is HostState.BOOTING:  # else its agent registered all the same, or it is off
            if host.incarnation > host.ended:
                self.liveness.disconnect(host, reason)  # its VMs may still run
            else:
                self._mark_faulty(host, reason)
        return reason

    def _mark_faulty(self, host: Host, reason: str) -> None:
        self.core.inventory.host_states.apply_event(host, HostEvent.FAILED)
        self.core.events.emit_about(host, Severity.ERROR, "host.faulty", reason)
