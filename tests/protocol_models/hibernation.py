"""Hibernation and wake, beside high availability, stop, migration, deletion and other orders.

Hosts 0 and 1 can have the VM, which host 0 runs at first. Its home array decides who has it, and it
has a volume on another one. Entries of its clients are in memory, or also on disk.

What is not a variable, and why:

- Delay, partition, pause. Any party may do nothing for as long as it likes, and what was sent may
  be applied at any later time, or never.
- Restart of the VRM. It has no state but its store, so that is delay. Without ``epochs-first`` it
  forgets what it has sent.
- Restart of an array. What it answers is durable, so that is delay, too. Without ``grant-durable``
  and ``image-durable`` it loses something.
- Leases. A restart from disk waits until older leases have ended, so it silences all older copies.

Not modelled: protected VMs, whose pair ends first, and moves of the home array.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from tests.protocol_models.engine import Model, Rule, Step


class Config(NamedTuple):
    """Bounds of a search. ``entries`` has a letter for each: only in memory (r), or on disk (d).

    The others are the numbers of faults and of orders.
    """

    entries: str
    crashes: int = 0
    verdicts: int = 0  # hosts that are wrongly judged dead
    hibernate: int = 1
    wake: int = 1
    start: int = 0
    delete: int = 0
    migrate: int = 0
    stop: int = 0
    elsewhere: bool = False  # the image is on another array, so the home array cannot count parts
    overlap: bool = False  # orders are accepted although another one is under way


class Run(NamedTuple):
    """Copy of the guest on a host."""

    host: int
    epoch: int
    phase: str  # run | save | ask | back | load | take | boot
    memory: tuple[int, ...]  # entries
    image: int = 0  # epoch of the image that it writes or reads
    other: int = 0  # epoch to go on at: after giving up a hibernation, or after a wake
    parts: int = 0  # of the image that it reads, of 2


class Image(NamedTuple):
    epoch: int
    memory: tuple[int, ...]
    disk: tuple[int, ...]
    parts: int


class State(NamedTuple):
    home: int  # epoch at the home array: the only truth
    data: int  # epoch at the array of the data volume
    disk: tuple[int, ...]
    deleted: bool
    images: tuple[Image, ...]
    runs: tuple[Run, ...]
    asks: frozenset[
        tuple[int, int]
    ]  # hand-overs (from, to) that were sent: may be applied any time
    writes: frozenset[tuple[int, int]]  # (epoch, entry) on their way to the data volume
    commands: frozenset[tuple]  # of the VRM to hosts, not yet delivered
    kinds: tuple[tuple[str, int], ...]  # the VRM's store: for each epoch its purpose and host
    order: tuple  # the VRM's store: the order under way, and its epochs
    seen: tuple[int, ...]  # acknowledged to clients
    sent: int  # requests of clients so far
    gone: frozenset[int]  # epochs whose copy crashed, or was wrongly judged dead
    excuse: bool  # the last owner is one of them: a boot may lose entries in memory, and reports it
    used: frozenset[int]  # images from which a guest ran
    left: Config  # faults and orders that may still come
    forgot: bool
    stopped: bool  # an operator was told that the VM is stopped


class Hibernation(Model):
    """One VM, whose epochs the VRM reserves in rising order."""

    RULES: ClassVar = {
        "epochs-first": Rule(
            "the VRM stores epochs and their purpose before it sends them",
            "cluster/roles/vrm/inventory/image_orders.py:ImageOrderLog.begin",
        ),
        "epoch-per-attempt": Rule(
            "every attempt to start or wake has an epoch of its own",
            "cluster/roles/vrm/inventory/epochs.py:VmEpochs.reserve_epochs",
        ),
        "command-epoch": Rule(
            "an order to a host names the epoch of the copy that it means",
            "cluster/roles/agent/hibernation/orders.py:ImageOrders.hibernate",
            "wakes",
        ),
        "pause-first": Rule(
            "the guest is paused before its memory is written, and until the decision",
            "cluster/roles/agent/vms/vm_copies.py:VmCopies.hibernate",
        ),
        "drain": Rule(
            "no write is in flight when the memory is written; one without an answer is in it",
            "cluster/roles/agent/vms/ledgers/writer.py:LedgerWriter.wait_for_writes",
        ),
        "commit-complete": Rule(
            "the home array commits only an image of which it has all parts",
            "cluster/roles/storage/memory_image_controller.py:MemoryImageController.lacks_parts",
        ),
        "image-durable": Rule(
            "parts of the image are durable before the commit",
            "cluster/roles/storage/memory_image_controller.py:MemoryImageController.write",
        ),
        "grant-durable": Rule(
            "the home array stores a hand-over before it answers",
            "cluster/roles/storage/controller.py:Controller.hand_over",
            "ram",
        ),
        "abort-by-array": Rule(
            "a host that gives up hibernating asks the array for the VM",
            "cluster/roles/agent/hibernation/hibernating.py:Hibernation._take_back",
        ),
        "own-change": Rule(
            "while its own change is undecided, a host ignores that its old epoch is barred",
            "cluster/roles/agent/vms/vm_copy.py:VmCopy.changes_owner",
        ),
        "load-first": Rule(
            "a waking host has read the whole image before it asks for the VM",
            "cluster/roles/agent/hibernation/waking.py:Wake._read_image",
        ),
        "wake-by-array": Rule(
            "the guest wakes after the hand-over from the epoch of its image was granted",
            "cluster/roles/agent/hibernation/waking.py:Wake._take_over",
        ),
        "open-after-grant": Rule(
            "a waking host opens other arrays at its epoch only after that grant",
            "cluster/roles/agent/hibernation/waking.py:Wake._take_over",
            "wakes",
        ),
        "open-all": Rule(
            "a waking host opens all arrays at its epoch before the guest runs",
            "cluster/roles/agent/migration/arrival.py:resume",
            "disk",
        ),
        "clean-later": Rule(
            "an image is deleted when the epoch of the VM is above that of the image",
            "cluster/roles/storage/memory_image_controller.py:MemoryImageController.drop_older",
        ),
        "ha-conditional": Rule(
            "a restart from disk begins with a hand-over from the epoch that was judged dead",
            "cluster/roles/vrm/hibernation/procedure.py:ImageProcedure._take_from_host",
            "ram",
        ),
        "earlier-wake": Rule(
            "a VM that was given to the host of an earlier wake goes on there",
            "cluster/roles/vrm/hibernation/procedure.py:ImageProcedure._wake_outcome",
            "ram-twice",
        ),
        "start-wakes": Rule(
            "'start' of a hibernated VM wakes it",
            "cluster/roles/vrm/api/service.py:VrmService._wakes",
        ),
        "stop-waits": Rule(
            "a VM is not stopped while an array decides who has it",
            "cluster/roles/vrm/vms/migration_check.py:check_not_migrating",
            "stop",
        ),
        "deletion-final": Rule(
            "an array that has deleted the volumes of a VM gives it to nobody",
            "fusion/storage/locks.py:Locks.forbid",
            "delete",
        ),
    }
    CONFIGS: ClassVar = {
        "basic": Config("rd", crashes=1, verdicts=1, start=1),
        "delete": Config("r", crashes=1, verdicts=1, delete=1),
        "migrate": Config("rr", crashes=1, migrate=1),
        "twice": Config("rr", crashes=1, hibernate=2, wake=2),
        "ram": Config("r"),
        "ram-twice": Config("r", verdicts=1, wake=2),
        "wakes": Config("d", verdicts=1),
        "disk": Config("d", hibernate=2),
        "elsewhere": Config("r", crashes=1, verdicts=1, elsewhere=True),
        "overlap": Config("r", verdicts=1, wake=2, overlap=True),
        "stop": Config("r", crashes=1, verdicts=1, stop=1),
        "crashes": Config("d", crashes=2, verdicts=1),
    }

    config: Config

    def first(self) -> State:
        none: frozenset = frozenset()
        return State(
            home=1,
            data=1,
            disk=(),
            deleted=False,
            images=(),
            runs=(Run(0, 1, "run", ()),),
            asks=none,
            writes=none,
            commands=none,
            kinds=(("", 0), ("run", 0)),
            order=(),
            seen=(),
            sent=0,
            gone=none,
            excuse=False,
            used=none,
            left=self.config,
            forgot=False,
            stopped=False,
        )

    def steps(self, s: State) -> Iterator[Step]:
        for run in s.runs:
            name = f"host {run.host}"
            yield from self.guest(s, run, name)
            yield from self.hibernate(s, run, name)
            yield from self.give_up(s, run, name)
            yield from self.find_barred(s, run, name)
            yield from self.read_image(s, run, name)
            yield from self.wake(s, run, name)
            yield from self.boot(s, run, name)
        yield from self.home_array(s)
        yield from self.data_array(s)
        yield from self.images(s)
        yield from self.vrm(s)
        yield from self.deliver(s)
        yield from self.faults(s)

    # --- Helpers

    def image(self, s: State, epoch: int) -> Image | None:
        return next((image for image in s.images if image.epoch == epoch), None)

    def with_image(self, s: State, image: Image) -> tuple[Image, ...]:
        return tuple(sorted([*(i for i in s.images if i.epoch != image.epoch), image]))

    def with_run(self, s: State, run: Run, new: Run | None) -> State:
        """Return the state with ``new`` in place of a copy."""
        runs = list(s.runs)
        runs.remove(run)
        return s._replace(runs=tuple(sorted([*runs, new] if new else runs)))

    def durable(self, entries: tuple[int, ...]) -> tuple[int, ...]:
        return tuple(entry for entry in entries if self.config.entries[entry] == "d")

    def kind(self, s: State, epoch: int) -> str:
        """Return what the VM is at an epoch."""
        return s.kinds[epoch][0] if epoch < len(s.kinds) else ""

    def lives(self, s: State, host: int, *epochs: int) -> bool:
        return any(r.host == host and (r.epoch in epochs or r.other in epochs) for r in s.runs)

    def less(self, s: State, what: str) -> State:
        """Count a fault or an order that has come."""
        return s._replace(left=s.left._replace(**{what: getattr(s.left, what) - 1}))

    def own(self, s: State, epoch: int) -> State:
        """Change the epoch at the home array."""
        gone = frozenset(each for each in s.gone if each >= epoch)
        kept = self.kind(s, epoch) == "image" or any(run.other == epoch for run in s.runs)
        excuse = not kept and (s.excuse or s.home in s.gone)
        return s._replace(home=epoch, gone=gone, excuse=excuse)

    # --- Hosts

    def guest(self, s: State, run: Run, name: str) -> Iterator[Step]:
        running = ("run",) if self.has["pause-first"] else ("run", "save", "ask")
        if run.phase not in running:
            return
        if s.sent < len(self.config.entries):
            entry = s.sent
            sent = self.with_run(s, run, run._replace(memory=(*run.memory, entry)))
            sent = sent._replace(sent=entry + 1)
            if self.config.entries[entry] == "r":
                after = sent._replace(seen=(*s.seen, entry))
                yield Step(f"{name} acknowledges entry {entry} from memory", after, False)
            else:
                after = sent._replace(writes=s.writes | {(run.epoch, entry)})
                yield Step(f"{name} sends the write of entry {entry}", after, False)
        for entry in self.durable(run.memory):
            if entry in s.disk and entry not in s.seen and (run.epoch, entry) not in s.writes:
                after = s._replace(seen=tuple(sorted((*s.seen, entry))))
                yield Step(f"{name} acknowledges entry {entry} from disk", after, False)

    def hibernate(self, s: State, run: Run, name: str) -> Iterator[Step]:
        if run.phase != "save":
            return
        old = self.image(s, run.image) or Image(run.image, run.memory, s.disk, 0)
        if old.parts < 2:
            image = old._replace(parts=old.parts + 1)
            after = s._replace(images=self.with_image(s, image))
            yield Step(f"{name} writes part {image.parts} of image {run.image}", after, True)
        if old.parts == 2 or not self.has["commit-complete"]:
            after = self.with_run(s, run, run._replace(phase="ask"))
            after = after._replace(asks=s.asks | {(run.epoch, run.image)})
            yield Step(f"{name} requests {run.epoch} -> {run.image}", after, True)

    def give_up(self, s: State, run: Run, name: str) -> Iterator[Step]:
        """Let a guest go on that was to hibernate."""
        if run.phase in ("save", "ask"):
            if self.has["abort-by-array"]:
                after = self.with_run(s, run, run._replace(phase="back"))
                after = after._replace(asks=s.asks | {(run.epoch, run.other)})
                yield Step(f"{name} gives up: requests {run.epoch} -> {run.other}", after, False)
            elif s.home == run.epoch:
                after = self.with_run(s, run, run._replace(phase="run", image=0))
                yield Step(f"{name} gives up: resumes at epoch {run.epoch}", after, False)
        if run.phase == "back" and s.home == run.other:
            if not self.has["own-change"]:
                after = self.with_run(s, run, None)
                yield Step(f"{name} finds epoch {run.epoch} barred: drops", after, True)
            after = self.with_run(s, run, Run(run.host, run.other, "run", run.memory))
            after = after._replace(data=max(s.data, run.other))
            yield Step(f"{name} has the grant and resumes at epoch {run.other}", after, True)

    def find_barred(self, s: State, run: Run, name: str) -> Iterator[Step]:
        undecided = run.phase == "back" and s.home == run.other
        if run.phase in ("run", "save", "ask", "back") and s.home > run.epoch and not undecided:
            after = self.with_run(s, run, None)
            yield Step(f"{name} finds epoch {run.epoch} barred: drops", after, True)

    def read_image(self, s: State, run: Run, name: str) -> Iterator[Step]:
        if run.phase != "load":
            return
        if not self.has["open-after-grant"] and s.data < run.other:
            after = s._replace(data=run.other)
            yield Step(f"{name} opens the data array at epoch {run.other}", after, True)
        image = self.image(s, run.image)
        if s.home > run.image or image is None:
            yield Step(f"{name} cannot wake it: drops", self.with_run(s, run, None), True)
        elif run.parts < 2:
            read = run._replace(parts=run.parts + 1, memory=image.memory)
            yield Step(f"{name} reads part {read.parts}", self.with_run(s, run, read), True)
        if run.parts == 2 or not self.has["load-first"]:
            if self.has["wake-by-array"]:
                after = self.with_run(s, run, run._replace(phase="take"))
                after = after._replace(asks=s.asks | {(run.image, run.other)})
                yield Step(f"{name} requests {run.image} -> {run.other}", after, True)
            else:
                yield self.woken(s, run, name)

    def wake(self, s: State, run: Run, name: str) -> Iterator[Step]:
        if run.phase == "take" and s.home == run.other:
            yield self.woken(s, run, name)
        elif run.phase == "take" and s.home > run.image:
            yield Step(f"{name} is refused: drops", self.with_run(s, run, None), True)

    def woken(self, s: State, run: Run, name: str) -> Step:
        label = f"{name} wakes the guest from image {run.image} at epoch {run.other}"
        if run.parts < 2 and self.image(s, run.image) is None:
            return Step(label, "ENTRY LOST: the image is gone before it was read", True)
        if run.image in s.used:
            return Step(label, f"IMAGE {run.image} USED TWICE", True)
        after = self.with_run(s, run, Run(run.host, run.other, "run", run.memory))
        after = after._replace(
            data=max(s.data, run.other) if self.has["open-all"] else s.data,
            home=s.home if self.has["wake-by-array"] else max(s.home, run.other),
            used=s.used | {run.image},
        )
        return Step(label, after, True)

    def boot(self, s: State, run: Run, name: str) -> Iterator[Step]:
        if run.phase != "boot":
            return
        label = f"{name} boots the guest at epoch {run.epoch}"
        if s.home != run.epoch or s.data > run.epoch:
            yield Step(f"{name} is refused: drops", self.with_run(s, run, None), True)
        elif not set(self.durable(s.seen)) <= set(s.disk):
            yield Step(label, "DURABLE ENTRY LOST", True)
        elif not s.excuse and not set(s.seen) <= set(s.disk):
            found = f"ENTRY LOST: {s.seen} was acknowledged, a boot finds {s.disk}"
            yield Step(label, found, True)
        else:
            after = s._replace(
                runs=(run._replace(phase="run", memory=s.disk),),  # older leases have ended
                data=run.epoch,
                seen=tuple(entry for entry in s.seen if entry in s.disk),
                excuse=False,
            )
            yield Step(label, after, True)

    # --- Arrays

    def home_array(self, s: State) -> Iterator[Step]:
        for old, new in sorted(s.asks):
            if s.home == old and new > old and self.may_grant(s, new):
                yield Step(f"home array grants {old} -> {new}", self.own(s, new), True)
            if s.home == new and not self.has["grant-durable"] and not s.forgot:
                after = s._replace(home=old, asks=s.asks - {(old, new)}, forgot=True)
                yield Step(f"home array restarts without {old} -> {new}", after, False)

    def may_grant(self, s: State, epoch: int) -> bool:
        if self.kind(s, epoch) != "image" or not self.has["commit-complete"]:
            return True
        image = self.image(s, epoch)
        return self.config.elsewhere or (image is not None and image.parts == 2)

    def data_array(self, s: State) -> Iterator[Step]:
        for epoch, entry in sorted(s.writes):
            rest = s._replace(writes=s.writes - {(epoch, entry)})
            if epoch == s.data:
                after = rest._replace(disk=tuple(sorted((*s.disk, entry))))
                yield Step(f"data array applies entry {entry} at epoch {epoch}", after, True)
            elif epoch < s.data:
                yield Step(f"data array refuses entry {entry}", rest, True)

    def images(self, s: State) -> Iterator[Step]:
        for image in s.images:
            passed = s.home > image.epoch
            if not self.has["clean-later"] and image.parts == 2:
                passed = passed or any(r.image == image.epoch and r.parts == 2 for r in s.runs)
            if passed:
                after = s._replace(images=tuple(each for each in s.images if each != image))
                yield Step(f"image {image.epoch} is deleted", after, True)
            if not self.has["image-durable"] and not s.forgot and image.parts:
                less = self.with_image(s, image._replace(parts=image.parts - 1))
                after = s._replace(images=less, forgot=True)
                yield Step("home array restarts: a part is gone", after, False)

    # --- The VRM: orders

    def vrm(self, s: State) -> Iterator[Step]:
        new = len(s.kinds)
        kind, host = s.kinds[s.home] if s.home < new else ("", 0)
        decides = bool(s.order) and s.order[0] in ("hibernate", "wake")
        if kind == "run":
            yield from self.order_stop(s, host, decides)
        if not s.order or (self.config.overlap and decides):
            if kind == "run" and not s.stopped:
                yield from self.order_hibernation(s, host)
                yield from self.order_migration(s)
                yield from self.supervise(s, host, s.home, "the VM's host")
            if kind == "image" and not s.deleted:
                yield from self.order_wake(s)
                yield from self.order_start(s)
            if kind == "image" and s.left.delete:
                after = s._replace(kinds=(*s.kinds, ("dead", 0)), order=("delete", new))
                yield Step("an operator deletes the VM", self.less(after, "delete"), False)
        if s.order:
            yield from getattr(self, f"follow_{s.order[0]}")(s)

    def order_stop(self, s: State, host: int, decides: bool) -> Iterator[Step]:
        if s.left.stop and (not s.order or (decides and not self.has["stop-waits"])):
            runs = tuple(run for run in s.runs if run.host != host)
            after = self.less(s, "stop")._replace(order=(), runs=runs, stopped=True)
            yield Step(f"an operator stops the VM: host {host} ends it", after, False)

    def order_hibernation(self, s: State, host: int) -> Iterator[Step]:
        if s.left.hibernate and self.lives(s, host, s.home):
            image = len(s.kinds)
            after = self.less(s, "hibernate")._replace(
                kinds=(*s.kinds, ("image", host), ("run", host)),
                order=("hibernate", s.home, image, image + 1, host),
                commands=s.commands | {("hibernate", host, s.home, image, image + 1)},
            )
            yield Step(f"VRM orders host {host} to hibernate epoch {s.home}", after, False)

    def order_migration(self, s: State) -> Iterator[Step]:
        for run in s.runs if s.left.migrate else ():
            flying = any(epoch == run.epoch for epoch, _ in s.writes)
            if run.epoch == s.home and run.phase == "run" and not flying:
                new, to = len(s.kinds), 1 - run.host
                after = self.with_run(s, run, Run(to, new, "run", run.memory))
                after = after._replace(kinds=(*s.kinds, ("run", to)), home=new, data=new)
                label = f"the VM migrates to host {to}, epoch {new}"
                yield Step(label, self.less(after, "migrate"), False)

    def order_wake(self, s: State) -> Iterator[Step]:
        for to in (0, 1) if s.left.wake else ():
            after = self.less(self.waking(s, to), "wake")
            label = f"a client's request wakes the VM on host {to}, epoch {len(s.kinds)}"
            yield Step(label, after, False)

    def order_start(self, s: State) -> Iterator[Step]:
        if not s.left.start:
            return
        if self.has["start-wakes"]:
            after = self.less(self.waking(s, 0), "start")
            yield Step("an operator starts the VM: it is woken", after, False)
        else:
            new = len(s.kinds)
            after = s._replace(kinds=(*s.kinds, ("run", 0)), order=("restart", s.home, new, 0))
            after = self.own(self.less(after, "start"), new)
            yield Step(f"an operator starts the VM: it boots, epoch {new}", after, False)

    def waking(self, s: State, to: int) -> State:
        """Return the state after an order to wake the VM on a host."""
        new = len(s.kinds)
        return s._replace(
            kinds=(*s.kinds, ("run", to)),
            order=("wake", s.home, new, to),
            commands=s.commands | {("wake", to, s.home, new)},
        )

    # --- The VRM: the course of orders, and high availability

    def supervise(self, s: State, host: int, epoch: int, what: str) -> Iterator[Step]:
        """Restart the VM from disk if its copy at ``epoch`` is dead, or looks so."""
        if not self.lives(s, host, epoch):
            yield self.restarting(s, host, f"finds {what} dead", True)
        elif s.left.verdicts:
            wrong = self.less(s, "verdicts")._replace(gone=s.gone | {s.home})
            yield self.restarting(wrong, host, f"wrongly judges {what} dead", False)

    def restarting(self, s: State, host: int, why: str, heals: bool) -> Step:
        """Begin a restart: conditional change, fences, end of the leases, boot elsewhere."""
        judged, new, to = s.home, len(s.kinds), 1 - host
        after = s._replace(kinds=(*s.kinds, ("run", to)), order=("restart", judged, new, to))
        if self.has["ha-conditional"]:
            after = after._replace(asks=s.asks | {(judged, new)})
            return Step(f"VRM {why}; requests {judged} -> {new}", after, heals)
        return Step(f"VRM {why}; will fence with epoch {new}", after, heals)

    def follow_hibernate(self, s: State) -> Iterator[Step]:
        _, old, _, back, host = s.order
        if not self.has["ha-conditional"] and not self.lives(s, host, old, back):
            yield self.restarting(s, host, "finds that the host has no copy any more", True)
        if s.home != old:
            yield Step("VRM reads the epoch: the order has ended", s._replace(order=()), True)
        else:
            yield from self.supervise(s, host, old, "the hibernating host")

    def follow_wake(self, s: State) -> Iterator[Step]:
        _, image, own, host = s.order
        done = s._replace(order=())
        if s.home != image:
            if s.home != own and not self.has["earlier-wake"]:
                yield self.restarting(s, host, "takes the VM for lost", True)
            yield Step("VRM reads the epoch: the wake has ended", done, True)
            return
        delivered = not any(name == "wake" and each == own for name, _, *_, each in s.commands)
        if delivered and not self.lives(s, host, own):
            yield Step("VRM finds the waking host dead: the VM stays hibernated", done, True)
            after = self.waking(done, 1 - host)
            yield Step("VRM finds the waking host dead: wakes it on the other", after, False)
        if s.left.verdicts:
            wrong = self.less(done, "verdicts")
            label = "VRM wrongly judges the waking host dead"
            yield Step(f"{label}: the VM stays hibernated", wrong, False)
            yield Step(f"{label}: wakes it on the other", self.waking(wrong, 1 - host), False)

    def follow_delete(self, s: State) -> Iterator[Step]:
        after = s._replace(deleted=True, images=(), order=())
        if self.has["deletion-final"]:
            after = after._replace(home=s.order[1])
        yield Step("arrays delete image and volumes", after, True)

    def follow_restart(self, s: State) -> Iterator[Step]:
        _, judged, own, to = s.order
        if s.home == own:
            yield from self.boot_elsewhere(s, own, to)
        elif s.home < own and not self.has["ha-conditional"]:
            yield Step(f"VRM fences with epoch {own}", self.own(s, own), True)
        elif s.home != judged:
            yield Step("VRM is refused: it judges anew", s._replace(order=()), True)

    def boot_elsewhere(self, s: State, own: int, to: int) -> Iterator[Step]:
        boots = any(run.epoch == own for run in s.runs) or ("boot", to, own) in s.commands
        if any(run.epoch == own and run.phase == "run" for run in s.runs):
            yield Step("VRM finds that the VM runs", s._replace(order=()), True)
        elif not boots and s.data == own and self.has["epoch-per-attempt"]:
            yield self.restarting(s, to, "finds the new host dead", True)
        elif not boots:
            after = s._replace(data=max(s.data, own), commands=s.commands | {("boot", to, own)})
            yield Step(f"VRM fences all, waits for leases, orders host {to} to boot", after, True)

    # --- Messages and faults

    def deliver(self, s: State) -> Iterator[Step]:
        """Deliver the VRM's commands to hosts."""
        for command in sorted(s.commands):
            rest = s._replace(commands=s.commands - {command})
            name, host, *epochs = command
            if name == "hibernate":
                yield from self.deliver_hibernation(s, rest, command)
                continue
            run = Run(host, epochs[0], "boot", ())
            if name == "wake":
                run = Run(host, 0, "load", (), *epochs)
            after = rest._replace(runs=tuple(sorted((*s.runs, run))))
            yield Step(f"host {host} begins to {name}", after, True)

    def deliver_hibernation(self, s: State, rest: State, command: tuple) -> Iterator[Step]:
        _, host, old, image, back = command
        for run in s.runs:
            meant = (run.host, run.epoch) == (host, old) or not self.has["command-epoch"]
            flying = self.has["drain"] and any(epoch == run.epoch for epoch, _ in s.writes)
            if run.phase == "run" and meant and not flying:
                saving = run._replace(phase="save", image=image, other=back)
                yield Step(
                    f"host {run.host} pauses the guest", self.with_run(rest, run, saving), True
                )
        if not self.lives(s, host, old):
            yield Step(f"host {host} refuses to hibernate epoch {old}", rest, True)

    def faults(self, s: State) -> Iterator[Step]:
        for host in (0, 1) if s.left.crashes else ():
            lost = [run for run in s.runs if run.host == host]
            if lost:
                gone = {e for run in lost for e in (run.epoch, run.other) if e >= s.home}
                after = self.less(s, "crashes")._replace(
                    runs=tuple(run for run in s.runs if run.host != host),
                    commands=frozenset(each for each in s.commands if each[1] != host),
                    gone=s.gone | gone,
                )
                yield Step(f"host {host} crashes", after, False)
        if not self.has["epochs-first"] and not s.forgot:
            yield from self.forget(s)

    def forget(self, s: State) -> Iterator[Step]:
        """Restart a VRM that has not stored the epochs of its last order."""
        count = {"wake": 1, "hibernate": 2}.get(s.order[0] if s.order else "", 0)
        if count and len(s.kinds) - count == s.order[2]:
            after = s._replace(kinds=s.kinds[:-count], order=(), forgot=True)
            yield Step("VRM restarts and has forgotten the epochs that it sent", after, False)

    # --- States

    def violation(self, s: State) -> str:
        if s.stopped and self.kind(s, s.home) == "image":
            return "HIBERNATED though an operator was told that it is stopped"
        if s.stopped and any(run.epoch == s.home for run in s.runs):
            return "RUNS though an operator was told that it is stopped"
        running = [run for run in s.runs if run.phase == "run"]
        if len([run for run in running if run.epoch in (s.home, s.data)]) > 1:
            return "TWO RUNNING INSTANCES can change disks"
        if self.kind(s, s.home) == "image" and not s.deleted:
            return self.wrong_image(s, self.image(s, s.home))
        owners = [run for run in running if run.epoch == s.home]
        return self.wrong_guest(s, owners[0]) if owners else ""

    def wrong_image(self, s: State, image: Image | None) -> str:
        """Return what is wrong with the image that the VM is in."""
        if image is None or image.parts < 2:
            return "INCOMPLETE IMAGE is presented as complete"
        if not set(s.seen) <= set(image.memory):
            return f"ENTRY LOST: {s.seen} was acknowledged, the image has {image.memory}"
        if self.durable(image.memory) != s.disk:
            return f"IMAGE AND DISK DIFFER: {self.durable(image.memory)}, {s.disk}"
        return ""

    def wrong_guest(self, s: State, run: Run) -> str:
        """Return what is wrong with the guest that has the VM."""
        if s.deleted:
            return "DELETED THOUGH IN USE"
        if not set(s.seen) <= set(run.memory):
            return f"ENTRY LOST: {s.seen} was acknowledged, the guest has {run.memory}"
        if not set(s.disk) <= set(run.memory):
            return f"NEWER DISK than memory: {s.disk}, {run.memory}"
        flying = {entry for epoch, entry in s.writes if epoch == run.epoch}
        if not set(self.durable(run.memory)) <= set(s.disk) | flying:
            return f"WRITE LOST: memory {run.memory}, disk {s.disk}"
        return ""

    def rests(self, s: State) -> bool:
        if s.order or s.commands or s.writes or any(i.epoch != s.home for i in s.images):
            return False
        if self.kind(s, s.home) == "run" and not s.stopped:
            return [(run.epoch, run.phase) for run in s.runs] == [(s.home, "run")]
        return not s.runs
