"""Guests that fail because their storage was away for longer than their disk timeout."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.vms.storage_waits import LEAST_WAIT_S, StorageWaits
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.runtime.log import Logger
from cluster.runtime.quiet import Skip, SkipConditions
from fusion.fleet.fleet import Fleet
from fusion.vms.guest_faults.disk_wait import DiskWait
from fusion.vms.states import vm_id

log = Logger(__name__)


class DiskTimeouts:
    """Counts the waits of guests that have a disk timeout, and lets those fail that exceed it.

    It sets no timer: lease renewals show that a wait lasts, and each such renewal is a check. A
    guest that its host has frozen without a lease still waits, since a real guest would execute.
    """

    def __init__(self, core: AgentCore, copies: VmCopies, storage_waits: StorageWaits) -> None:
        self._host_group = core.host_group
        self._clock = core.clock
        self._copies = copies
        self._storage_waits = storage_waits
        self._longest_gap_s = 2 * core.surroundings.renewal_s + LEAST_WAIT_S
        self._waiting: list[VmCopy] = []  # at the last check
        storage_waits.checked.follow(self._check_all)

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """End a skip before the next timeout. The last check may be a renewal old."""
        for copy, wait in self._counting():
            if spec := self._host_group.spec_of(copy.host, copy.vm):
                left_s = spec.disk_timeout_s - wait.waited_s
                conditions.schedule(left_s - self._longest_gap_s)

    def skip(self, skip: Skip) -> None:
        """Let skipped time count for the waits, although the clocks of hosts stand still in it."""
        for _, wait in self._counting():
            wait.waited_s += skip.lasting_s

    def continue_wait(self, copy: VmCopy, waited_s: float, fleet: Fleet) -> None:
        """Let a guest that arrives in ``fleet`` go on with its wait, if storage is still away."""
        timeout_s = fleet.spec(copy.host, copy.vm).disk_timeout_s
        if 0.0 < timeout_s < waited_s and fleet.guest_faults.uses_disks(copy.host, copy.vm):
            fleet.guest_faults.time_out_disks(copy.host, copy.vm)
        _, boot = fleet.guest(copy.host, copy.vm)
        arrived_s = self._clock.now()
        copy.disk_wait = DiskWait(boot, arrived_s, waited_s)

        def end_unless_checked() -> None:
            if copy.disk_wait is not None and copy.disk_wait.checked_s == arrived_s:
                copy.disk_wait = None

        # Renewals check only the waits that last, so none would end this one.
        self._clock.call_later(self._longest_gap_s, end_unless_checked)

    def _counting(self) -> Iterator[tuple[VmCopy, DiskWait]]:
        for copy in self._waiting:
            if copy.disk_wait is not None and self._sends_io(copy):
                yield copy, copy.disk_wait

    def _time_out(self, copy: VmCopy) -> None:
        """Let the guest of ``copy`` give no answers until it boots again."""
        with self._host_group.change() as fleet:
            fleet.guest_faults.time_out_disks(copy.host, copy.vm)
        log.warning("disks of guest time out", host=copy.host, vm=vm_id(copy.vm))

    def _check_all(self) -> None:
        if not (self._host_group.has_disk_timeouts or self._waiting):
            return
        waited_here = set(self._waiting)
        self._waiting = []
        for copy in self._copies.active():
            spec = self._host_group.spec_of(copy.host, copy.vm)
            timeout_s = 0.0 if spec is None else spec.disk_timeout_s
            found = self._storage_waits.wait_of(copy) if timeout_s else None
            if found is not None:
                _, last_served_s = found
                self._count(copy, timeout_s, last_served_s)
                self._waiting.append(copy)
            elif copy in waited_here:  # one that has just arrived keeps its wait for a renewal
                copy.disk_wait = None

    def _count(self, copy: VmCopy, timeout_s: float, last_served_s: float) -> None:
        _, boot = self._host_group.guest(copy.host, copy.vm)
        wait = copy.disk_wait
        if wait is None or wait.has_ended(last_served_s):
            wait = DiskWait(boot, last_served_s)
        elif wait.boot != boot:
            wait = DiskWait(boot, wait.checked_s)
        copy.disk_wait = wait
        sends_io = self._sends_io(copy)
        wait.count_until(self._clock.now(), self._longest_gap_s, sends_io=sends_io)
        if sends_io and wait.waited_s > timeout_s:
            self._time_out(copy)

    def _sends_io(self, copy: VmCopy) -> bool:
        """A full datastore pauses a real guest too, so that its timers stand still."""
        if FreezeCause.SPACE in copy.causes:
            return False
        return self._host_group.guest_faults.uses_disks(copy.host, copy.vm)
