"""Journals of processes, and their division into the black boxes of single hosts."""

from __future__ import annotations

import struct
import zlib
from collections.abc import Collection, Sequence
from enum import StrEnum

from google.protobuf.message import DecodeError, Message

from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy, BlackBoxJournal
from fusion.errors import InvalidInput

Journal = BlackBoxJournal

#: Seconds for which a host ran that its file has, and that each renewal has.
FILE_S, RENEWAL_S = 60.0, 10.0

#: Incarnations of a host whose boxes are kept, in files and on arrays.
INCARNATIONS = 3

#: Instant of something that did not happen.
NEVER = -1.0

#: Size of one figure of the loads.
FIGURE_BYTES = 4

#: An encoded journal begins with the tag and the value of ``until_s``.
_BEGINNING = struct.Struct("<Bd")
_UNTIL_TAG = 9

#: Fields with instants.
_INSTANTS = (
    *("until_s", "from_s", "at_s", "since_s", "load_s"),
    *("vrm_answer_s", "peer_answer_s", "answered_s", "lease_until_s"),
)

#: Size up to which older entries are unpacked.
_MOST_BYTES = 1 << 26


class Source(StrEnum):
    """Place from which a copy was read."""

    HOST = "host"
    FILE = "file"
    VRM = "vrm"
    ARRAY = "array"


def end_of(encoded: bytes) -> float:
    """Return ``until_s`` of a journal without decoding the rest."""
    if len(encoded) < _BEGINNING.size:
        return 0.0
    tag, until_s = _BEGINNING.unpack_from(encoded)
    return until_s if tag == _UNTIL_TAG else 0.0


def copies_in(
    encoded: bytes, hosts: Collection[str] | None, source: Source, origin: str = ""
) -> list[BlackBoxCopy]:
    """Return the box of each incarnation of ``hosts`` (``None``: all) that a journal has.

    Raises ``InvalidInput`` if it is damaged.
    """
    try:
        journal = Journal.FromString(encoded)
        older = zlib.decompressobj().decompress(journal.older_hosts, _MOST_BYTES)
        entries = [*Journal.FromString(older).hosts, *journal.hosts]
    except (DecodeError, zlib.error) as error:
        raise InvalidInput(f"the black box is damaged ({error})") from error
    by_host: dict[str, list[Journal.Host]] = {}
    for entry in entries:
        if hosts is None or entry.name in hosts:
            by_host.setdefault(entry.name, []).append(entry)
    events: dict[str, list[Journal.Event]] = {host: [] for host in by_host}
    for event in journal.events:
        for host in (event.host,) if event.host else by_host:
            events.get(host, []).append(event)
    return [
        BlackBoxCopy(host=host, incarnation=number, source=source, origin=origin, journal=part)
        for host, its in by_host.items()
        for number in dict.fromkeys(entry.incarnation for entry in its)
        if number and (part := _part(journal, its, events[host], number)) is not None
    ]


def _part(
    journal: Journal,
    entries: Sequence[Journal.Host],
    events: Sequence[Journal.Event],
    incarnation: int,
) -> Journal | None:
    """Return the journal of one incarnation of a host, unless that ended before ``journal``."""
    places = [place for place, entry in enumerate(entries) if entry.incarnation == incarnation]
    own, later = [entries[place] for place in places], entries[places[-1] + 1 :]
    from_s = max(journal.from_s, own[0].since_s)
    until_s = later[0].at_s if later else journal.until_s
    if until_s < from_s:
        return None
    # Loads from the instant at which it lost its power are not its own.
    count = sum(at_s < until_s for at_s in journal.load_s) if later else len(journal.load_s)
    part = Journal(
        until_s=until_s,
        from_s=from_s,
        step_s=journal.step_s,
        arrays=journal.arrays,
        load_s=journal.load_s[:count],
        used_mhz=_column(journal.used_mhz, len(journal.load_s), own[0].row, count),
        demand_mhz=_column(journal.demand_mhz, len(journal.load_s), own[0].row, count),
        vrm_answer_s=journal.vrm_answer_s,
        answers=journal.answers,
        peer_answer_s=journal.peer_answer_s,
        peer=journal.peer,
        hosts=own,
        events=[event for event in events if from_s <= event.at_s <= until_s],
        pauses=[one for one in journal.pauses if from_s < one.until_s <= until_s],
    )
    for entry in part.hosts:
        entry.row = 0
    if journal.skipped_s:
        _delay(part, journal.skipped_s)
    return part


def delayed(encoded: bytes, delay_s: float) -> bytes:
    """Return encoded host entries or events, with ``delay_s`` added to their instants."""
    part = Journal.FromString(encoded)
    for entry in part.hosts:
        _delay(entry, delay_s)
    for event in part.events:
        _delay(event, delay_s)
    return part.SerializeToString()


def _delay(message: Message, delay_s: float) -> None:
    """Add ``delay_s`` to all instants in a journal, or in a part of it."""
    for field in message.DESCRIPTOR.fields:
        value = getattr(message, field.name)
        if field.message_type is not None:
            for part in value:
                _delay(part, delay_s)
        elif isinstance(value, float) and field.name in _INSTANTS:
            setattr(message, field.name, value + delay_s)
        elif field.name in _INSTANTS:
            value[:] = [at_s if at_s == NEVER else at_s + delay_s for at_s in value]


def _column(figures: bytes, instants: int, row: int, count: int) -> bytes:
    """Return the first ``count`` figures of the host in ``row``."""
    if not figures or not instants:
        return b""
    hosts, rest = divmod(len(figures), instants * FIGURE_BYTES)
    if rest or row >= hosts:
        raise InvalidInput("the black box is damaged (load data is missing)")
    return memoryview(figures).cast("I")[row::hosts][:count].tobytes()
