"""Checks of the JSON documents that the page sends: one clear sentence about what is wrong."""

from __future__ import annotations

import json
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from fusion.errors import InvalidInput

#: Names and texts are short; a document of more bytes is a mistake.
LONGEST_BYTES = 64 * 1024
LONGEST_TEXT = 256

#: Returns the value that a key stands for. Raises ``InvalidInput`` with what it should be.
Parse = Callable[[object], Any]


@dataclass(frozen=True, slots=True)
class Key:
    """Key of a document."""

    parse: Parse
    required: bool = False


def read_document(body: bytes) -> dict[str, Any]:
    """Return the JSON object in ``body``. Raises ``InvalidInput``."""
    if len(body) > LONGEST_BYTES:
        raise InvalidInput(f"the document is too long; the limit is {LONGEST_BYTES} bytes")
    try:
        found = json.loads(body)
    except ValueError, RecursionError:
        raise InvalidInput(
            'not valid JSON; expected something like {"do": "vm.start", "vm": "web-01"}'
        ) from None
    if not isinstance(found, dict):
        raise InvalidInput('expected an object, for example {"do": "vm.start", "vm": "web-01"}')
    return found


def request_of(document: dict[str, Any]) -> str:
    """Take the mark of repeated requests out of ``document``; a new one if it has none."""
    found = values_of({"request": document.pop("request", None)}, {"request": Key(text)})
    return str(found.get("request") or uuid.uuid4().hex)


def values_of(document: Mapping[str, object], keys: Mapping[str, Key]) -> dict[str, Any]:
    """Return the values of ``document``; ``null`` stands for a key that is left out.

    Raises ``InvalidInput`` with the key, and what it should have.
    """
    given = {name: value for name, value in document.items() if value is not None}
    for name in given:
        if name not in keys:
            known = ", ".join(keys) or "none"
            raise InvalidInput(f"{name[:LONGEST_TEXT]}: unknown key; valid keys: {known}")
    for name, key in keys.items():
        if key.required and name not in given:
            raise InvalidInput(f"{name}: missing")
    values = {}
    for name, value in given.items():
        try:
            values[name] = keys[name].parse(value)
        except InvalidInput as mistake:
            raise InvalidInput(f"{name}: {mistake}") from None
    return values


def text(value: object) -> str:
    if not isinstance(value, str) or not value.strip() or len(value) > LONGEST_TEXT:
        raise InvalidInput(f"must be a string of 1 to {LONGEST_TEXT} characters")
    if not value.isprintable():
        raise InvalidInput("must not contain line breaks or control characters")
    return value


def switch(value: object) -> bool:
    if not isinstance(value, bool):
        raise InvalidInput("must be true or false")
    return value


def one_of(choices: Mapping[str, Any]) -> Parse:
    """Return a parser of one of ``choices``, which returns what it stands for."""

    def parse(value: object) -> Any:
        if not isinstance(value, str) or value not in choices:
            raise InvalidInput(f"must be one of {', '.join(choices)}")
        return choices[value]

    return parse


def whole(least: int, most: int) -> Parse:
    """Return a parser of whole numbers."""

    def parse(value: object) -> int:
        if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= most:
            raise InvalidInput(f"must be a whole number from {least} to {most}")
        return value

    return parse


def several(parse: Parse) -> Parse:
    """Return a parser of lists with at least one element."""

    def parse_all(value: object) -> list[Any]:
        if not isinstance(value, list) or not value:
            raise InvalidInput("must be a list with at least one item")
        return [parse(each) for each in value]

    return parse_all
