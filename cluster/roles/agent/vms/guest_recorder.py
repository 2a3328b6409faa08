"""Writes the changes of the guests of a process to the guest record."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.vms.build import VmStorage
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, FreezeCause, VmCopy
from fusion.availability.guest_record.entries import OFF_HOST, DownCause, GuestChange
from fusion.networks.switching.trace import Reason
from fusion.spec import SERVICE_PORT

_FREEZES = {
    FreezeCause.LEASE: DownCause.LEASE_ENDED,
    FreezeCause.SPACE: DownCause.DATASTORE_FULL,
    FreezeCause.MEMORY: DownCause.STORAGE_WAIT,
}

#: Conditions in which a guest uses its disks.
_NEED_STORAGE = (None, DownCause.BOOTING, DownCause.SHUTTING_DOWN, DownCause.DISK_TIMEOUT)

#: Heartbeat intervals within which the VRM has released a guest whose needs are met.
_RELEASE_INTERVALS = 3

#: Obstacle of a port that refuses all clients. Other rules may close only the port that is assumed.
_REFUSES_CLIENTS = "refuses-clients"
_FIREWALL = "host-firewall"


@dataclass(slots=True)
class _Written:
    """The last entry about a copy."""

    copy: VmCopy
    epoch: int
    cause: DownCause | None
    at_s: float
    obstacle: str
    #: Time that had been skipped by then.
    skipped_s: float


class GuestRecorder:
    """Calls ``write`` for each change of a guest. It sets no timer and sends no message.

    A process cannot write its own hang or death, so its world does that.
    """

    def __init__(
        self,
        core: AgentCore,
        copies: VmCopies,
        storage: VmStorage,
        switches: HostSwitches,
        *,
        source: str,
        write: Callable[[GuestChange], None],
    ) -> None:
        self._host_group = core.host_group
        self._clock = core.clock
        self._release_s = _RELEASE_INTERVALS * core.interval_s
        self._copies = copies
        self._waits = storage.renewals.waits
        self._switches = switches
        self._client_ports = core.surroundings.client_ports
        self._source = source
        self._write = write
        self._written: dict[tuple[str, int], _Written] = {}  # by host and number of the VM
        self._host_group.viewed.follow(lambda _: self._check_changed())
        self._waits.changed.follow(self._check_all)
        self._waits.stalled.follow(self._note_stall)
        copies.reclaimed.follow(lambda copy: self._check(copy.host, copy.vm))
        copies.failed.follow(self._note_failure)
        storage.ledgers.writer.waited.follow(self._note_slow_write)
        switches.paths_changed.follow(self._check_ports)

    def _check_changed(self) -> None:
        for host, number in self._host_group.take_changed_guests():
            self._check(host, number)

    def _check_all(self) -> None:
        for host, number in list(self._written):
            self._check(host, number)

    def _check_ports(self) -> None:
        for last in self._written.values():
            obstacle = self._obstacle(last.copy, last.cause)
            if obstacle != last.obstacle:
                last.obstacle = obstacle
                self._write_entry(last.copy, None, self._clock.now(), obstacle)

    def _obstacle(self, copy: VmCopy, cause: DownCause | None) -> str:
        """Return why the distributed switch keeps users from a working guest; else empty."""
        if cause is not None or not self._switches.enabled:
            return ""
        reason = self._switches.why_not(copy.vm, self._client_ports.get(copy.name, SERVICE_PORT))
        if reason is Reason.RULE and self._switches.ports(copy.vm)[0].refuses_clients:
            return _REFUSES_CLIENTS
        if self._switches.firewalls_refuse_clients():
            return _FIREWALL
        return reason.value if reason else ""

    def _check(self, host: str, number: int) -> None:
        """Write an entry if the guest of a VM has changed since the last one."""
        cause = self._host_group.down_cause(host, number)
        if cause in OFF_HOST:
            if last := self._written.get((host, number)):
                self._note(last.copy, cause, self._clock.now())
        elif copy := self._copies.get(host, number):
            self._note(copy, *self._with_storage(copy, cause))

    def _with_storage(
        self, copy: VmCopy, of_model: DownCause | None
    ) -> tuple[DownCause | None, float]:
        """Return the cause and its beginning. The model has no leases and no silent arrays."""
        now_s = self._clock.now()
        if copy.causes is not NOT_FROZEN:
            for freeze, cause in _FREEZES.items():
                if freeze in copy.causes:
                    return cause, min(now_s, copy.lease_until_s)
        if of_model in _NEED_STORAGE and (wait := self._waits.wait_of(copy)):
            return wait
        return of_model, now_s

    def _note_failure(self, copy: VmCopy, cause: DownCause) -> None:
        self._note(copy, cause, min(self._clock.now(), copy.lease_until_s))

    def _note_slow_write(self, copy: VmCopy, sent_s: float) -> None:
        """Write a wait that fell between two renewals, and has ended now."""
        last = self._written.get((copy.host, copy.vm))
        if last is not None and last.cause is None and last.at_s <= sent_s:
            self._note(copy, DownCause.STORAGE_WAIT, sent_s)
            self._check(copy.host, copy.vm)

    def _note_stall(self, copy: VmCopy, from_s: float, to_s: float) -> None:
        """Write a past stall of a guest that has worked since before it."""
        last = self._written.get((copy.host, copy.vm))
        if last is not None and last.cause is None and last.at_s <= from_s:
            self._write_entry(copy, DownCause.VOLUME_UNSERVED, from_s, "")
            self._write_entry(copy, None, to_s, last.obstacle)
            last.at_s = to_s

    def _note(self, copy: VmCopy, cause: DownCause | None, since_s: float) -> None:
        key = copy.host, copy.vm
        last = self._written.get(key)
        if last is not None and (last.copy, last.epoch, last.cause) == (copy, copy.epoch, cause):
            return
        now_s = self._clock.now()
        if last is not None and last.cause is DownCause.AWAITS_NEEDS:
            self._correct_short_wait(last)
        obstacle = self._obstacle(copy, cause)
        if cause in OFF_HOST:
            self._written.pop(key, None)
            self._waits.forget(copy)
        else:
            self._written[key] = _Written(
                copy, copy.epoch, cause, now_s, obstacle, self._clock.skipped_s
            )
        since_s = now_s if last is None else max(since_s, last.at_s)
        self._write_entry(copy, cause, since_s, obstacle)

    def _correct_short_wait(self, wait: _Written) -> None:
        """Count a wait for needs as the end of the boot, if it was only one for the VRM's answer.

        Otherwise each reboot of such a guest would be a failure.
        """
        skipped_s = self._clock.skipped_s - wait.skipped_s
        if self._clock.now() + skipped_s - wait.at_s <= self._release_s:
            self._write_entry(wait.copy, DownCause.BOOTING, wait.at_s, "")

    def _write_entry(
        self, copy: VmCopy, cause: DownCause | None, since_s: float, obstacle: str
    ) -> None:
        skipped_s = self._clock.skipped_s
        self._write(
            GuestChange(
                at_s=self._clock.now() + skipped_s,
                source=self._source,
                vm=copy.name,
                number=copy.vm,
                host=copy.host,
                epoch=copy.epoch,
                since_s=since_s + skipped_s,
                cause=cause,
                obstacle=obstacle,
            )
        )
