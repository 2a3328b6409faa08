"""Copies of VMs on the hosts of a process, which the hosts freeze, resume and discard."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence

from cluster.roles.agent.host.host_group import STOPPED, HostGroup
from cluster.roles.agent.host.notices import DatedNotices
from cluster.roles.agent.vms.output_gate import OutputGate
from cluster.roles.agent.vms.vm_copy import CopyTable, FreezeCause, VmCopy
from cluster.roles.agent.vms.waiting_volumes import WaitingVolumes
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from fusion.arrays import Codes
from fusion.availability.guest_record.entries import DownCause
from fusion.fleet.fleet import Fleet
from fusion.spec import VolumeSpec
from fusion.vms.states import VmState


class VmCopies:
    """Keeps the copies in step with the model, and reports automatic actions of hosts on VMs."""

    def __init__(self, host_group: HostGroup, notices: DatedNotices, clock: Clock) -> None:
        self._host_group = host_group
        self._notices = notices
        self._clock = clock
        self._table = CopyTable()
        self._states: Codes | None = None  # states for which ``_active`` was computed
        self._version = object()
        self._active: list[VmCopy] = []
        self._newest: dict[int, VmCopy] = {}
        self._frozen: list[VmCopy] = []
        self._undecided: dict[VmCopy, asyncio.Event] = {}  # copies during a hand-over
        #: Hosts whose copies got other epochs or arrays, with the instant; the black box clears it.
        self.revised: dict[str, float] = {}
        #: Called when a copy gets another epoch or gate, which no view shows.
        self.changed = Event[[]]()
        #: Called for a copy that was frozen, and runs again.
        self.resumed = Event[[VmCopy]]()
        #: Called for a copy that has got a later epoch.
        self.reclaimed = Event[[VmCopy]]()
        #: Called for a copy that ends or boots because of a failure, which the model does not keep.
        self.failed = Event[[VmCopy, DownCause]]()
        self.waiting = WaitingVolumes()

    def add(self, copy: VmCopy) -> None:
        """Add the copy of a VM that a host received, within the change that makes its domain."""
        self._table.add(copy)
        self.revised[copy.host] = self._clock.now()

    def get(self, host: str, vm: int) -> VmCopy | None:
        """Return the copy of VM number ``vm`` on ``host``, which may have stopped."""
        return self._table.get(host, vm)

    def running_for_s(self, host: str, vm: int) -> float:
        """Return the time since VM number ``vm`` booted on ``host``, or -1."""
        return self._host_group.running_for_s(host, vm)

    def has(self, copy: VmCopy) -> bool:
        """Return whether this copy is still the current one on its host."""
        return self._table.has(copy)

    def newest(self, vm: int) -> VmCopy | None:
        """Return the copy of VM number ``vm`` with the highest epoch that has not stopped."""
        self.active()
        return self._newest.get(vm)

    def version(self) -> object:
        """Return an object that stays the same while copies, their states and their gates do."""
        self.active()
        return self._version

    def active(self) -> Sequence[VmCopy]:
        """Return the copies that have not stopped, in the order of the view."""
        view = self._host_group.current_view()
        vms = view.vms
        if vms.state is not self._states:
            self._states, self._version = vms.state, object()
            hosts = [view.hosts.names[row] for row in vms.host_row.tolist()]
            found = self._table.keep(zip(hosts, vms.number.tolist(), strict=True))
            stopped = (vms.state == STOPPED).tolist()
            self._active = [
                one
                for one, over in zip(found, stopped, strict=True)
                if one is not None and not over
            ]
            by_epoch = sorted(self._active, key=lambda copy: copy.epoch)
            self._newest = {copy.vm: copy for copy in by_epoch}
            for gone in [one for one in self._undecided if not self.has(one)]:
                self._decide(gone)
        return self._active

    def frozen(self) -> Sequence[VmCopy]:
        """Return the frozen copies."""
        if self._frozen:
            self._frozen = [one for one in self._active_among(self._frozen) if one.causes]
        return self._frozen

    def freeze(
        self, copies: Iterable[VmCopy], cause: FreezeCause, why: Callable[[VmCopy], str]
    ) -> None:
        """Freeze the copies that are not frozen for ``cause`` yet; ``why`` is a clause for each.

        A hand-over is not reported. It raises ``Refused`` where a VM does not migrate.
        """
        held = self._active_among(one for one in copies if cause not in one.causes)
        if not held:
            return
        with self._host_group.change() as fleet:
            for copy in held:
                if fleet.state(copy.host, copy.vm) is VmState.STOPPED:
                    continue  # it has just shut down
                reason = why(copy)
                if cause is FreezeCause.HAND_OVER:
                    fleet.migrations.suspend_for_hand_over(copy.host, copy.vm)
                    self._undecided[copy] = asyncio.Event()
                else:
                    fleet.suspend(copy.host, copy.vm, reason)
                    self._notices.add_about_vm(
                        "vm.held", copy, f"is frozen because {reason}", severe=True
                    )
                if not copy.causes:
                    self._frozen.append(copy)
                copy.causes |= cause

    def hibernate(self, copy: VmCopy) -> None:
        """Pause a VM until its home array has decided whether it hibernates.

        Raises ``Refused`` if it does not run.
        """
        with self._host_group.change() as fleet:
            fleet.hibernation.begin(copy.host, copy.vm)
            self._undecided[copy] = asyncio.Event()
            self._frozen.append(copy)
            copy.causes |= FreezeCause.HAND_OVER

    def pause_for_snapshot(self, copy: VmCopy) -> None:
        """Pause a VM until ``unfreeze``; its clients wait, as during a hand-over.

        Raises ``Refused`` if it does not run.
        """
        with self._host_group.change() as fleet:
            fleet.snapshots.begin(copy.host, copy.vm)
            self._undecided[copy] = asyncio.Event()
            self._frozen.append(copy)
            copy.causes |= FreezeCause.HAND_OVER

    def pause_for_move(self, copy: VmCopy) -> None:
        """Pause a VM as for a snapshot; one that is frozen already stays so until ``unfreeze``."""
        if not copy.causes:
            self.pause_for_snapshot(copy)
            return
        self._undecided[copy] = asyncio.Event()
        copy.causes |= FreezeCause.HAND_OVER

    def unfreeze(self, copies: Iterable[VmCopy], cause: FreezeCause, why: str) -> None:
        """Remove ``cause``; copies that have no other cause resume."""
        held = self._active_among(one for one in copies if cause in one.causes)
        if not held:
            return
        with self._host_group.change() as fleet:
            for copy in held:
                copy.causes &= ~cause
                if not copy.causes:
                    self._frozen.remove(copy)
                    fleet.restore(copy.host, copy.vm)
                    if cause is not FreezeCause.HAND_OVER:
                        self._notices.add_about_vm(
                            "vm.resumed", copy, f"is running again because {why}", severe=False
                        )
                        self.resumed(copy)
                elif copy.causes == FreezeCause.HAND_OVER:
                    self._end_alarm(copy, why)
                if cause is FreezeCause.HAND_OVER:
                    self._decide(copy)

    def _end_alarm(self, copy: VmCopy, why: str) -> None:
        """Report that a freeze ends during a hand-over, since no later notice would report it."""
        what = f"is no longer frozen because {why}"
        self._notices.add_about_vm("vm.resumed", copy, what, severe=False)

    def discard(self, copies: Iterable[VmCopy], why: str) -> None:
        """Drop copies at once, in any state; the loss of a stopped one is not reported."""
        void = self._present(copies)
        if not void:
            return
        active = set(self.active())
        with self._host_group.change() as fleet:
            for copy in void:
                self._drop(fleet, copy)
                if copy in active:
                    self.failed(copy, DownCause.HALTED)
                    what = f"was discarded as a stale copy because {why}"
                    self._notices.add_about_vm("vm.discarded", copy, what, severe=True)

    def set_volumes(
        self, copy: VmCopy, volumes: tuple[VolumeSpec, ...], until_s: Mapping[str, float]
    ) -> None:
        """Give a copy these volumes; ``until_s`` has the leases on arrays that it did not use."""
        copy.set_volumes(volumes, until_s)
        self.revised[copy.host] = self._clock.now()
        self._states = None  # so that renewals name its arrays

    def set_gate(self, copy: VmCopy, gate: OutputGate | None) -> None:
        """Let the output of a copy wait in ``gate`` from now on; ``None``: it waits no longer."""
        if copy.gate is not gate:
            copy.gate, self._version = gate, object()
            self.changed()

    # Hand-overs

    def reclaim(self, copy: VmCopy, epoch: int, array: str, until_s: float) -> None:
        """Note that ``array`` gave a VM to its host at ``epoch``, after a hand-over or in a pair.

        A frozen copy stays so until it is resumed. Leases on other arrays follow at the next
        renewal.
        """
        copy.epoch = epoch
        copy.extend_lease(array, until_s)
        self.revised[copy.host] = self._clock.now()
        self._states = None  # compute the newest epochs again
        if copy.leased(self._clock.now()):
            self.unfreeze([copy], FreezeCause.LEASE, "its lease was renewed")
        self.reclaimed(copy)
        self.changed()

    def drop_handed_over(self, copy: VmCopy) -> None:
        """Drop a copy after its hand-over to another host; no effect if it is gone."""
        if self._present([copy]):
            if copy.causes & ~FreezeCause.HAND_OVER:
                self._end_alarm(copy, "it has left the host")
            with self._host_group.change() as fleet:
                self._drop(fleet, copy)

    async def wait_until_decided(self, copy: VmCopy) -> None:
        """Return once a hand-over of ``copy`` is decided: it resumed here, or is gone.

        Returns at once without a hand-over.
        """
        event = self._undecided.get(copy)
        if event is not None:
            await event.wait()

    def _decide(self, copy: VmCopy) -> None:
        event = self._undecided.pop(copy, None)
        if event is not None:
            event.set()

    def _drop(self, fleet: Fleet, copy: VmCopy) -> None:
        fleet.discard(copy.host, copy.vm)
        self._table.drop(copy)
        self._decide(copy)

    def _present(self, copies: Iterable[VmCopy]) -> list[VmCopy]:
        """Return the ``copies`` that are on their hosts, including stopped ones."""
        self.active()  # removes those whose host lost its power
        return [one for one in copies if self.has(one)]

    def _active_among(self, copies: Iterable[VmCopy]) -> list[VmCopy]:
        """Return the ``copies`` that are on their hosts and have not stopped."""
        asked = list(copies)
        if not asked:
            return []
        active = set(self.active())
        return [copy for copy in asked if copy in active]
