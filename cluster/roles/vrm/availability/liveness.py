"""Detection of silent hosts, once per heartbeat interval."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.enumerations import HOST_STATES
from cluster.runtime.log import Logger
from cluster.runtime.quiet import OVERDUE, Skip, SkipConditions
from fusion.arrays import Bools, places, some
from fusion.hosts.states import HostEvent, HostState
from fusion.policy.availability.detector import Detector
from fusion.units import format_count
from fusion.vms.states import VmState

log = Logger(__name__)

#: Share of a heartbeat interval by which a sweep may be late, and in which a backlog is read.
_SLACK = 0.25


def among(*states: HostState) -> Bools:
    """Return a mask of ``states``, indexed by their numbers in the protocol."""
    mask = np.zeros(max(HOST_STATES.values()) + 1, dtype=np.bool_)
    mask[[HOST_STATES[state] for state in states]] = True
    return mask


#: States of hosts that report.
REPORTING = among(HostState.INITIALISING, HostState.NORMAL, HostState.MAINTENANCE)
#: States of hosts whose reports are missing.
SILENT = among(HostState.DISCONNECTED, HostState.ISOLATED)


@dataclass(eq=False)
class Liveness:
    """Disconnects hosts that the detector suspects after too long a silence."""

    core: Core
    _: KW_ONLY
    detector: Detector

    def __post_init__(self) -> None:
        self._due_s = 0.0
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)
        self.core.hooks.skip.follow(self._skip)
        # The silence of hosts that were on before this start of the VRM counts from now on.
        for host in self.core.inventory.hosts:
            if host.incarnation:
                self.detector.watch(host.row, self.core.clock.now())

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Refuse a skip from a missing heartbeat until the VRM has acted on its suspicion."""
        inventory, now_s = self.core.inventory, self.core.clock.now()
        is_judged = (REPORTING | SILENT)[inventory.host_figures.state]
        is_overdue = self.detector.silences_s(now_s) > OVERDUE * self.core.interval_s
        # A sweep follows the suspicion. Then the arrays are asked, and have a renewal to answer.
        reaction_s = self.core.interval_s + 2 * inventory.datacenter.renewal_s
        is_decided = self.detector.suspicion(now_s - reaction_s)
        if some(is_judged & is_overdue & ~is_decided):
            conditions.busy_with("the failure detector is waiting for a host that isn't responding")

    def _skip(self, skip: Skip) -> None:
        self._due_s = skip.moved(self._due_s)
        self.detector.move_heartbeats(skip.moved)
        reported_s = self.core.inventory.host_figures.last_report_s
        reported_s[:] = skip.moved(reported_s)

    async def watch(self, swept: Callable[[], None]) -> None:
        """Sweep at every interval until cancelled; ``swept`` is called after each."""
        self._due_s = self.core.clock.now()
        while True:
            self._due_s += self.core.interval_s
            await self.core.clock.sleep(self._due_s - self.core.clock.now())
            late_s = self.core.clock.now() - self._due_s
            if late_s > (slack_s := _SLACK * self.core.interval_s):
                ran_s = self._due_s - self.core.interval_s
                self.core.inventory.suspensions.note(ran_s, self.core.clock.now() + slack_s)
            if late_s > self.core.interval_s:
                # The VRM itself was suspended; the heartbeats are still waiting to be read.
                log.warning("the VRM was suspended; skipping this check for unresponsive hosts")
                self._due_s = self.core.clock.now()
            else:
                self.sweep()
                self.core.hooks.swept()
            swept()

    def sweep(self) -> None:
        """Disconnect every host that has been silent for too long."""
        figures, now_s = self.core.inventory.host_figures, self.core.clock.now()
        silent = REPORTING[figures.state] & self.detector.suspicion(now_s)
        if not some(silent):
            return
        with self.core.store.transaction():
            for row in places(silent).tolist():
                host = self.core.inventory.hosts[row]
                self.disconnect(host, f"host {host.name} {self.detector.why(row, now_s)}")

    def disconnect(self, host: Host, reason: str) -> None:
        """Disconnect ``host``; its VMs are unknown until it reports again."""
        with self.core.store.transaction():
            self.core.inventory.host_states.apply_event(host, HostEvent.FELL_SILENT)
            host.session = 0  # voids all requests that were sent in it
            self.core.inventory.usage.forget_host(host.row)
            vms = self.core.inventory.vms_on(host)
            for vm in vms:
                self.core.inventory.vm_states.set_state(vm, VmState.UNKNOWN)
            of_vms = f"; the state of its {format_count(len(vms), 'VM')} is unknown" if vms else ""
            self.core.events.emit_about(host, Severity.ERROR, "host.disconnected", reason + of_vms)
