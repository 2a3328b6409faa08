"""Line numbers for the mistakes in a file.

A mistake begins with its place, such as ``hosts[2].memory``. The tree of values has no lines, which
would slow down every reading, so the text is parsed again once there are mistakes.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple

import yaml

from cluster.files.datacenter.reading.tree import Loader
from cluster.files.datacenter.schema.mistakes import DatacenterFileError

_INDEX = re.compile(r"\[([0-9]+)\]")
#: Possible ends of a key in a place. A key can contain them too, as the flavour m1.small does.
END_OF_KEY = re.compile(r"[.\[]|: ")
#: Length from which a text takes a noticeable time to parse.
_LONG = 100_000


@dataclass(frozen=True)
class WrittenFile:
    """File by the name that the user gave.

    The values of ``replaced`` keys come from elsewhere, so their mistakes have no line here.
    """

    name: str
    text: str
    replaced: Collection[str] = ()

    @contextmanager
    def adding_lines(self) -> Iterator[None]:
        """Add the file and the line to each mistake that the block raises."""
        try:
            yield
        except DatacenterFileError as error:
            for mistake in error.mistakes if self.text else ():
                if mistake not in error.located and (line := self.line_of(mistake)):
                    error.located[mistake] = f"{self.name}, {line}: {mistake}"
            raise

    def line_of(self, mistake: str) -> str:
        """Return words on the line of the place with which ``mistake`` begins, if it has one."""
        end = END_OF_KEY.search(mistake)
        key = mistake[: end.start()] if end else ""
        if key in self.replaced or mistake.startswith((f"{self.name} ", f"{self.name},")):
            return ""
        if len(self.text) > _LONG and mistake.startswith(f"{key}: "):
            first, *others = self.text.split(f"\n{key}:")
            if len(others) == 1:
                return _words(first.count("\n") + 2)
        node, alias_line = _follow(mistake, self._root_node)
        return _words(node.line, alias_line)

    @cached_property
    def _root_node(self) -> _Node:
        return _root(self.text)


class _Node(NamedTuple):
    """Value with its line, which in a mapping is the line of its key.

    ``alias_line`` is the line of the alias or merge key through which the value is reached.
    """

    line: int
    parts: dict[str, _Node] | list[_Node] | None
    alias_line: int = 0
    is_alias: bool = False


def _words(line: int, alias_line: int = 0) -> str:
    used = f" (used on line {alias_line})" if alias_line not in (0, line) else ""
    return f"line {line}{used}"


def _follow(mistake: str, node: _Node) -> tuple[_Node, int]:
    """Return the last value on the way to the place of ``mistake``, and the line of the first alias
    on that way. For a missing key, this value is the entry that lacks it.
    """
    rest, alias_line = mistake, 0
    while step := _step(rest, node):
        alias_line = alias_line or (node.line if node.is_alias else step[0].alias_line)
        node, rest = step
    return node, alias_line


def _step(place: str, node: _Node) -> tuple[_Node, str] | None:
    """Return the part of ``node`` with which ``place`` begins, and the rest of ``place``."""
    parts, index = node.parts, _INDEX.match(place)
    if parts is None:
        return None
    if index is not None:
        rest = place[index.end() :]
        if isinstance(parts, dict):  # a number as a key, or one entry in place of a list
            return parts.get(index[1], node), rest
        return (parts[int(index[1])], rest) if int(index[1]) < len(parts) else None
    if isinstance(parts, list):
        return None
    place = place.removeprefix(".")
    for end in reversed([each.start() for each in END_OF_KEY.finditer(place)]):
        if place[:end] in parts:
            return parts[place[:end]], place[end:]
    return None


def _root(text: str) -> _Node:
    """Return the lines of ``text``, which has been read as YAML before."""
    events = yaml.parse(text, Loader)
    return _node(next(each for each in events if isinstance(each, yaml.NodeEvent)), events, {})


def _node(event: Any, events: Iterator[Any], anchors: dict[str, _Node]) -> _Node:
    line = event.start_mark.line + 1
    if isinstance(event, yaml.AliasEvent):
        return _Node(line, anchors[str(event.anchor)].parts, is_alias=True)
    parts: Any = {yaml.SequenceStartEvent: [], yaml.MappingStartEvent: {}}.get(type(event))
    node = _Node(line, parts)
    if event.anchor is not None:
        anchors[event.anchor] = node
    while parts is not None and not isinstance(first := next(events), yaml.CollectionEndEvent):
        part = _node(first, events, anchors)
        if isinstance(parts, list):
            parts.append(part)
        else:
            value = _node(next(events), events, anchors)
            parts[getattr(first, "value", "")] = _Node(part.line, value.parts, 0, value.is_alias)
    if isinstance(parts, dict) and "<<" in parts:
        _merge(parts)
    return node


def _merge(parts: dict[str, _Node]) -> None:
    merged = parts.pop("<<")
    for each in merged.parts if isinstance(merged.parts, list) else [merged]:
        for key, value in list(each.parts.items()) if isinstance(each.parts, dict) else ():
            parts.setdefault(key, value._replace(alias_line=merged.line))
