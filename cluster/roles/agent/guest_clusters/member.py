"""Cluster software in the guest of a member: it watches the others, takes over, and serves."""

from __future__ import annotations

import asyncio
import json
import math
from collections.abc import Collection, Sequence

from cluster.roles.agent.guest_clusters.disk import ClusterDisk, empty_log
from cluster.roles.agent.guest_clusters.entries import WaitingEntries
from cluster.roles.agent.guest_clusters.guest import Guest
from cluster.roles.agent.guest_clusters.turns import Others, Turns
from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.vms.ledgers.memory import GuestSilent
from fusion.availability.guest_clusters.roles import (
    Role,
    Ticket,
    Verb,
    VolumeObservation,
    next_step,
)
from fusion.availability.guest_clusters.signs import POLL_S, Silences
from fusion.availability.guest_clusters.spec import SIGN_S
from fusion.errors import DatastoreFull, FusionError, Refused, ReservationConflict
from fusion.storage.reservations import Action, Reservation, ReservationCommand, ReservationType
from fusion.vms.guest.ledger import Ledger, LedgerBlock, LedgerEntry
from fusion.vms.states import vm_id

#: Kinds of events.
ACTIVE, TAKEOVER, REFUSED = (
    "guest-cluster.active",
    "guest-cluster.takeover",
    "guest-cluster.refused",
)

#: Silence from which a member no longer counts as alive.
OVERDUE_S = 2 * SIGN_S
#: Pause after a request to the array has failed.
RETRY_S = 0.1
#: Time between two reads of new entries by a member that does not write, to keep takeovers short.
FOLLOW_S = 10.0
#: Time between two checks of a planned takeover.
CHECK_S = 0.01
#: Time for which a lack of room counts as lasting, if no client sends further entries.
FULL_S = 30.0
#: Share of a time by which the sum of rounded intervals may fall short of it.
ROUNDING = 1e-6


class Member:
    """One task sends all writes and commands, one at a time. It needs the array, and no VRM.

    Entries are appended, each at the first place that the member believes to be free. ``log`` has
    only those that are on the volume.
    """

    def __init__(self, guest: Guest) -> None:
        self.guest = guest
        self.role = Role.JOINING
        self.takeovers = 0
        self.log = empty_log(guest.volume().size_bytes)
        #: Set when there may be something to do.
        self.changed = Signal()
        self._cluster, self._vm, self._clock = guest.cluster, guest.copy.vm, guest.context.clock
        self._disk = ClusterDisk(guest)
        self._turns = Turns(guest, self.changed.set)
        self._waiting = WaitingEntries(self._note_no_room)
        self._silences = Silences(grace_s=guest.context.time_limit_s)
        self._others: Others = {}  # that write signs
        self._complete = False  # the log was read after this member became its only writer
        self._writing = asyncio.Lock()
        self._served = False  # it has reported that it is active, maybe on another host
        self._unused_s = math.inf  # first poll of a volume that nobody has used
        self._full_s = -math.inf  # last refusal for lack of room, unless entries were written since
        self._written_s = math.inf  # last confirmed write
        self._switches: list[int] = []  # requests to take over, by the takeovers before them
        self._poll_s = self._sign_s = self._follow_s = -math.inf  # when each is due

    # Requests

    async def append(self, entry: LedgerEntry) -> None:
        """Return once ``entry`` is on the volume. Raises ``FusionError``."""
        await self.guest.check_may_answer()
        if self.role is Role.STANDBY and not self._suspects():
            raise self._not_active()
        self.changed.set()
        await self._waiting.wait(entry)

    async def read_volume(self) -> Ledger:
        """Return all entries as they are on the volume, whatever this guest has in memory."""
        await self.guest.check_may_answer()
        log = empty_log(self.guest.volume().size_bytes)
        while await self._disk.read_more(log) is None:
            pass
        return log

    async def answer_epoch(self) -> int:
        """Return the epoch at which it may answer now. Raises ``GuestSilent``."""
        await self.guest.check_may_answer()
        return self.guest.copy.epoch

    async def take_over(self, takeovers: int) -> None:
        """Preempt the active member, unless there have been more ``takeovers``; return once this
        one is active. Raises ``Refused`` and ``GuestSilent``.
        """
        self._switches.append(takeovers)
        self._poll_s = -math.inf
        try:
            while self.role is not Role.ACTIVE:
                if self.takeovers > takeovers and self.role is Role.STANDBY:
                    raise Refused(f"another member took over {self._cluster.name} in the meantime")
                await self.guest.check_may_answer()
                self.changed.set()
                await self._clock.sleep(CHECK_S)
        finally:
            self._switches.remove(takeovers)

    async def grant_turn(self, ticket: Ticket) -> bool:
        """Let another member write, after the write under way. Raises ``GuestSilent``."""
        async with self._writing:
            self.guest.check_works()
            if not self._disk.settled:
                raise GuestSilent(f"a write from {self.guest.copy} may still be in flight")
            return self._turns.grant(ticket)

    def alive(self) -> list[str]:
        """Return the other members whose signs of life it has seen lately."""
        signs = filter(None, self._others.values())
        return [sign.name for sign in signs if 0 <= self._silences.of(sign.vm) < OVERDUE_S]

    @property
    def full(self) -> bool:
        """Whether its last entries found no room on the volume or its datastore."""
        return self._clock.now() < self._full_s + FULL_S

    @property
    def unanswered(self) -> bool:
        """Whether the array has confirmed no write for as long as a takeover takes."""
        return self._clock.now() > self._written_s + self._cluster.silence_s

    # Memory, which goes with the VM

    def packed(self) -> bytes:
        """Return its memory. Role and turn are left out: on the next host, it polls and asks."""
        state = self.takeovers, self._served, self.log.packed().decode(), self._silences.packed()
        return json.dumps(state).encode()

    def restore(self, packed: bytes) -> None:
        self.takeovers, self._served, log, silences = json.loads(packed)
        self.log = Ledger.unpacked(log.encode(), self.log.volume_bytes)
        self._silences.restore(silences)

    # The procedure

    async def run(self) -> None:
        """Work until the guest is gone."""
        while self.guest.state() is not None:
            if not self.guest.works():
                self._full_s = -math.inf  # a frozen guest continues only once there is room
                self._turns.forget_silence()
                await self.changed.wait_until(self._clock, self._clock.now() + SIGN_S)
                continue
            try:
                await self._step()
            except ReservationConflict as conflict:
                self._step_down(conflict)
            except DatastoreFull as refusal:
                self._note_no_room()
                self._waiting.refuse(refusal)
                await self._pause()
            except GuestSilent:
                if not self.guest.copy.changes_owner:
                    self._note_interruption()
                await self._pause()
        self._waiting.refuse(GuestSilent(f"the guest in {self.guest.copy} is gone"))

    async def _step(self) -> None:
        """Do the most urgent thing, or wait for the next one."""
        active, together, now_s = (
            self.role is Role.ACTIVE,
            self._cluster.together,
            self._clock.now(),
        )
        poll_s = self._poll_s if together or not active else math.inf
        sign_s = self._sign_s if active else math.inf
        follow_s = math.inf if self._complete else self._follow_s
        free_s = self._disk.free_s(self.log) if active and self._waiting else math.inf
        if not self._waiting:
            self._turns.note_served()
        if now_s >= poll_s:
            await self._poll()
        elif active and (now_s >= sign_s or not self._disk.settled):
            async with self._writing:
                await self._write()
        elif now_s >= free_s and self._has_turn():
            async with self._writing:
                await self._serve()
        elif now_s >= follow_s:
            if await self._disk.read_more(self.log) is not None:
                self._follow_s = now_s + FOLLOW_S
        else:
            due_s = min(poll_s, sign_s, follow_s, free_s if free_s > now_s else math.inf)
            await self.changed.wait_until(self._clock, due_s)
            if self._turns.missed and self._waiting:  # the other may have moved
                self._turns.missed, self._poll_s = False, -math.inf

    async def _poll(self) -> None:
        """Read reservation and signs, and take the next step. After a command, poll again: its
        answer may be lost, and another member may have been faster.
        """
        together, began_s = self._cluster.together, self._clock.now()
        observed = await self._disk.observe()
        self._others = observed.watched(self._vm, together=together)
        self._silences.note_read(self._others, began_s)
        self.takeovers = max(self.takeovers, observed.takeovers)
        silent = self._silent()
        verb, victim = next_step(self._vm, observed, silent, together=together)
        if verb is Verb.REGISTER:
            self._step_down(None)
            if not together or await self._may_join(silent):
                await self._disk.send(ReservationCommand(Action.REGISTER, self._vm))
                return
            self._waiting.refuse(self._not_active())
        elif verb is Verb.RESERVE:
            if together or observed.signs or self._has_waited_for_earlier_members(began_s):
                await self._disk.send(ReservationCommand(Action.RESERVE, 0, self._reservation_type))
                return
        elif verb is Verb.PREEMPT:
            await self._preempt(victim, observed)
            return
        elif verb is Verb.WAIT:
            self._step_down(None)
            self.role = Role.STANDBY
            if not self._suspects():
                self._waiting.refuse(self._not_active())
        elif self.role is not Role.ACTIVE:
            await self._become_active(observed)
        left_s = (self._cluster.silence_s - self._silences.of(vm) for vm in self._others)
        self._poll_s = began_s + min([POLL_S, *(each for each in left_s if each > CHECK_S)])

    def _suspects(self) -> bool:
        """Return whether a takeover may come; a standby then lets entries wait for it."""
        return any(self._silences.of(vm) >= OVERDUE_S for vm in self._others)

    def _silent(self) -> Collection[int]:
        """Return the members to be preempted."""
        if not self._cluster.together and any(each >= self.takeovers for each in self._switches):
            return self._others
        limit_s = (1 - ROUNDING) * self._cluster.silence_s
        silent = [vm for vm in self._others if self._silences.of(vm) >= limit_s]
        # Of two that do not reach each other, the one with clients is to stay.
        return [*silent, *self._turns.silent] if self._waiting else silent

    def _has_waited_for_earlier_members(self, now_s: float) -> bool:
        """Let the first member be the first active one, where all boot at about the same time."""
        self._unused_s = min(self._unused_s, now_s)
        return now_s >= self._unused_s + self._cluster.head_start_s * self._cluster.vms.index(
            self.guest.copy.name
        )

    async def _may_join(self, silent: Collection[int]) -> bool:
        """Return whether all living members answer. Otherwise they would wait for this one, and
        evict it again.
        """
        living = {vm: sign for vm, sign in self._others.items() if vm not in silent}
        return await self._turns.reaches(living)

    @property
    def _reservation_type(self) -> ReservationType:
        if self._cluster.together:
            return ReservationType.WRITE_EXCLUSIVE_REGISTERED
        return ReservationType.WRITE_EXCLUSIVE

    async def _preempt(self, victim: int, observed: VolumeObservation) -> None:
        key = observed.reservation.keys.get(victim, observed.reservation.holder_key)
        self._turns.forget_silence()
        try:
            await self._disk.send(ReservationCommand(Action.PREEMPT, key, self._reservation_type))
        except ReservationConflict:
            return  # another member was faster
        if self._cluster.together:
            self.takeovers += 1
            self._sign_s = -math.inf
            name = observed.signs[victim].name if victim in observed.signs else vm_id(victim)
            self.guest.report(TAKEOVER, f"evicted {name} from {self._title}")

    async def _become_active(self, observed: VolumeObservation) -> None:
        """Write a sign first: once that is confirmed, no earlier write of this VM takes effect."""
        self.role = Role.JOINING
        before = None if self._cluster.together else observed.last_active
        takes_over = before is not None and before.vm != self._vm
        if not self._cluster.together:
            self.takeovers = observed.takeovers + takes_over
        async with self._writing:
            await self._write()
        self.role = Role.ACTIVE
        if before is not None and takes_over:
            self.guest.report(TAKEOVER, f"took over {self._title} from {before.name}")
        elif not self._served:
            self.guest.report(ACTIVE, f"is active in {self._title}")
        self._served = True

    def _step_down(self, conflict: ReservationConflict | None) -> None:
        """Stop serving, and forget where the log ends."""
        if self.role is Role.ACTIVE:
            how = "had a write refused" if conflict else "was evicted"
            self.guest.report(REFUSED, f"{how} and is no longer active in {self._title}")
            self._poll_s = -math.inf
        self.role, self._complete, self._served = Role.JOINING, False, False
        self._turns.drop()

    def _has_turn(self) -> bool:
        """Return whether it may write entries; otherwise ask for that."""
        if not self._cluster.together or self._turns.granted_by is not None:
            return True
        self._complete = False
        self._turns.request(self._others, self.log.next_offset)
        return False

    async def _serve(self) -> None:
        """Read what others have written, and then write the waiting entries behind it."""
        if not self._has_turn():  # it was given up while this waited for the lock
            return
        if not self._complete:
            reservation = await self._disk.read_more(self.log)
            if reservation is None or not self._has_asked_all(reservation):
                return
            self._complete = True
        blocks = self._waiting.next_blocks(self.log, self.guest.volume().size_bytes)
        if blocks:
            await self._write(self._disk.admit(self.log, blocks))
        self._waiting.acknowledge(self.log)
        self._turns.note_served()

    def _has_asked_all(self, reservation: Reservation) -> bool:
        """Return whether no member has joined since this one asked; later ones have to ask it."""
        asked = self._turns.granted_by
        if asked is None or reservation.keys.keys() <= {self._vm, *asked}:
            return True
        self._turns.drop()
        self._poll_s = -math.inf
        return False

    async def _write(self, blocks: Sequence[LedgerBlock] = ()) -> None:
        """Write a sign of life, with entries if there are any."""
        if not self._disk.settled:
            self._complete = False  # an unanswered write may have taken effect
        sent_s = self._clock.now()
        await self._disk.write(self.takeovers, blocks)
        self._sign_s, self._written_s = sent_s + SIGN_S, self._clock.now()
        if blocks:
            self._full_s = -math.inf
        for offset, size_bytes, _, data in blocks:
            self.log.restore(offset, size_bytes, data)

    def _note_no_room(self) -> None:
        self._full_s = self._clock.now()

    def _note_interruption(self) -> None:
        """Suspect nobody for a time in which the array may have been away for all."""
        self._silences.note_failure()
        self._turns.forget_silence()

    async def _pause(self) -> None:
        if self.guest.works():
            await self._clock.sleep(RETRY_S)

    def _not_active(self) -> FusionError:
        return FusionError(f"{self.guest.copy} is not active in {self._title}")

    @property
    def _title(self) -> str:
        return f"guest cluster {self._cluster.name}"
