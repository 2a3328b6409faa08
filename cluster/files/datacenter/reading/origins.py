"""The file and the place in which each value of a datacenter was written.

Checks see one tree, and name places in it. If that tree was merged from a file and its bases,
users need the place in the file that has the value, and paths count from the folder of that file.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from cluster.files.datacenter.reading.lines import END_OF_KEY, WrittenFile
from cluster.files.datacenter.reading.sources import Source
from cluster.files.datacenter.schema.mistakes import DatacenterFileError, place_of
from cluster.files.datacenter.schema.readers import Flaw
from fusion.base.reasons import caused_by

#: Entry that a sentence refers to, as in "is also a name in vms[3]".
_OTHER_ENTRY = re.compile(r"(?<= )(?P<list>[a-z_.]+)\[[0-9]+\](?:\.[a-z_]+|\[[0-9]+\])*")


class Origin(NamedTuple):
    """Place in a file, such as ``vms[2].boot``."""

    file: Source
    place: str

    def at_key(self, key: object) -> Origin:
        return Origin(self.file, f"{self.place}.{key}" if self.place else str(key))

    def at_row(self, row: int) -> Origin:
        return Origin(self.file, f"{self.place}[{row}]")


class Origins:
    """Origins by places in the tree. What has none is at the same place in ``default``.

    The values of ``fixed`` keys come from elsewhere, so their mistakes have no line here.
    """

    def __init__(self, top: Source, fixed: Collection[str] = ()) -> None:
        self.top = top
        #: The file of the places without an origin, such as missing keys.
        self.default = top
        #: A place also stands for all that is below it and has no origin of its own.
        self.of_values: dict[str, Origin] = {}
        #: The last ``match`` of each entry that has been changed.
        self.of_changes: dict[str, Origin] = {}
        self.fixed = set(fixed)
        self._carried: tuple[Source, Callable[[str], Origin]] | None = None
        self._lines: dict[str, WrittenFile] = {}
        self._messages: dict[str, str] = {}  # of the mistakes that have their own places

    def origin_of(self, place: str) -> Origin:
        """Return the origin of ``place``. Text after the place is kept."""
        for beginning in _beginnings(place) if self.of_values else ():
            if origin := self.of_values.get(beginning):
                written = origin.place + place[len(beginning) :]
                if self._carried is not None and origin.file is self._carried[0]:
                    return self._carried[1](written)
                return Origin(origin.file, written)
        return Origin(self.default, place)

    def stand_in(self, origin_of: Callable[[str], Origin]) -> Source:
        """Return a file for a tree that was made of others; ``origin_of`` traces its places."""
        self._carried = Source("<carried over>", "", None), origin_of
        return self._carried[0]

    def is_stand_in(self, file: Source) -> bool:
        return self._carried is not None and file is self._carried[0]

    def described(self, place: str, seen_from: Source | None = None) -> str:
        """Return ``place`` as users find it, with its file unless that is ``seen_from``."""
        file, written = self.origin_of(place)
        return written if file is (seen_from or self.top) else f"{written} in {file.name}"

    def with_own_place(self, note: str) -> str:
        """Return a note that begins with a place, with that place as users find it."""
        place, colon, sentence = note.partition(": ")
        return f"{self.described(place)}{colon}{sentence}"

    def distinct(self, flaws: Iterable[Flaw]) -> Iterable[Flaw]:
        """Return ``flaws`` without the copies that one ``match`` has given to many entries."""
        if not self.of_changes:
            return flaws
        return {(self.origin_of(place_of(it.path)), it.kind): it for it in flaws}.values()

    def mistake_in(self, file: Source, mistake: str, note: str = "", user: str = "") -> str:
        """Return a mistake whose place is one of ``file``, and keep its line for the message.

        The message starts with ``user``, the file whose changes have made the value wrong.
        """
        named = mistake if file is self.top else caused_by(f"{file.name}: {mistake}", mistake)
        line = self._line(file, mistake)
        where = f"{file.name}, {line}" if line else file.name
        message = f"{where}{note}: {mistake}" if line or note else named
        self._messages.setdefault(named, f"{user}, applied to {message}" if user else message)
        return named

    def error(self, mistakes: Iterable[str]) -> DatacenterFileError:
        """Return the error for results of ``mistake_in``."""
        # One match can give many entries the same mistake.
        kept = list(dict.fromkeys(mistakes) if self.of_values else mistakes)
        located = {each: self._messages[each] for each in kept if self._messages[each] != each}
        return DatacenterFileError(kept, located)

    @contextmanager
    def adding_lines(self, *, with_changes: bool = True) -> Iterator[None]:
        """Give each mistake that the block raises its own file, place and line.

        A rule between several values can be broken by a change of another value than the one that
        the mistake names. ``with_changes``, the message names that change too.
        """
        try:
            yield
        except DatacenterFileError as error:
            self._messages |= error.located
            mistakes = (self._traced(each, with_changes=with_changes) for each in error.mistakes)
            raise self.error(mistakes) from error.__cause__

    def _traced(self, mistake: str, *, with_changes: bool) -> str:
        if mistake in self._messages:
            return mistake
        place, colon, sentence = mistake.partition(": ")
        file, written = self.origin_of(place)

        def described(entry: re.Match[str]) -> str:
            is_merged = entry["list"] in self.of_values  # others count from the mistake's place
            return self.described(entry[0], file) if is_merged else entry[0]

        sentence = _OTHER_ENTRY.sub(described, sentence)
        note = self._note_on_change(place, file) if with_changes else ""
        # The base of a design has passed the checks on its own, so the design is the cause.
        may_be_changed = with_changes and self._carried is not None
        user = self.default.name if may_be_changed and file is not self.default and not note else ""
        return self.mistake_in(file, caused_by(f"{written}{colon}{sentence}", mistake), note, user)

    def _note_on_change(self, place: str, file: Source) -> str:
        change = next(filter(None, map(self.of_changes.get, _beginnings(place))), None)
        if change is None or change.file is file:
            return ""
        line = self._line(change.file, f"{change.place}: ")
        return f" (changed in {change.file.name}, {line or change.place})"

    def _line(self, file: Source, mistake: str) -> str:
        if file.folder is None:  # users cannot edit a packaged scenario, so lines would not help
            return ""
        if file.name not in self._lines:
            self._lines[file.name] = WrittenFile(file.name, file.text, self.fixed)
        return self._lines[file.name].line_of(mistake)


def _beginnings(place: str) -> list[str]:
    """Return ``place`` and the places that contain it, from the longest to the shortest."""
    ends = [end.start() for end in END_OF_KEY.finditer(place)]
    return [place, *(place[:end] for end in reversed(ends))]
