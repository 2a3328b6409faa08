"""Names of hosts on the terminal, without the domain that all of them share.

A command that reads a file names its datacenter to ``show_hosts_of``; for the others it is the one
that runs. All text that the command prints is then shortened on its way out. Output for programs
is written past that, by ``verbatim``.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fusion.base.host_names import HostNames
from fusion.errors import FusionError

if TYPE_CHECKING:
    from fusion.spec import Datacenter

#: The codes of a terminal end in a letter, which is no part of the name after them.
_CODES = re.compile(r"(\x1b\[[0-9;?]*[A-Za-z])")


@dataclass(slots=True)
class _Output:
    """Output of a command. Its ``names`` are read when they are needed first."""

    names: Callable[[], HostNames] = HostNames
    is_for_people: bool = False


#: The last one applies. A command can run others, as the demo does.
_outputs = [_Output()]


class _ShorteningStream:
    """Text stream that passes everything on to ``stream``, with short names."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream

    def write(self, text: str) -> int:
        self._stream.write(shorten(text))
        return len(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


@contextmanager
def shortening() -> Iterator[None]:
    """Shorten the output of a command and its errors, once it has begun."""
    out: Any = _ShorteningStream(sys.stdout)
    errors: Any = _ShorteningStream(sys.stderr)
    with _using(_Output()), redirect_stdout(out), redirect_stderr(errors):
        yield


def begin_output(names: Callable[[], HostNames], *, is_for_people: bool) -> None:
    """Give the output of a command its ``names``, until the command shows other hosts."""
    _outputs[-1] = _Output(cache(names), is_for_people)


@contextmanager
def verbatim() -> Iterator[None]:
    """Print full names: for programs, and in the texts of users."""
    with _using(_Output()):
        yield


@contextmanager
def _using(output: _Output) -> Iterator[None]:
    _outputs.append(output)
    try:
        yield
    finally:
        _outputs.pop()


def show_hosts_of(*datacenters: Datacenter) -> None:
    """Let the further output of this command leave out the domain of these hosts."""
    from fusion.hosts.shown_names import shown_names  # short commands do without the model

    show_hosts(shown_names(*datacenters))


def show_hosts(names: HostNames) -> None:
    """Let the further output of this command show ``names`` without their domain."""
    _outputs[-1].names = lambda: names


def shown_hosts() -> HostNames:
    """Return the names of this command, for the pages that it writes."""
    return _outputs[-1].names()


def names_of_run(datacenter: str | None) -> HostNames:
    """Return the names of the running ``datacenter``, or of the only one; none if it is unknown."""
    from cluster.live.run.run_folder import SHOWN_NAMES_FILE
    from cluster.live.run.run_state import find

    with suppress(FusionError, OSError, ValueError):
        return HostNames(*json.loads(Path(find(datacenter).folder, SHOWN_NAMES_FILE).read_bytes()))
    return HostNames()


def shorten(text: str) -> str:
    """Return ``text`` as it is printed. Layouts need that, to know how wide it is."""
    if not _outputs[-1].is_for_people or "." not in text:
        return text
    names = shown_hosts()
    if not names.shared_domain:
        return text
    return "".join(map(names.shorten, _CODES.split(text)))
