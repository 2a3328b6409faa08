"""The table of procedures in ``remote.txt``, with a packer for each."""

from __future__ import annotations

from importlib.resources import files
from typing import Any, NamedTuple

from cluster.frontends.libvirt.protocol.xdr import Codec, Layouts


class Procedure(NamedTuple):
    number: int
    name: str
    changes: bool  # refused on read-only connections
    arguments: Codec
    results: Codec
    result_count: int
    has_flags: bool  # as its last argument

    def packed(self, result: Any) -> bytearray:
        """Return what a method has returned: nothing, one result, or a tuple of several."""
        if self.result_count == 0:
            return bytearray()
        return self.results.packed((result,) if self.result_count == 1 else result)


def _sections(text: str) -> dict[str, list[str]]:
    """Return the lines below each ``[title]``."""
    sections: dict[str, list[str]] = {}
    for line in filter(None, text.splitlines()):
        if line.startswith("["):
            lines = sections[line.strip("[]")] = []
        elif not line.startswith("#"):
            lines.append(line)
    return sections


def _procedure(line: str) -> Procedure:
    called, _, returned = line.partition("->")
    number, name, *fields = called.split()
    return Procedure(
        number=int(number.rstrip("!")),
        name=name,
        changes=number.endswith("!"),
        arguments=LAYOUTS.record(" ".join(fields)),
        results=LAYOUTS.record(returned),
        result_count=len(returned.split()),
        has_flags=fields[-1:] == ["flags:uint"],
    )


_TABLE = _sections(files(__package__).joinpath("remote.txt").read_text())
LAYOUTS = Layouts()
for _line in _TABLE["records"]:
    LAYOUTS.define(*_line.split(maxsplit=1))
PROCEDURES = {each.number: each for each in map(_procedure, _TABLE["procedures"])}
EVENTS = {each.name: each for each in map(_procedure, _TABLE["events"])}


def _names(words: str) -> dict[int, str]:
    """Return names by their numbers, which precede them."""
    parts = words.split()
    return dict(zip(map(int, parts[::2]), parts[1::2], strict=True))


#: Procedures that are always refused, in the program of libvirt and in that for QEMU.
REFUSED = _names(" ".join(_TABLE["refused"]))
REFUSED_OF_QEMU = _names(" ".join(_TABLE["refused of QEMU"]))
