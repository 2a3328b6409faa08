"""Pages in messages: all are accounted for, and a sample has real content that is compared."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import replace

import numpy as np

from cluster.roles.agent.migration import codec
from cluster.roles.agent.migration.framing import Data, framed
from cluster.rpc.enumerations import COMPRESSION_OF, COMPRESSIONS
from cluster.rpc.v1 import migration_pb2 as pb
from fusion.arrays import Codes, Ints
from fusion.errors import InvalidInput, Refused
from fusion.hosts.memory import content
from fusion.hosts.memory.layout import layout
from fusion.hosts.memory.ram import PageBatch, ReceivedRam
from fusion.migration.page_cost import cost_of
from fusion.migration.wire import Cost
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content, GuestMemory
from fusion.settings.migration import Compression

#: Pages in a message with data. Each message costs time of its own, while less of a larger one
#: stays in the processor's cache during copies: 2 MiB are the fastest size.
DATA_PAGES = 512
MESSAGE_BYTES = DATA_PAGES * PAGE_BYTES

#: Real data accounted for at once, which costs the same for one page as for thousands.
DATA_BYTES = 32 << 20
#: Real data compressed at once, which delays heartbeats: a few milliseconds for this size.
PACKED_DATA_BYTES = MESSAGE_BYTES

_ZERO = CONTENTS.index(Content.ZERO)

#: Largest rounding error of a product of floats that stands for a whole number.
_ROUNDING = 1e-6


class PageWriter:
    """Makes messages from the pages of one VM; ``sample`` is the share with real content."""

    def __init__(self, seed: int, compression: Compression, sample: float) -> None:
        self._seed = seed
        self._compression = compression
        self._sample = sample
        packs = compression is not Compression.NONE
        self._data_bytes = PACKED_DATA_BYTES if packs else DATA_BYTES

    def pages_at_most(self, accounted_bytes: float) -> int:
        """Return the number of pages to send at once, for up to ``accounted_bytes``."""
        if self._sample > 0:
            accounted_bytes = min(accounted_bytes, self._data_bytes / self._sample)
        return max(1, int(min(accounted_bytes, 1 << 62) / PAGE_BYTES))

    def write(self, round_number: int, part: PageBatch) -> tuple[pb.Pages, Iterable[bytes], Cost]:
        """Return ``part`` as a message, the serialised messages with its data, and the cost of all.

        Data without compression is made when it is read.
        """
        cost = cost_of(part, self._compression)
        counts = sampled(part.pages, part.content, self._sample)
        message = pb.Pages(
            round=round_number,
            group=part.group.tolist(),
            version=part.version.tolist(),
            pages=part.pages.tolist(),
            compression=COMPRESSIONS[self._compression],
            data_pages=counts.tolist() if counts.any() else (),
        )
        made = _made(self._seed, message, part.content)
        data: Iterable[bytes] = map(framed, made)
        if self._compression is not Compression.NONE and message.data_pages:
            packed = [codec.pack(b"".join(pieces), self._compression) for pieces in made]
            data = [framed((each,)) for each in packed]
            cost = self._as_packed(part, counts, cost, sum(map(len, packed)))
        message.raw_bytes, message.wire_bytes = cost.raw_bytes, cost.wire_bytes
        return message, data, cost

    def _as_packed(self, part: PageBatch, counts: Ints, cost: Cost, packed_bytes: int) -> Cost:
        """Return ``cost`` with its payload scaled by the measured compression of the sample."""
        made = PageBatch(part.group, part.version, counts, part.content)
        figured_bytes = cost_of(made, self._compression).payload_bytes
        payload_bytes = cost.payload_bytes * packed_bytes / figured_bytes
        return replace(cost, wire_bytes=cost.framing_bytes + round(payload_bytes))


class PageReader:
    """Receives the pages of one VM, and compares those with real content."""

    def __init__(self, seed: int, memory: GuestMemory, memory_bytes: int) -> None:
        self._seed = seed
        self._content = layout(memory, memory_bytes).content
        self._compression = Compression.NONE
        self._made: Iterator[list[memoryview]] = iter(())
        self._due_pages = 0
        self.ram = ReceivedRam(len(self._content))
        self.messages = 0  # messages with pages, complete with their data
        self.checked_pages = 0

    @property
    def awaits_data(self) -> bool:
        """Return whether data of the last pages is still to come."""
        return self._due_pages > 0

    def read(self, message: pb.Pages) -> None:
        """Receive pages. Raises ``FusionError`` if they cannot belong to this memory."""
        self.ram.take_in(message.group[:], message.version[:], message.pages[:])
        if message.data_pages:
            self._expect(message)
        if message.data:
            self.compare(Data(message.data, 0))
            return
        self.messages += not self.awaits_data

    def _expect(self, message: pb.Pages) -> None:
        """Expect the data of ``message`` next."""
        if len(message.data_pages) != len(message.group):
            raise InvalidInput("data_pages: needs one number per group")
        compression = COMPRESSION_OF.get(message.compression)
        if compression is None:
            raise InvalidInput(f"compression: unknown value {message.compression}")
        self._compression = compression
        self._made = _made(self._seed, message, self._content[message.group[:]])
        self._due_pages = sum(message.data_pages)

    def compare(self, packed: Data) -> None:
        """Compare the next data with its expected content. Raises ``FusionError`` if it differs."""
        if not self.awaits_data:
            raise InvalidInput("data arrived without its pages")
        pages = min(DATA_PAGES, self._due_pages)
        data = codec.unpack(packed, self._compression, pages * PAGE_BYTES)
        at = data.start
        for piece in next(self._made):
            if not data.inside.startswith(piece, at):  # compares without a copy
                raise Refused("pages were corrupted in transit; the copy is unusable")
            at += len(piece)
        self._due_pages -= pages
        self.messages += not self.awaits_data
        self.checked_pages += pages


def _made(seed: int, message: pb.Pages, contents: Codes) -> Iterator[list[memoryview]]:
    """Yield the content of each data message that belongs to ``message``, in pieces."""
    pieces: list[memoryview] = []
    room = MESSAGE_BYTES
    for row, count in enumerate(message.data_pages):
        if not count:
            continue
        kind = CONTENTS[contents[row]]
        for run in content.runs(seed, message.group[row], message.version[row], kind, count):
            start = 0
            while start < len(run):
                piece = run[start : start + room]
                pieces.append(piece)
                start += len(piece)
                room -= len(piece)
                if not room:
                    yield pieces
                    pieces, room = [], MESSAGE_BYTES
    if pieces:
        yield pieces


def sampled(pages: Ints, contents: Codes, share: float) -> Ints:
    """Return the number of pages in each row with real content: ``share`` of the non-zero ones.

    The sum is rounded up. Sampled pages are adjacent, one full message at a time, as all pages
    would be: compression depends on similarities between neighbours.
    """
    wanted = np.where(contents == _ZERO, 0, pages)
    if share >= 1:
        return wanted
    upto = np.cumsum(wanted)
    filled = int(upto[-1])
    taken = math.ceil(filled * share - _ROUNDING)
    if taken <= 0:
        return np.zeros_like(wanted)
    runs = -(-taken // DATA_PAGES)
    run = np.arange(runs)
    before = run * taken // runs  # pages that are in earlier runs
    length = np.diff(before, append=taken)
    start = before + (2 * run + 1) * (filled - taken) // (2 * runs)  # with equal gaps
    last = np.maximum(np.searchsorted(start, upto, side="right") - 1, 0)
    made: Ints = before[last] + np.clip(upto - start[last], 0, length[last])
    return np.diff(made, prepend=0)
