"""End of the crash of a host that an operator powers on or off, or removes."""

from __future__ import annotations

from pathlib import Path

from cluster.live.chaos.book import Book
from cluster.live.run.fault_registry import Mark
from cluster.live.run.machines import machines_of
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from fusion.errors import FusionError

log = Logger(__name__)


async def end_crashes(run: Path, clock: Clock, host: str) -> None:
    """Record the lasting crashes of ``host`` as healed, without switching it."""
    book = Book(run)
    try:
        for written in book.records.faults():
            if written.owner is None and written.fault.is_lasting_crash_of(host):
                if machines_of(run) is None:
                    await book.remove(written, clock.now())
                else:  # the relay passes marks on to the supervisor's book
                    book.records.mark(written.name, Mark.HEALED, repr(clock.now()))
    except (OSError, FusionError) as error:  # a full disk must not keep a host off
        log.error("a crash stays listed as a fault", host=host, reason=str(error))
