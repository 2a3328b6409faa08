"""Black boxes of hosts: from their files, from the VRM's database, and from arrays."""

from __future__ import annotations

import math
import struct
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from urllib.parse import quote

from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy
from cluster.telemetry.black_boxes import rows, run_folder, text
from cluster.telemetry.black_boxes.choice import distinct
from cluster.tools.support.collection.entries import Entry, Topic
from cluster.tools.support.collection.folder import BLACK_BOXES, Folder
from cluster.tools.support.collection.period import Period
from fusion.base.names import format_names

#: With more boxes than this, those without an incident have only their last seconds.
_MOST_WHOLE = 50
_LAST_S = 3.0

#: A box that ends this long before the others belongs to a host that no longer runs.
_BEHIND_S = 3.0

#: Shorter pauses of hosts are usual on a busy machine.
_HANG_S = 3.0


def read_black_boxes(run: Path, database: Path | None, folder: Folder) -> list[BlackBoxCopy]:
    """Return the boxes in the folder of a run, and those in the ``database`` of its VRM."""
    found = run_folder.read_files(run)
    if database is not None:
        found.MergeFrom(run_folder.read_stored(database))
    for sentence in found.missing:
        folder.miss(f"{BLACK_BOXES}/", sentence)
    return [*found.copies]


def write_black_boxes(
    copies: Iterable[BlackBoxCopy], hosts: Sequence[str], period: Period, folder: Folder
) -> list[Entry]:
    """Write each box as JSON and as text; return the hangs and errors that they show."""
    by_host: dict[str, list[BlackBoxCopy]] = defaultdict(list)
    for copy in copies:
        by_host[copy.host].append(copy)
    if without := [host for host in hosts if host not in by_host]:
        folder.miss(f"{BLACK_BOXES}/", f"none found for {format_names(without, 50)}")
    boxes = [box for each in by_host.values() for box in distinct(each)]
    newest_s = max((box.journal.until_s for box in boxes), default=0.0)
    entries: list[Entry] = []
    shortened = 0
    for box in boxes:
        journal = box.journal
        is_last = box.incarnation == max(each.incarnation for each in by_host[box.host])
        if not is_last and max(journal.until_s, box.loss.found_s) < period.from_s:
            continue
        entries += _entries(box)
        ended = journal.until_s < newest_s - _BEHIND_S * period.speed
        if ended and box.HasField("journal"):
            last = f"black box of {box.host}: the last row of incarnation {box.incarnation}"
            entries.append(Entry(journal.until_s, Topic.WARNING, last))
        incident = ended or box.HasField("loss") or journal.pauses or journal.events
        whole = bool(incident) or len(boxes) <= _MOST_WHOLE
        shortened += not whole
        if BLACK_BOXES in folder.parts:
            _write(box, math.inf if whole else _LAST_S, folder)
    if shortened and BLACK_BOXES in folder.parts:
        why = f"{shortened} boxes without an incident were trimmed to their last {_LAST_S:g} s"
        folder.miss(f"{BLACK_BOXES}/", why)
    return entries


def _write(box: BlackBoxCopy, last_s: float, folder: Folder) -> None:
    until_s = box.journal.until_s or box.loss.found_s
    name = f"{BLACK_BOXES}/{quote(box.host, safe='')}.{box.incarnation}.at-{until_s:.0f}s"
    if (folder.path / f"{name}.json").exists():
        name += f".{quote(box.source, safe='')}"
    try:
        (document,) = folder.redaction.documents([rows.document(box, last_s)])
        folder.write_text(f"{name}.txt", text.text(document))
    except (LookupError, ValueError, struct.error) as error:
        folder.miss(name, f"damaged ({error})")
    else:
        folder.write_rows(f"{name}.json", [document])


def _entries(box: BlackBoxCopy) -> Iterator[Entry]:
    source = f"black box of {box.host}"
    for pause in box.journal.pauses:
        lasted_s = pause.until_s - pause.from_s
        hang = f"{source}: the host hung for {lasted_s:.1f} s"
        topic = Topic.FAULT if lasted_s >= _HANG_S else Topic.WARNING
        yield Entry(pause.from_s, topic, hang, pause.until_s)
    for event in box.journal.events:
        if event.traceback:
            error = event.traceback.strip().rpartition("\n")[2]
            yield Entry(event.at_s, Topic.ERROR, f"{source}: {event.message}; {error}")
