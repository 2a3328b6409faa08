"""Volumes that are attached to running VMs and detached, beside restarts, hibernation and deletion.

One volume moves between VMs 0 and 1; it is on another array than their home. Each attachment has a
number that only rises.

Messages to the array are applied at any time, which contains delays and restarts. Not modelled:
writes that arrive twice within one attachment, which the model of pairs has.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from tests.protocol_models.engine import Model, Rule, Step, put


class Config(NamedTuple):
    """Bounds of a search: numbers of writes, orders and faults."""

    writes: int
    attach: int = 1
    detach: int = 1
    hibernate: int = 0
    delete: int = 0
    verdicts: int = 0  # VMs that are wrongly judged dead


class Copy(NamedTuple):
    """Copy of a VM on a host."""

    vm: int
    epoch: int
    plugged: int  # number of the attachment that it uses; 0: none


class Row(NamedTuple):
    """The volume in the VRM's store."""

    status: str  # free | asked | attaching | attached | detaching | deleting | deleted
    vm: int
    number: int  # of the attachment


class State(NamedTuple):
    epochs: tuple[int, int]  # the VRM's store: of the VMs
    row: Row
    attached: tuple[int, int]  # at the array: VM (-1: none) and number of the attachment
    barred: tuple[int, int]  # at the array: the VMs' epochs
    exists: bool
    copies: tuple[Copy, ...]
    slept: tuple[int, ...]  # VM 0 hibernates: the attachment in its memory image
    restart: int  # VM that is being restarted; -1: none
    messages: frozenset[tuple[str, int, int, int]]  # request, VM, epoch, attachment
    left: Config  # writes, orders and faults that may still come


class Volumes(Model):
    """One volume and two VMs."""

    RULES: ClassVar = {
        "row-first": Rule(
            "an attachment is stored before it is requested, so that a restart fences its array",
            "cluster/roles/vrm/volumes/orders.py:VolumeOrders.attach",
        ),
        "attach-epoch": Rule(
            "the array attaches only at the VM's current epoch, which fences raise there too",
            "cluster/roles/storage/volume_controller.py:VolumeController.attach",
        ),
        "unplug-first": Rule(
            "the host has stopped writing before the array detaches",
            "cluster/roles/vrm/volumes/procedure.py:VolumeProcedure.detach",
        ),
        "detach-confirmed": Rule(
            "the next attachment follows the array's answer to the last detachment",
            "cluster/roles/vrm/volumes/procedure.py:VolumeProcedure.free",
        ),
        "attachment-number": Rule(
            "writes carry the attachment's number, checked as they are applied",
            "cluster/roles/storage/controller.py:Controller._volume",
        ),
        "not-hibernated": Rule(
            "volumes of a hibernated VM are neither detached nor attached elsewhere",
            "cluster/roles/vrm/volumes/checks.py:VolumeChecks.check_vm",
            "hibernate",
        ),
        "boot-attached": Rule(
            "a VM is restarted with the volumes stored as attached, and no others",
            "cluster/roles/vrm/volumes/orders.py:VolumeOrders.detach",
        ),
        "delete-row": Rule(
            "a VM's deletion is stored before that of its volumes is requested",
            "cluster/roles/vrm/vms/volumes.py:VmVolumes.delete",
            "delete",
        ),
    }
    CONFIGS: ClassVar = {
        "move": Config(2, attach=2, detach=2, verdicts=1),
        "hibernate": Config(2, hibernate=1),
        "delete": Config(1, delete=1, verdicts=1),
    }

    config: Config

    def first(self) -> State:
        return State(
            epochs=(1, 1),
            row=Row("attached", 0, 1),
            attached=(0, 1),
            barred=(1, 1),
            exists=True,
            copies=(Copy(0, 1, 1), Copy(1, 1, 0)),
            slept=(),
            restart=-1,
            messages=frozenset(),
            left=self.config,
        )

    def steps(self, s: State) -> Iterator[Step]:
        for copy in s.copies:
            if copy.plugged and s.left.writes:
                message = ("write", copy.vm, copy.epoch, copy.plugged)
                after = self.less(s, "writes")._replace(messages=s.messages | {message})
                yield Step(f"VM {copy.vm} (epoch {copy.epoch}) sends a write", after, False)
        for message in sorted(s.messages):
            rest = s._replace(messages=s.messages - {message})
            yield getattr(self, f"deliver_{message[0]}")(s, rest, *message[1:])
        if s.row.status in ("attached", "free", "detaching"):
            yield from self.detach(s)
        if s.row.status == "detaching":
            yield from self.free(s)
        if s.row.status == "free" and s.left.attach:
            yield from self.attach(s)
        if s.row.status in ("attaching", "asked"):
            yield from self.plug_in(s)
        yield from self.restart(s)
        yield from self.hibernate(s)
        yield from self.delete(s)

    # --- Helpers

    def with_copy(self, s: State, copy: Copy | None, new: Copy | None) -> State:
        """Return the state with ``new`` in place of a copy of a VM."""
        rest = [each for each in s.copies if each != copy]
        return s._replace(copies=tuple(sorted([*rest, new] if new else rest)))

    def less(self, s: State, what: str) -> State:
        """Count a write, an order or a fault that has come."""
        return s._replace(left=s.left._replace(**{what: getattr(s.left, what) - 1}))

    # --- The array

    def deliver_write(self, s: State, rest: State, vm: int, epoch: int, number: int) -> Step:
        label = f"array applies a write of VM {vm}, epoch {epoch}"
        mine = s.attached[0] == vm and s.exists and epoch == s.barred[vm]
        if not mine or (self.has["attachment-number"] and number != s.attached[1]):
            return Step(f"array refuses a write of VM {vm}", rest, True)
        if number != s.attached[1]:
            found = f"FOREIGN WRITE: of attachment {number}, the volume has {s.attached[1]}"
            return Step(label, found, True)
        if epoch != s.epochs[vm] and s.restart != vm:
            return Step(label, "TWO RUNNING INSTANCES can change disks", True)
        return Step(label, rest, True)

    def deliver_attach(self, s: State, rest: State, vm: int, epoch: int, number: int) -> Step:
        old = epoch < s.barred[vm] and self.has["attach-epoch"]
        if not s.exists or old or number <= s.attached[1]:
            return Step("array refuses to attach", rest, True)
        latest = max(epoch, s.barred[vm]) if self.has["attach-epoch"] else epoch
        after = rest._replace(attached=(vm, number), barred=put(s.barred, vm, latest))
        return Step(f"array attaches the volume to VM {vm} at epoch {epoch}", after, True)

    def deliver_detach(self, s: State, rest: State, _: int, __: int, number: int) -> Step:
        if number != s.attached[1]:
            return Step("array has detached it already", rest, True)
        return Step("array detaches the volume", rest._replace(attached=(-1, number)), True)

    def deliver_delete(self, s: State, rest: State, _: int, __: int, number: int) -> Step:
        if s.row.status != "deleting" and s.row != ("attached", 0, number):
            return Step("array deletes the volume", "DELETED THOUGH IN USE by another VM", True)
        return Step("array deletes the volume", rest._replace(exists=False), True)

    # --- The volume

    def detach(self, s: State) -> Iterator[Step]:
        status, vm, number = s.row
        asleep = bool(s.slept) and vm == 0 and self.has["not-hibernated"]
        if status == "attached" and s.left.detach and not asleep:
            after = self.less(s, "detach")._replace(row=Row("detaching", vm, number))
            if not self.has["detach-confirmed"]:
                messages = s.messages | {("detach", vm, 0, number)}
                after = after._replace(row=Row("free", vm, number), messages=messages)
            yield Step(f"VRM detaches the volume from VM {vm}", after, False)
        for copy in s.copies if status != "attached" else ():
            if (copy.vm, copy.plugged) == (vm, number):
                after = self.with_copy(s, copy, copy._replace(plugged=0))
                yield Step(f"VM {vm} (epoch {copy.epoch}) unplugs the volume", after, True)

    def free(self, s: State) -> Iterator[Step]:
        """Have the array end the attachment."""
        _, vm, number = s.row
        message = ("detach", vm, 0, number)
        if s.attached == (-1, number) or s.attached[1] < number:
            if message not in s.messages and not any(m[0] == "attach" for m in s.messages):
                after = s._replace(row=Row("free", vm, number))
                yield Step("VRM stores that the volume is free", after, True)
            return
        plugged = Copy(vm, s.epochs[vm], number) in s.copies
        if message not in s.messages and not (plugged and self.has["unplug-first"]):
            after = s._replace(messages=s.messages | {message})
            yield Step("VRM has the array detach it", after, True)

    def attach(self, s: State) -> Iterator[Step]:
        number = s.row.number + 1
        for vm in (0, 1):
            if s.restart != vm and not (vm == 0 and s.slept):
                status = "attaching" if self.has["row-first"] else "asked"
                message = ("attach", vm, s.epochs[vm], number)
                after = self.less(s, "attach")
                after = after._replace(row=Row(status, vm, number), messages=s.messages | {message})
                yield Step(f"VRM attaches the volume to VM {vm}", after, False)

    def plug_in(self, s: State) -> Iterator[Step]:
        _, vm, number = s.row
        if s.attached != (vm, number):
            if not any(message[0] == "attach" for message in s.messages):
                message = ("attach", vm, s.epochs[vm], number)
                yield Step("VRM asks again", s._replace(messages=s.messages | {message}), True)
            return
        for copy in s.copies:
            if copy.vm == vm and not copy.plugged:
                after = self.with_copy(s, copy, copy._replace(plugged=number))
                yield Step(f"VM {vm} (epoch {copy.epoch}) plugs the volume in", after, True)
        if Copy(vm, s.epochs[vm], number) in s.copies:
            after = s._replace(row=Row("attached", vm, number))
            yield Step("VRM stores that it is attached", after, True)

    # --- Other orders, and high availability

    def restart(self, s: State) -> Iterator[Step]:
        deleted = s.row.status in ("deleting", "deleted")
        if s.left.verdicts and s.restart < 0 and not s.slept and not deleted:
            for vm in (0, 1):
                epochs = put(s.epochs, vm, s.epochs[vm] + 1)
                after = self.less(s, "verdicts")._replace(epochs=epochs, restart=vm)
                yield Step(f"VRM wrongly judges VM {vm} dead", after, False)
        if s.restart >= 0:
            yield self.restarted(s, s.restart)
        for copy in s.copies:
            if copy.epoch < s.epochs[copy.vm] and s.restart != copy.vm:
                label = f"VM {copy.vm} (epoch {copy.epoch}) finds itself barred"
                yield Step(label, self.with_copy(s, copy, None), True)

    def restarted(self, s: State, vm: int) -> Step:
        """Fence the arrays of a VM, and then boot it elsewhere."""
        status, owner, number = s.row
        mine = owner == vm and status in ("attached", "attaching", "detaching")
        if mine and s.barred[vm] < s.epochs[vm]:
            after = s._replace(barred=put(s.barred, vm, s.epochs[vm]))
            return Step(f"the volume's array fences VM {vm}", after, True)
        known = ("attached",) if self.has["boot-attached"] else ("attached", "detaching")
        copy = Copy(vm, s.epochs[vm], number if mine and status in known else 0)
        after = self.with_copy(s, None, copy)._replace(restart=-1)
        return Step(f"VM {vm} boots elsewhere at epoch {copy.epoch}", after, True)

    def hibernate(self, s: State) -> Iterator[Step]:
        flying = any(message[:2] == ("write", 0) for message in s.messages)
        moving = s.row.status in ("detaching", "attaching")
        for copy in s.copies if s.left.hibernate and not s.slept and not moving else ():
            if copy.vm == 0 and not flying:
                after = self.less(self.with_copy(s, copy, None), "hibernate")
                yield Step("VM 0 hibernates", after._replace(slept=(copy.plugged,)), False)
        if s.slept:
            yield self.wake(s, *s.slept)

    def wake(self, s: State, plugged: int) -> Step:
        if plugged and s.attached != (0, plugged):
            found = "MEMORY WITH OTHER DISKS: its volume was detached meanwhile"
            return Step("VM 0 wakes", found, True)
        epoch = s.epochs[0] + 1
        after = self.with_copy(s, None, Copy(0, epoch, plugged))._replace(
            slept=(),
            epochs=put(s.epochs, 0, epoch),
            barred=put(s.barred, 0, epoch) if plugged else s.barred,
        )
        return Step("VM 0 wakes", after, True)

    def delete(self, s: State) -> Iterator[Step]:
        status, vm, number = s.row
        if s.left.delete and status == "attached" and vm == 0 and s.restart < 0:
            after = self.less(s, "delete")._replace(
                row=Row("deleting", 0, number) if self.has["delete-row"] else s.row,
                messages=s.messages | {("delete", 0, 0, number)},
                copies=tuple(copy for copy in s.copies if copy.vm),
            )
            yield Step("VM 0 is deleted with its volume", after, False)
        if status == "deleting" and not s.exists:
            after = s._replace(row=Row("deleted", 0, number))
            yield Step("VRM forgets the volume", after, True)

    # --- States

    def rests(self, s: State) -> bool:
        if s.messages or s.restart >= 0 or s.slept:
            return False
        users = [(copy.vm, copy.plugged) for copy in s.copies if copy.plugged]
        if s.row.status == "attached":
            return users == [s.row[1:]] and s.attached == s.row[1:]
        return s.row.status in ("free", "deleted") and not users
