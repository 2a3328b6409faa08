"""Linked clones: volumes that read the image of a template, which may be updated and deleted.

One clone is made of image 0, and may get image 1 when an operator starts it. Both images may be
deleted. Messages to the array are applied at any time, which contains delays and restarts of both.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from tests.protocol_models.engine import Model, Rule, Step, put


class Config(NamedTuple):
    """Bounds of a search: numbers of orders and faults."""

    clone: int = 1
    drop: int = 1  # the clone is cancelled, or deleted
    delete: int = 2  # images are deleted
    update: int = 1
    start: int = 2
    crashes: int = 1


class Row(NamedTuple):
    """The clone in the VRM's store, with the images that it refers to; -1: none."""

    status: str  # none | asked | making | stopped | updating | running | dropping
    image: int = -1
    new: int = -1  # that it is to get


class State(NamedTuple):
    images: tuple[str, str]  # the VRM's store: complete | deleting | gone
    there: tuple[bool, bool]  # at the array
    row: Row
    volume: int  # at the array: the image that the clone's volume reads; -1: there is none
    runs: bool
    wrote: bool  # the clone has acknowledged entries in its own blocks
    messages: frozenset[tuple[str, int, int]]  # to the array: request, image, epoch
    barred: bool  # the array was told to drop the clone
    epoch: int  # of the clone at the array
    left: Config  # orders and faults that may still come


class Clones(Model):
    """One linked clone and two images."""

    RULES: ClassVar = {
        "row-first": Rule(
            "the clone's reference to the image is stored before the array has to make it",
            "cluster/roles/vrm/clones/procedure.py:CloneProcedure._set_image",
        ),
        "delete-checks": Rule(
            "an image becomes 'deleting' in a transaction that finds no reference",
            "cluster/roles/vrm/snapshots/snapshots.py:VmSnapshots.delete",
        ),
        "complete-only": Rule(
            "a clone is made, and updated to, only of an image that is complete",
            "cluster/roles/vrm/clones/clones.py:Clones.image_of",
        ),
        "drop-bars": Rule(
            "an array that dropped a clone refuses to make it afterwards",
            "cluster/roles/vrm/clones/copying.py:CloneVolumes.delete",
        ),
        "row-last": Rule(
            "a reference ends when the array has confirmed that the clone is gone",
            "cluster/roles/vrm/clones/images.py:Images.release_deleted",
        ),
        "both-images": Rule(
            "during an update the clone refers to both images",
            "cluster/roles/vrm/clones/updates.py:CloneUpdates._begin",
        ),
        "update-epoch": Rule(
            "the array gives a clone its new image only at the epoch of that start",
            "cluster/roles/storage/snapshot_controller.py:SnapshotController.relink",
        ),
        "update-on-order": Rule(
            "a restart after the loss of a host gives a clone no new image",
            "cluster/roles/vrm/vms/starter.py:VmStarter._update_clones",
        ),
    }
    CONFIGS: ClassVar = {"clone": Config()}

    config: Config

    def first(self) -> State:
        return State(
            images=("complete", "complete"),
            there=(True, True),
            row=Row("none"),
            volume=-1,
            runs=False,
            wrote=False,
            messages=frozenset(),
            barred=False,
            epoch=1,
            left=self.config,
        )

    def steps(self, s: State) -> Iterator[Step]:
        for message in sorted(s.messages):
            rest = s._replace(messages=s.messages - {message})
            yield getattr(self, f"deliver_{message[0]}")(s, rest, *message[1:])
        yield from self.make(s)
        yield from self.drop(s)
        yield from self.start(s)
        yield from self.update(s)
        yield from self.run(s)
        yield from self.delete_images(s)

    def less(self, s: State, what: str) -> State:
        """Count an order or a fault that has come."""
        return s._replace(left=s.left._replace(**{what: getattr(s.left, what) - 1}))

    def usable(self, s: State, image: int) -> bool:
        return s.images[image] == "complete" or not self.has["complete-only"]

    # --- The array

    def deliver_make(self, s: State, rest: State, image: int, _: int) -> Step:
        if s.barred and self.has["drop-bars"]:
            return Step("array refuses to make the clone", rest, True)
        if not s.there[image]:
            return Step("array has no such image", rest, True)
        return Step(f"array makes the clone of image {image}", rest._replace(volume=image), True)

    def deliver_drop(self, _: State, rest: State, *__: int) -> Step:
        return Step("array drops the clone", rest._replace(volume=-1, barred=True), True)

    def deliver_delete(self, s: State, rest: State, image: int, _: int) -> Step:
        after = rest._replace(there=put(s.there, image, False))
        return Step(f"array deletes image {image}", after, True)

    def deliver_update(self, s: State, rest: State, image: int, epoch: int) -> Step:
        if s.volume < 0 or (epoch != s.epoch and self.has["update-epoch"]):
            return Step("array refuses the update", rest, True)
        label = f"array gives the clone image {image}"
        if s.runs:
            return Step(label, "IMAGE CHANGED under a guest", True)
        return Step(label, rest._replace(volume=image, wrote=False), True)

    # --- The clone

    def make(self, s: State) -> Iterator[Step]:
        if s.row.status == "none" and s.left.clone and self.usable(s, 0):
            row = Row("making", 0) if self.has["row-first"] else Row("asked")
            after = self.less(s, "clone")._replace(row=row, messages=s.messages | {("make", 0, 0)})
            yield Step("VRM orders a clone", after, False)
        if s.row.status in ("making", "asked"):
            if s.volume >= 0:
                after = s._replace(row=Row("stopped", 0))
                yield Step("VRM stores that the clone is made", after, True)
            elif ("make", 0, 0) not in s.messages:
                yield Step("VRM is refused: undoes the clone", s._replace(row=Row("none")), True)

    def drop(self, s: State) -> Iterator[Step]:
        message = ("drop", 0, 0)
        if s.row.status in ("making", "stopped") and s.left.drop:
            row = s.row._replace(status="dropping") if self.has["row-last"] else Row("none")
            after = self.less(s, "drop")._replace(row=row, messages=s.messages | {message})
            yield Step("VRM undoes or deletes the clone", after, False)
        if s.row.status == "dropping" and message not in s.messages and s.barred:
            yield Step("VRM forgets the clone", s._replace(row=Row("none")), True)

    def start(self, s: State) -> Iterator[Step]:
        if s.row.status in ("stopped", "running") and s.left.update and self.usable(s, 1):
            after = self.less(s, "update")._replace(row=s.row._replace(new=1))
            yield Step("an operator updates the template", after, False)
        if s.row.status == "stopped" and s.left.start:
            after = self.less(self.started(s), "start")
            yield Step("an operator starts the clone", after, False)

    def started(self, s: State) -> State:
        """Return the state after a start, at a new epoch; an update comes first."""
        epoch, (_, image, new) = s.epoch + 1, s.row
        if new < 0:
            return s._replace(row=Row("running", image), runs=True, epoch=epoch)
        row = Row("updating", image if self.has["both-images"] else new, new)
        return s._replace(row=row, epoch=epoch, messages=s.messages | {("update", new, epoch)})

    def update(self, s: State) -> Iterator[Step]:
        status, image, new = s.row
        if status != "updating":
            return
        if s.volume == new:
            after = s._replace(row=Row("running", new), runs=True)
            yield Step("VRM starts the clone with the new image", after, True)
            return
        after = s._replace(epoch=s.epoch + 1, row=Row("running", image, new), runs=True)
        yield Step("VRM gives the update up; the clone starts as it was", after, False)
        if not any(name == "update" for name, *_ in s.messages):
            yield Step("VRM sends the update again", self.started(s), True)

    def run(self, s: State) -> Iterator[Step]:
        if s.runs and not s.wrote:
            yield Step("the clone acknowledges an entry", s._replace(wrote=True), False)
        if not s.runs or s.row.status != "running":
            return
        after = s._replace(runs=False, row=s.row._replace(status="stopped"))
        yield Step("the clone is stopped", after, False)
        if not s.left.crashes:
            return
        if self.has["update-on-order"] or s.row.new < 0:
            after = self.less(s, "crashes")._replace(epoch=s.epoch + 1)
            yield Step("its host crashes; the VRM restarts the clone", after, False)
        elif s.wrote:
            label = "its host crashes; the VRM restarts it with the new image"
            yield Step(label, "ENTRY LOST: the clone's own blocks are gone", False)

    # --- Images

    def delete_images(self, s: State) -> Iterator[Step]:
        for image, status in enumerate(s.images):
            used = image in s.row[1:] and self.has["delete-checks"]
            message = ("delete", image, 0)
            if status == "complete" and s.left.delete and not used:
                images = put(s.images, image, "deleting")
                after = self.less(s, "delete")
                after = after._replace(images=images, messages=s.messages | {message})
                yield Step(f"VRM deletes image {image}", after, False)
            if status == "deleting" and message not in s.messages:
                after = s._replace(images=put(s.images, image, "gone"))
                yield Step(f"VRM forgets image {image}", after, True)

    # --- States

    def violation(self, s: State) -> str:
        if s.volume >= 0 and not s.there[s.volume] and s.row.status != "dropping":
            return f"DELETED THOUGH IN USE: the clone's volume reads image {s.volume}"
        return ""

    def rests(self, s: State) -> bool:
        exists = s.row.status in ("stopped", "running")
        settled = (exists or s.row.status == "none") and exists == (s.volume >= 0)
        return settled and not s.messages and "deleting" not in s.images
