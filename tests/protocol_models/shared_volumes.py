"""Volumes that two VMs share, with reservations, beside crashes, migrations and late messages.

The VMs serve one client from one volume, in one of two modes:

- failover: one VM writes, and a write-exclusive reservation is its lock. Entries are appended, each
  at the first place that the VM believes to be free.
- together: both write the same block, in turns that they agree on. The reservation is for all
  registered VMs, and a silent one is evicted. Each entry replaces the last one.

Violations are an acknowledged entry that is lost, a write of a second instance of a VM or of a
former attachment, a copy that is discarded although it is the only one, and a service that never
recovers. Delays stand for hosts that hang or lose their storage, and for frozen VMs.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from tests.protocol_models.engine import Model, Rule, Step, put

NOBODY = -1
type Pair[Item] = tuple[Item, Item]  # an item for each VM


class Command(NamedTuple):
    """Request of a guest to the array; its host repeats it with a higher ``order``."""

    vm: int
    epoch: int
    attachment: int
    order: int
    verb: str  # write, register, reserve, release or preempt
    entry: int = 0
    place: int = 0
    admitted: bool = False  # compared when it was queued: only without the rule when-applied


class Answer(NamedTuple):
    """Last answer to a VM. The array forgets it when it restarts."""

    epoch: int = 0
    order: int = 0
    text: str = ""


class Array(NamedTuple):
    """Array of the shared volume."""

    epochs: Pair[int]
    attachments: Pair[int]  # numbers; 0: none
    latest: int  # highest number of an attachment
    registered: Pair[bool]
    holder: int  # of the reservation; not used in mode together
    content: tuple[int, ...]
    answers: Pair[Answer]


class Guest(NamedTuple):
    """Copy of a guest on some host."""

    vm: int
    epoch: int
    attachment: int
    role: str = "new"  # new, standby, reading, active, or out: without the volume
    known: tuple[int, ...] = ()  # content of the volume, as far as it knows
    order: int = 0
    waits: Command | None = None
    asleep: bool = False  # paused for a migration or by a hibernation


class Faults(NamedTuple):
    """Events that may still occur."""

    crashes: int = 0  # of the host of a VM
    verdicts: int = 0  # wrong ones: HA restarts a VM that still runs
    suspicions: int = 0  # wrong ones: a standby takes over from a healthy VM
    moves: int = 0  # migrations and hibernations
    reboots: int = 0  # of a guest, on its host
    restarts: int = 0  # of the array
    copies: int = 0  # messages that arrive once more, after their answer
    losses: int = 0  # of answers
    timeouts: int = 0  # messages that are repeated while they are on their way
    detaches: int = 0
    switches: int = 0  # planned changes of the active VM


class State(NamedTuple):
    array: Array
    guests: tuple[Guest, ...]
    messages: frozenset[Command]
    newest: Pair[int]  # epochs, as the VRM has stored them
    ran: Pair[int]  # highest epoch at which each VM has run
    dead: int  # VM that HA restarts
    turn: int  # VM that may write, in mode together
    acknowledged: int  # entries 1 to this one
    faults: Faults
    saved: Guest | None = None  # memory in a snapshot: only without the rule no-memory


class Config(NamedTuple):
    """Bounds of a search."""

    mode: str  # failover or together
    entries: int
    faults: Faults


class SharedVolumes(Model):
    """An array, hosts and the VRM, and the guests of a cluster service."""

    RULES: ClassVar = {
        "epoch": Rule(
            "the array compares the epoch of the writing VM",
            "cluster/roles/storage/shared_controller.py:SharedController.member",
            "migration",
        ),
        "when-applied": Rule(
            "it does so when it applies a write, not when it queues it",
            "cluster/roles/storage/controller.py:Controller._allocate",
            "migration",
        ),
        "fence": Rule(
            "before a restart, HA also fences the arrays of shared volumes",
            "cluster/roles/vrm/inventory/records.py:Vm.writable_arrays",
            "wrong-verdict-turns",
        ),
        "lease": Rule(
            "HA waits for the leases of older copies, which then send nothing more",
            "cluster/roles/agent/vms/ledgers/requests.py:LedgerRequests._check_state",
            "wrong-verdict-turns",
        ),
        "own-number": Rule(
            "a write is compared with the attachment of its VM, not with the volume's latest",
            "cluster/roles/storage/shared_controller.py:SharedController.member",
            "late-messages",
        ),
        "commands-too": Rule(
            "epoch and attachment are also compared for reservation commands",
            "cluster/roles/storage/shared_controller.py:SharedController.reserve",
            "migration",
        ),
        "repeat": Rule(
            "a command that arrives again is answered as before, and not carried out again",
            "cluster/roles/storage/write_order.py:MemberOrder.once",
            "late-messages",
        ),
        "vm-keys": Rule(
            "a registration belongs to the VM: it survives migrations and restarts",
            "fusion/storage/reservations.py:Reservation.after",
            "migration",
        ),
        "durable": Rule(
            "registrations and reservations survive a power loss of the array",
            "cluster/roles/storage/shared_store.py:SharedStore.write_reservation",
            "array-restarts",
        ),
        "evict": Rule(
            "preempt also ends the registration of the other VM",
            "fusion/storage/reservations.py:Reservation._preempted",
            "evicted-detached",
        ),
        "conflict": Rule(
            "a conflict is an I/O error for the guest, and does not void the copy on its host",
            "cluster/roles/agent/vms/ledgers/refusals.py:ArrayRefusals._drop_unwritten",
            "planned-switch",
        ),
        "step-down": Rule(
            "a guest whose write had a conflict is a standby, and forgets what it knew",
            "cluster/roles/agent/guest_clusters/member.py:Member._step_down",
            "planned-switch",
        ),
        "read-after": Rule(
            "a new active guest reads the volume after it got the reservation, not before",
            "cluster/roles/agent/guest_clusters/member.py:Member._become_active",
            "planned-switch",
        ),
        "look": Rule(
            "a standby looks who holds the reservation: after a lost answer it may be itself",
            "cluster/roles/agent/guest_clusters/member.py:Member._poll",
            "guest-boots",
        ),
        "no-gap": Rule(
            "a reservation passes by preempt; nothing ends it while several VMs have the volume",
            "fusion/storage/shared_volumes.py:check_may_leave",
            "planned-switch",
        ),
        "answer-after": Rule(
            "a client is answered after the array has confirmed the write",
            "cluster/roles/agent/guest_clusters/member.py:Member._write",
            "planned-switch",
        ),
        "no-memory": Rule(
            "no VM with a shared volume returns to the memory of a snapshot",
            "cluster/roles/vrm/vms/sharing_check.py:check_no_member",
            "planned-switch",
        ),
    }
    CONFIGS: ClassVar = {
        "late-messages": Config("together", 2, Faults(switches=1, copies=1)),
        "planned-switch": Config("failover", 3, Faults(suspicions=2, switches=1)),
        "migration": Config("failover", 2, Faults(suspicions=1, moves=1)),
        "array-restarts": Config("failover", 2, Faults(suspicions=1, restarts=1, losses=1)),
        "detached": Config("failover", 3, Faults(suspicions=2, detaches=1)),
        "evicted": Config("together", 2, Faults(suspicions=1, switches=1, restarts=1)),
        "evicted-detached": Config(
            "together", 3, Faults(suspicions=1, switches=1, detaches=1, copies=1)
        ),
        "evicted-migration": Config("together", 2, Faults(suspicions=1, switches=1, moves=1)),
        "guest-boots": Config("failover", 2, Faults(suspicions=1, reboots=1, copies=1)),
        "slow-array": Config("failover", 2, Faults(suspicions=2, timeouts=1)),
        "slow-array-turns": Config("together", 2, Faults(suspicions=1, switches=1, timeouts=2)),
        "host-dies": Config("together", 2, Faults(crashes=1, switches=1)),
        "host-dies-array-restarts": Config("failover", 2, Faults(crashes=1, restarts=1, losses=1)),
        "wrong-verdict-turns": Config("together", 2, Faults(verdicts=1, switches=1)),
        "wrong-verdict": Config("failover", 2, Faults(verdicts=1, suspicions=1)),
        "wrong-verdict-evicted": Config("together", 2, Faults(verdicts=1, suspicions=1)),
        "wrong-verdict-host-dies": Config("failover", 1, Faults(verdicts=1, crashes=1)),
        "wrong-verdict-migration": Config("failover", 2, Faults(verdicts=1, moves=1)),
        "host-dies-late-messages": Config("failover", 2, Faults(crashes=1, suspicions=1, copies=1)),
        "twice-suspected": Config("failover", 2, Faults(suspicions=2, moves=1, losses=1)),
        "migration-array-restarts": Config(
            "failover", 2, Faults(suspicions=1, moves=1, restarts=1, losses=1)
        ),
    }

    config: Config

    @property
    def together(self) -> bool:
        return self.config.mode == "together"

    def first(self) -> State:
        """VM 0 is active, VM 1 its standby."""
        guests = Guest(0, 1, 1, "active"), Guest(1, 1, 2, "standby")
        array = Array((1, 1), (1, 2), 2, (True, True), 0, (), (Answer(), Answer()))
        return State(array, guests, frozenset(), (1, 1), (1, 1), NOBODY, 0, 0, self.config.faults)

    def steps(self, state: State) -> Iterator[Step]:
        for command in sorted(state.messages):
            yield from self.arrive(state, command)
        for guest in state.guests:
            yield from self.work(state, guest)
            yield from self.suffer(state, guest)
        yield from self.manage(state)

    # The array

    def arrive(self, state: State, command: Command) -> Iterator[Step]:
        """Carry out a command, and answer it; the answer or a second message may be late."""
        faults, rest = state.faults, state.messages - {command}
        early = not self.has["when-applied"] and command.verb == "write" and not command.admitted
        if early and not (self.void(state.array, command) or self.conflict(state.array, command)):
            queued = rest | {command._replace(admitted=True)}
            yield Step(f"the array queues {said(command)}", state._replace(messages=queued), True)
            return
        array, answer = self.serve(state.array, command)
        after = state._replace(array=array, messages=rest)
        label = f"the array answers {said(command)}: {answer}"
        harm = self.harm(state, after, command)
        if harm:
            yield Step(label, harm, True)
            return
        plain = command._replace(admitted=False)
        for guest in state.guests:
            if guest.waits == plain and not guest.asleep:
                yield Step(label, self.hear(after, guest, answer), True)
                if faults.losses:
                    fewer = faults._replace(losses=faults.losses - 1)
                    yield Step(f"{label}, which is lost", after._replace(faults=fewer), False)
                if faults.copies:
                    fewer = faults._replace(copies=faults.copies - 1)
                    heard = self.hear(after, guest, answer)
                    if isinstance(heard, State):
                        heard = heard._replace(faults=fewer, messages=heard.messages | {command})
                    yield Step(
                        f"{label}, and the command is still on its way once more", heard, False
                    )
                return
        yield Step(label, after, True)

    def serve(self, array: Array, command: Command) -> tuple[Array, str]:
        """Return the array after a command, and the answer. All of it is one transaction."""
        vm = command.vm
        if not command.admitted and self.void(array, command):
            return array, "void"
        last = array.answers[vm]
        if last.epoch == command.epoch and command.order < last.order:
            return array, "late"
        if last.epoch == command.epoch and command.order == last.order and self.has["repeat"]:
            return array, last.text
        if not command.admitted and self.conflict(array, command):
            answer = "conflict"
        else:
            answer, other = "done", 1 - vm
            if command.verb == "write":
                array = array._replace(content=put(array.content, command.place, command.entry))
            elif command.verb == "register":
                array = array._replace(registered=put(array.registered, vm, True))
            elif command.verb == "reserve":
                array = array._replace(holder=vm)
            elif command.verb == "release" and array.holder == vm:
                array = array._replace(holder=NOBODY)
            elif command.verb == "preempt":
                if self.has["evict"]:
                    array = array._replace(registered=put(array.registered, other, False))
                if array.holder == other:
                    array = array._replace(holder=vm)
        given = Answer(command.epoch, command.order, answer)
        return array._replace(answers=put(array.answers, vm, given)), answer

    def void(self, array: Array, command: Command) -> bool:
        """Return whether a command comes from an older instance or a former attachment."""
        vm = command.vm
        if command.verb != "write" and not self.has["commands-too"]:
            return False
        if self.has["epoch"] and command.epoch != array.epochs[vm]:
            return True
        now = array.attachments[vm] if self.has["own-number"] else array.latest
        return command.attachment != now

    def conflict(self, array: Array, command: Command) -> bool:
        """Return whether the reservation excludes a command."""
        vm, other = command.vm, 1 - command.vm
        if command.verb == "write" and self.together:
            return any(array.registered) and not array.registered[vm]
        if command.verb == "write":
            return array.holder == other
        if command.verb == "reserve":
            return not array.registered[vm] or array.holder == other
        if command.verb == "preempt":
            return not array.registered[vm] or not array.registered[other]
        return False

    def harm(self, before: State, after: State, command: Command) -> str:
        """Return what a command has damaged."""
        if after.array._replace(answers=before.array.answers) == before.array:
            return ""
        vm, content, last = command.vm, after.array.content, after.acknowledged
        if command.epoch < before.ran[vm]:
            return f"TWO INSTANCES of VM {vm}: the older one changed the volume or its reservation"
        if command.attachment != before.array.attachments[vm]:
            return f"A FORMER ATTACHMENT of VM {vm} changed the volume or its reservation"
        if self.together:
            return f"LOST: entry {last}" if last and content[:1] < (last,) else ""
        gone = [entry for entry in range(1, last + 1) if entry not in content]
        return f"LOST: entry {gone[0]}" if gone else ""

    # Guests

    def hear(self, state: State, guest: Guest, answer: str) -> State | str:
        """Return the state after a guest got an answer."""
        command, vm = guest.waits, guest.vm
        assert command is not None
        if answer == "void" or (answer == "conflict" and not self.has["conflict"]):
            if guest.epoch == state.newest[vm]:
                return f"THE ONLY COPY of VM {vm} is discarded"
            return state._replace(guests=without(state.guests, guest))
        now = guest._replace(waits=None)
        if command.verb == "write" and answer == "done":
            known = put(now.known, command.place, command.entry)
            state = state._replace(acknowledged=max(state.acknowledged, command.entry))
            now = now._replace(known=known)
        elif command.verb == "write":
            now = self.stepped_down(now)
        elif command.verb in ("register", "release"):
            now = now._replace(role="standby")
        elif answer == "done":
            now = now._replace(role="reading" if self.has["read-after"] else "active")
            state = state._replace(turn=vm)
        else:
            now = now._replace(role="new")
        return state._replace(guests=changed(state.guests, guest, now))

    def send(self, state: State, guest: Guest, verb: str, entry: int = 0, place: int = 0) -> State:
        order = guest.order + 1
        command = Command(guest.vm, guest.epoch, guest.attachment, order, verb, entry, place)
        now = guest._replace(order=order, waits=command)
        if verb in ("reserve", "preempt") and not self.has["read-after"]:
            now = now._replace(known=state.array.content)
        guests = changed(state.guests, guest, now)
        return state._replace(guests=guests, messages=state.messages | {command})

    def work(self, state: State, guest: Guest) -> Iterator[Step]:
        """Do what a guest does by itself."""
        array, vm, other = state.array, guest.vm, 1 - guest.vm
        who = f"VM {vm} (epoch {guest.epoch})"
        if guest.epoch < array.epochs[vm]:
            now = state._replace(guests=without(state.guests, guest))
            yield Step(f"{who} finds itself barred, and is discarded", now, True)
        ended = guest.epoch < state.ran[vm] and self.has["lease"]
        if guest.asleep or guest.role == "out" or ended:
            return
        if guest.waits is not None:
            yield from self.repeat(state, guest, guest.waits)
            return
        if guest.role == "new":
            yield Step(f"{who} registers", self.send(state, guest, "register"), True)
        elif guest.role == "reading":
            reader = guest._replace(role="active", known=guest.known or array.content)
            guests = changed(state.guests, guest, reader)
            yield Step(
                f"{who} reads the volume, and is active", state._replace(guests=guests), True
            )
        elif guest.role == "active":
            lost = not array.registered[vm] if self.together else array.holder == other
            if lost:
                guests = changed(state.guests, guest, self.stepped_down(guest))
                yield Step(
                    f"{who} cannot write its sign of life", state._replace(guests=guests), True
                )
            yield from self.write(state, guest, who)
        elif guest.role == "standby":
            yield from self.watch(state, guest, who, alive(state, other))

    def repeat(self, state: State, guest: Guest, command: Command) -> Iterator[Step]:
        """Send a command again that was lost, or whose answer was, or that takes too long."""
        faults = state.faults
        again = self.send(state, guest, command.verb, command.entry, command.place)
        if command not in state.messages:
            yield Step(f"the host repeats {said(command)}", again, True)
        elif faults.timeouts:
            fewer = again._replace(faults=faults._replace(timeouts=faults.timeouts - 1))
            yield Step(f"the host repeats {said(command)}, which is still on its way", fewer, False)

    def stepped_down(self, guest: Guest) -> Guest:
        return guest._replace(role="new", known=() if self.has["step-down"] else guest.known)

    def write(self, state: State, guest: Guest, who: str) -> Iterator[Step]:
        """Serve the client, or let the other VM do so."""
        faults, other = state.faults, 1 - guest.vm
        entry = state.acknowledged + 1
        if entry <= self.config.entries:
            if entry in guest.known:  # written before, by a VM that could not answer
                yield Step(f"{who} has entry {entry}", state._replace(acknowledged=entry), False)
            else:
                place = 0 if self.together else len(guest.known)
                now = self.send(state, guest, "write", entry, place)
                if not self.has["answer-after"]:
                    now = now._replace(acknowledged=entry)
                yield Step(f"{who} writes entry {entry}", now, False)
        if faults.switches:
            fewer = state._replace(faults=faults._replace(switches=faults.switches - 1))
            if self.together:
                guests = changed(state.guests, guest, guest._replace(role="standby", known=()))
                yield Step(
                    f"{who} lets VM {other} write", fewer._replace(guests=guests, turn=other), False
                )
            elif not self.has["no-gap"]:
                yield Step(f"{who} releases the volume", self.send(fewer, guest, "release"), False)

    def watch(self, state: State, guest: Guest, who: str, other_lives: bool) -> Iterator[Step]:
        """Take over where nobody else can write, or where the other VM seems dead."""
        array, vm, faults = state.array, guest.vm, state.faults
        mine = state.turn == vm if self.together else array.holder == vm
        if mine and self.together and not array.registered[vm]:
            now = changed(state.guests, guest, guest._replace(role="new"))
            yield Step(f"{who} sees that it was evicted", state._replace(guests=now), True)
        elif mine:
            if self.has["look"] or self.together:
                now = changed(state.guests, guest, guest._replace(role="reading"))
                yield Step(f"{who} sees that it may write", state._replace(guests=now), True)
        elif not self.together and array.holder == NOBODY:
            yield Step(f"{who} reserves the volume", self.send(state, guest, "reserve"), True)
        elif not array.registered[vm]:
            now = changed(state.guests, guest, guest._replace(role="new"))
            yield Step(f"{who} sees that it was evicted", state._replace(guests=now), True)
        elif not array.registered[1 - vm]:
            if self.together:  # evicted already, by a command whose answer was lost
                yield Step(f"{who} has evicted VM {1 - vm}", state._replace(turn=vm), True)
        elif not other_lives:
            yield Step(f"{who} takes over", self.send(state, guest, "preempt"), True)
        elif faults.suspicions:
            fewer = state._replace(faults=faults._replace(suspicions=faults.suspicions - 1))
            label = f"{who} takes over from a VM that lives"
            yield Step(label, self.send(fewer, guest, "preempt"), False)

    # Faults, and the VRM

    def suffer(self, state: State, guest: Guest) -> Iterator[Step]:
        """Let the host of a guest fail, move the guest, or boot it again."""
        faults, vm = state.faults, guest.vm
        who = f"VM {vm} (epoch {guest.epoch})"
        if guest.epoch != state.newest[vm] or state.dead == vm:
            return
        if guest.asleep:
            now, epoch = self.raised(state, vm)
            waits = guest.waits._replace(epoch=epoch) if guest.waits else None
            there = guest._replace(epoch=epoch, waits=waits, asleep=False)
            now = now._replace(guests=changed(state.guests, guest, there))
            yield Step(f"{who} goes on elsewhere at epoch {epoch}", now, True)
            return
        if faults.moves:
            fewer = state._replace(faults=faults._replace(moves=faults.moves - 1))
            guests = changed(state.guests, guest, guest._replace(asleep=True))
            yield Step(
                f"{who} is paused, to migrate or hibernate", fewer._replace(guests=guests), False
            )
        if faults.crashes:
            fewer = state._replace(faults=faults._replace(crashes=faults.crashes - 1))
            now = fewer._replace(guests=without(state.guests, guest))
            yield Step(f"the host of {who} dies", now, False)
        if faults.reboots and guest.role != "out":
            fewer = state._replace(faults=faults._replace(reboots=faults.reboots - 1))
            fresh = guest._replace(role="new", known=(), waits=None)
            yield Step(
                f"the guest of {who} boots again",
                fewer._replace(guests=changed(state.guests, guest, fresh)),
                False,
            )
        ready = guest.role == "standby" or (guest.role == "active" and not self.has["no-gap"])
        if guest.role == "out" or (faults.detaches and ready and guest.waits is None):
            yield from self.plug(state, guest, who)
        if not self.has["no-memory"] and state.saved is None:
            yield Step(f"a snapshot keeps the memory of {who}", state._replace(saved=guest), False)
        elif state.saved is not None and state.saved.vm == vm and state.saved != guest:
            now, epoch = self.raised(state, vm)
            old = state.saved._replace(epoch=epoch, waits=None, order=guest.order)
            now = now._replace(guests=changed(state.guests, guest, old))
            yield Step(f"{who} returns to the memory of the snapshot", now, False)

    def plug(self, state: State, guest: Guest, who: str) -> Iterator[Step]:
        """Detach the volume from a VM, or attach it again. The VRM has stored that before."""
        array, vm, faults = state.array, guest.vm, state.faults
        if guest.role == "out":
            number = array.latest + 1
            there = array._replace(attachments=put(array.attachments, vm, number), latest=number)
            back = Guest(vm, guest.epoch, number, order=guest.order)
            now = state._replace(array=there, guests=changed(state.guests, guest, back))
            yield Step(f"the volume is attached to VM {vm} again", now, True)
            return
        kept = array.registered[1 - vm] if self.together else array.holder != vm
        if self.has["no-gap"] and not kept:
            return  # the VRM refuses: no reservation would be left, and late writes would pass
        there = array._replace(
            attachments=put(array.attachments, vm, 0),
            registered=put(array.registered, vm, False),
            holder=NOBODY if array.holder == vm else array.holder,
        )
        turn = 1 - vm if state.turn == vm else state.turn
        fewer = state._replace(faults=faults._replace(detaches=faults.detaches - 1), turn=turn)
        guests = changed(state.guests, guest, guest._replace(role="out", known=()))
        yield Step(
            f"the volume is detached from {who}", fewer._replace(array=there, guests=guests), False
        )

    def raised(self, state: State, vm: int) -> tuple[State, int]:
        """Return the state with a new epoch of a VM, at the VRM and on the array."""
        epoch, array = state.newest[vm] + 1, state.array
        array = array._replace(epochs=put(array.epochs, vm, epoch))
        if not self.has["vm-keys"]:
            holder = NOBODY if array.holder == vm else array.holder
            array = array._replace(registered=put(array.registered, vm, False), holder=holder)
        newest, ran = put(state.newest, vm, epoch), put(state.ran, vm, epoch)
        return state._replace(array=array, newest=newest, ran=ran), epoch

    def manage(self, state: State) -> Iterator[Step]:
        """Let HA restart VMs, and the array restart."""
        array, faults = state.array, state.faults
        if state.dead == NOBODY:
            for vm in (0, 1):
                found = [each for each in state.guests if each.vm == vm]
                newest = put(state.newest, vm, state.newest[vm] + 1)
                judged = state._replace(newest=newest, dead=vm)
                if not any(each.epoch == state.newest[vm] for each in found):
                    yield Step(f"the VRM finds VM {vm} dead", judged, True)
                elif faults.verdicts and not any(each.asleep for each in found):
                    fewer = faults._replace(verdicts=faults.verdicts - 1)
                    yield Step(
                        f"the VRM takes VM {vm} for dead", judged._replace(faults=fewer), False
                    )
        else:
            vm = state.dead
            epoch = state.newest[vm]
            if array.epochs[vm] < epoch and self.has["fence"]:
                fenced = state._replace(array=array._replace(epochs=put(array.epochs, vm, epoch)))
                yield Step(f"the array fences VM {vm} below epoch {epoch}", fenced, True)
            else:
                role = "new" if array.attachments[vm] else "out"
                fresh = Guest(vm, epoch, array.attachments[vm], role)
                guests = tuple(sorted((*state.guests, fresh), key=repr))
                booted = state._replace(guests=guests, dead=NOBODY, ran=put(state.ran, vm, epoch))
                yield Step(f"VM {vm} boots elsewhere at epoch {epoch}", booted, True)
        if faults.restarts:
            fewer = faults._replace(restarts=faults.restarts - 1)
            array = array._replace(answers=(Answer(), Answer()))
            if not self.has["durable"]:
                array = array._replace(registered=(False, False), holder=NOBODY)
            now = state._replace(array=array, messages=frozenset(), faults=fewer)
            yield Step("the array restarts", now, False)

    def rests(self, state: State) -> bool:
        """Return whether the service works again, with one active VM and one standby."""
        roles = sorted(guest.role for guest in state.guests)
        if roles != ["active", "standby"] or state.messages or state.dead != NOBODY:
            return False
        if any(guest.waits or guest.asleep for guest in state.guests):
            return False
        active = next(guest.vm for guest in state.guests if guest.role == "active")
        return all(state.array.registered) and active == (
            state.turn if self.together else state.array.holder
        )


def said(command: Command) -> str:
    what = f"{command.verb} {command.entry}" if command.entry else command.verb
    return f"'{what}' of VM {command.vm} (epoch {command.epoch})"


def alive(state: State, vm: int) -> bool:
    return any(each.vm == vm and each.epoch == state.newest[vm] for each in state.guests)


def without(guests: tuple[Guest, ...], guest: Guest) -> tuple[Guest, ...]:
    return tuple(each for each in guests if each != guest)


def changed(guests: tuple[Guest, ...], guest: Guest, now: Guest) -> tuple[Guest, ...]:
    return tuple(now if each == guest else each for each in guests)
