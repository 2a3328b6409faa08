"""Readers of the stream as networks and browsers have them: slow, gone, or many."""

from __future__ import annotations

import socket
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from cluster.runtime.parties import VRM
from cluster.telemetry.state_history.history import CHUNK
from cluster.tools.console.broadcast import FRAME, MOST_WAITING, WHOLE
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.datacenters import halle
from tests.browser.feeder import Feeder, feeding
from tests.browser.server import TOKEN
from tests.browser.simulated import LiveDatacenter, launched
from tests.cluster.tools.console.requests import stream

#: Enough VMs to fill all buffers between server and reader within a second.
HOSTS, VMS = 20, 60_000


@pytest.fixture
def feeder() -> Iterator[Feeder]:
    with feeding(HOSTS, VMS, event_every=1_000_000) as found:
        yield found


def look(feeder: Feeder, times: int) -> None:
    """Send updates without a regard for slow pages."""
    for _ in range(times):
        feeder.server.run(feeder.picture.take_sample())


def wait_for(condition: Callable[[], bool]) -> None:
    end_s = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end_s
        time.sleep(0.01)


class Page:
    """Reads the stream of one page."""

    def __init__(self, reader: socket.socket) -> None:
        self._file = reader.makefile("rb")
        assert b" 200 " in self._file.readline()
        while self._file.readline().strip():
            pass
        self._unpacker = zlib.decompressobj(-15)
        self._held = b""
        self.ended = False
        self.gaps: list[bool] = []  # whether the VRM was away, for each frame

    def records(self, number: int) -> list[int]:
        """Return the kinds of the next records; fewer if the stream ends."""
        kinds: list[int] = []
        while len(kinds) < number:
            size = int.from_bytes(self._held[:4], "little")
            if len(self._held) > 4 and len(self._held) >= 4 + size:
                kinds.append(self._held[4])
                if kinds[-1] == FRAME:
                    self.gaps.append(self._held[17] == 1)
                self._held = self._held[4 + size :]
            elif not self._read():
                break
        return kinds

    def _read(self) -> bool:
        length = int(self._file.readline() or b"0", 16)
        self._held += self._unpacker.decompress(self._file.read(length))
        self._file.readline()
        self.ended = length == 0
        return not self.ended


@contextmanager
def opened(feeder: Feeder | LiveDatacenter) -> Iterator[socket.socket]:
    """Open a page, and wait until the server knows it."""
    before = feeder.picture.pages.number
    with stream(feeder.server.port, TOKEN) as reader:
        wait_for(lambda: feeder.picture.pages.number > before)
        yield reader


def test_a_reader_that_never_reads_is_given_up(feeder: Feeder) -> None:
    with opened(feeder), opened(feeder) as other:
        page = Page(other)
        assert page.records(2) == [WHOLE, FRAME]
        for _ in range(CHUNK - 2):  # then, there is a change besides the frame
            look(feeder, 1)
            assert page.records(1) == [FRAME]
        wait_for(lambda: feeder.picture.pages.number == 1)
        assert feeder.behind == 0


def test_a_slow_reader_gets_its_updates_and_begins_anew(feeder: Feeder) -> None:
    with opened(feeder) as reader:
        look(feeder, 3 * MOST_WAITING)
        page = Page(reader)
        kinds = page.records(10 * MOST_WAITING)
        assert page.ended
        assert kinds[:2] == [WHOLE, FRAME]
        assert MOST_WAITING <= kinds.count(FRAME) < 3 * MOST_WAITING
    with opened(feeder) as reader:
        assert Page(reader).records(2) == [WHOLE, FRAME]


def test_pages_that_close_in_the_middle_leave_nothing(feeder: Feeder) -> None:
    for read_first in (False, True):
        with opened(feeder) as reader:
            if read_first:
                Page(reader)
            look(feeder, 5)
        wait_for(lambda: feeder.picture.pages.number == 0)


def test_fifty_pages_get_the_same(feeder: Feeder) -> None:
    with ExitStack() as stack:
        pages = [Page(stack.enter_context(opened(feeder))) for _ in range(50)]
        found: list[list[int]] = []
        readers = [
            threading.Thread(target=lambda page=page: found.append(page.records(12)))
            for page in pages
        ]
        for reader in readers:
            reader.start()
        feeder.send(12)
        for reader in readers:
            reader.join(60)
        assert len(found) == 50
        assert all(kinds == found[0] for kinds in found)
        assert found[0][:3] == [WHOLE, FRAME, FRAME]


def test_a_stream_goes_on_through_a_restart_of_the_vrm(tmp_path: Path) -> None:
    with launched(halle(tmp_path)) as datacenter, opened(datacenter) as reader:
        page = Page(reader)
        datacenter.fail(FaultKind.VRM_CRASH, VRM, lasts_s=5.0)
        datacenter.wait(20)
        while len(page.gaps) < 21:  # with the one at the beginning
            assert page.records(1)
        assert page.gaps[0] is page.gaps[-1] is False
        assert any(page.gaps)


def test_streams_end_with_the_server(feeder: Feeder) -> None:
    with opened(feeder) as reader:
        page = Page(reader)
        page.records(2)
        feeder.server.run(_close(feeder))
        assert page.records(1) == []
        assert page.ended


async def _close(feeder: Feeder) -> None:
    feeder.picture.pages.close()
