"""Live migrations in the model of a fleet: state changes at the source and the destination."""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np

from fusion.errors import InvalidInput, Refused
from fusion.fleet.domains import WRITING, Domains
from fusion.fleet.vm_counters import VmCounters
from fusion.hosts.compute.processors import Guest
from fusion.settings.guest_faults import FaultyGuest, GuestFault
from fusion.spec import VmSpec
from fusion.vms.states import VmAction, VmState, next_state, vm_id


class FleetMigrations:
    """Operations of migrations on the VMs of a fleet, at the source and at the destination."""

    def __init__(self, domains: Domains) -> None:
        self._domains = domains

    # At the source

    def begin_migration(self, host: str, number: int) -> VmState:
        """Mark a running VM as migrating. Its guest keeps working, and most requests are
        refused.
        """
        domains = self._domains
        row = domains.vm_row(host, number)
        return domains.begin_phase(
            row, domains.state_after(row, VmAction.MIGRATE), Guest.WORKING, math.inf
        )

    def shut_down(self, host: str, number: int) -> None:
        """Shut down the guest of a migrating container, or end it at once if it doesn't work."""
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        domains.stopped_to_move.add(key)
        if domains.vms.guest[row] == Guest.WORKING and key not in domains.faulty:
            shutdown_s = float(domains.vms.shutdown_s[row])
            domains.set_phase(row, VmState.MIGRATING, Guest.WORKING, shutdown_s)
        else:
            domains.end_guest(row)

    def shutdown_left_s(self, host: str, number: int) -> float:
        """Return the time until the guest of an unfrozen container has shut down."""
        domains = self._domains
        row = domains.vm_row(host, number)
        is_off = domains.vms.guest[row] == Guest.IDLE
        return 0.0 if is_off else float(domains.vms.timer_s[row]) - domains.now_s

    def end_migration(self, host: str, number: int) -> VmState:
        """Return a VM to its state before the migration, with all of its processor time.

        A guest that crashed during the migration goes on booting, and a container that was stopped
        reboots. A frozen VM stays frozen and is shown as paused. Nothing happens if the VM does not
        migrate.
        """
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        if not domains.migrates(row):
            return domains.state_of(row)
        domains.vms.throttle[row] = 0.0
        suspension = domains.suspended.get(key)
        settled = next_state(vm_id(number), VmState.MIGRATING, VmAction.SETTLED)
        phase = suspension or domains.suspension_of(row, "")
        guest, left_s = phase.guest, phase.remaining_s
        if key in domains.stopped_to_move:
            domains.stopped_to_move.remove(key)
            settled = next_state(vm_id(number), settled, VmAction.REBOOT)
            guest, left_s = Guest.WORKING, left_s if guest is Guest.WORKING else 0.0
        elif guest is Guest.BOOTING:
            settled = next_state(vm_id(number), settled, VmAction.CRASHED)
        if suspension is None:
            return domains.set_phase(row, settled, guest, left_s)
        suspension = domains.suspended[key] = replace(
            suspension, state=settled, guest=guest, remaining_s=left_s, handed_over=False
        )
        return domains.begin_phase(row, suspension.shown, Guest.IDLE, math.inf)

    def suspend_for_hand_over(self, host: str, number: int) -> VmState:
        """Freeze a migrating VM, frozen or not, so that it continues on only one of the two hosts.

        It is shown as migrating, and all requests are refused. Raises ``Refused`` if it does not
        migrate.
        """
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        if not domains.migrates(row):
            raise Refused(
                f"VM {vm_id(number)} is {domains.state_of(row)}; it is no longer migrating"
            )
        suspension = domains.suspended.get(key) or domains.suspension_of(
            row, "it is being handed over"
        )
        suspension = domains.suspended[key] = replace(suspension, handed_over=True)
        return domains.begin_phase(row, suspension.shown, Guest.IDLE, math.inf)

    def throttle(self, host: str, number: int, share: float) -> None:
        """Withhold ``share`` of its processor time from a migrating VM.

        Its demand stays the same. The throttle lasts until the migration ends, or until it is set
        to 0.
        """
        domains = self._domains
        row = domains.vm_row(host, number)
        if not 0 <= share < 1:
            raise InvalidInput(
                f"VM {vm_id(number)}: the throttle must be at least 0 and below 1, not {share:g}"
            )
        if not domains.migrates(row):
            raise Refused(f"VM {vm_id(number)} is {domains.state_of(row)}; it is not migrating")
        domains.vms.throttle[row] = share
        domains.processors.disturb(domains.host_row(host))

    def counters_of(self, host: str, number: int) -> VmCounters:
        """Return the counters that move with a VM. ``discard`` follows once the destination has
        them.
        """
        domains = self._domains
        row = domains.vm_row(host, number)
        domains.processors.settle(domains.now_s)
        key = domains.host_row(host), number
        suspension, faulty = domains.suspended.get(key), domains.faulty.get(key)
        booting_s = 0.0
        if suspension is not None and suspension.guest is Guest.BOOTING:
            slot = int(domains.vms.disk[row])
            booting_s = domains.disks.unhurried_s(slot, suspension.remaining_s)
        return VmCounters(
            used_mhz_s=float(domains.vms.used_mhz_s[row]),
            ready_s=float(domains.vms.ready_s[row]),
            added_load=float(domains.vms.added_load[row]),
            hog_bytes_s=float(domains.vms.hog_bytes_s[row]),
            booting_s=booting_s,
            fault=0 if faulty is None else int(faulty.fault),
        )

    # At the destination

    def expect(self, host: str, number: int, spec: VmSpec) -> None:
        """Keep memory and reservation for a VM that migrates to ``host``.

        Raises ``Refused`` if the host is off, already has or expects the VM, or has no room.
        """
        domains = self._domains
        host_row = domains.host_row(host)
        domains.refuse_if_present(host_row, number)
        if domains.room.expects(host_row, number):
            raise Refused(
                f"host {host} is already expecting VM {vm_id(number)}; wait for that to finish"
            )
        domains.admit(host_row, number, spec)
        domains.room.keep(host_row, number, spec)
        domains.mark_changed(host_row)

    def drop_expected(self, host: str, number: int) -> None:
        """Release the room kept for a VM; nothing happens if there is none."""
        domains = self._domains
        host_row = domains.host_row(host)
        if domains.room.drop(host_row, number):
            domains.mark_changed(host_row)

    def arrive(
        self,
        host: str,
        number: int,
        spec: VmSpec,
        seed: int,
        counters: VmCounters,
        *,
        faulty_for_s: float = 0.0,
        reboots: bool = False,
    ) -> VmState:
        """Let a VM continue on ``host`` as it ran at the source; it uses the room kept for it.

        Its guest does not boot, unless it was booting or ``reboots``, but has a new boot number
        here (see ``guest``). If no room is kept, the VM is admitted like a started one, or
        ``Refused``. ``faulty_for_s`` is the age of the fault in ``counters``.
        """
        domains = self._domains
        host_row = domains.host_row(host)
        domains.refuse_if_present(host_row, number)
        if not domains.room.expects(host_row, number):
            domains.admit(host_row, number, spec)
        row = domains.occupy(host_row, number, spec, seed)
        domains.vms.carry_on(row, counters.used_mhz_s, counters.ready_s)
        domains.vms.added_load[row] = counters.added_load
        domains.vms.hog_bytes_s[row] = counters.hog_bytes_s
        if reboots:
            return domains.begin_phase(row, VmState.REBOOTING, Guest.BOOTING, spec.boot_s)
        if counters.booting_s > 0:
            crashed = next_state(vm_id(number), VmState.RUNNING, VmAction.CRASHED)
            return domains.begin_phase(row, crashed, Guest.BOOTING, counters.booting_s)
        domains.begin_boot(row)
        if counters.fault:
            fault, since_s = GuestFault(counters.fault), domains.now_s - faulty_for_s
            domains.faulty[host_row, number] = FaultyGuest(fault, detected=False, since_s=since_s)
        return domains.begin_phase(row, VmState.RUNNING, Guest.WORKING, math.inf)

    # At both hosts

    def take_cpu(self, host: str, mhz: float) -> None:
        """Let ``host`` itself use ``mhz`` more, for example to compress pages; negative: less.

        The VMs share the rest, less what a fault withdraws.
        """
        domains = self._domains
        domains.processors.take(domains.host_row(host), mhz)

    def packing_pace(self, host: str) -> float:
        """Return the speed of the work of ``take_cpu``, from 0 to 1."""
        return self._domains.processors.own_pace(self._domains.host_row(host))

    def write_pace(self, host: str, number: int) -> float:
        """Return the present share of its full write rates at which a guest writes memory, 0 to 1.

        It follows the load (see ``fusion.settings.guest_memory.GuestMemory``) and the share of its
        demand that the guest gets. A throttled guest is slowed down by at least the throttle, even
        if it demands little, since slower writes are the purpose of the throttle. 0 for a frozen or
        paused guest.
        """
        domains = self._domains
        row, vms = domains.vm_row(host, number), domains.vms
        if vms.guest[row] not in WRITING:
            return 0.0
        domains.processors.settle(domains.now_s)
        demand_mhz, idle_share = float(vms.demand_mhz[row]), float(vms.idle_share[row])
        busy = demand_mhz / float(vms.vcpus[row] * vms.vcpu_mhz[row])
        # A guest that waits for memory is busy for longer, and writes no more.
        busy /= 1.0 + float(domains.processors.stalls(np.array([row]))[0])
        return (idle_share + (1.0 - idle_share) * busy) * self._slowed(row)

    def hogged_bytes_s(self, host: str, number: int) -> float:
        """Return the present rate of writes by a fault that hogs memory, beside ``write_pace``.

        It falls with the speed of the guest, and is 0 while the guest does not work.
        """
        domains = self._domains
        row, vms = domains.vm_row(host, number), domains.vms
        if vms.guest[row] != Guest.WORKING or not vms.hog_bytes_s[row]:
            return 0.0
        domains.processors.settle(domains.now_s)
        return float(vms.hog_bytes_s[row]) * self._slowed(row)

    def _slowed(self, row: int) -> float:
        """Return the relative speed of a guest: the granted share of its demand, less what the
        throttle and reclaimed memory cost.
        """
        domains = self._domains
        demand_mhz = float(domains.vms.demand_mhz[row])
        most = float(domains.vms.used_mhz[row]) / demand_mhz if demand_mhz > 0 else 1.0
        lost = float(domains.vms.throttle[row]), float(domains.vms.reclaim[row])
        return min(most, (1.0 - lost[0]) * (1.0 - lost[1]))
