"""Translation of the types of keys to JSON Schema (draft 7, which all editors know)."""

from __future__ import annotations

import math
from collections.abc import Sequence
from types import NoneType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from cluster.files.datacenter.editors.keys import REQUIRED, Key, keys_of
from cluster.files.datacenter.editors.quantities import QUOTED, WITH_UNITS, Quantity, any_case
from cluster.files.datacenter.schema import network_values, values, written
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.network_schema import VlanEntry
from cluster.files.datacenter.schema.readers import Before, ChosenBy, Limits, Matching, Parsed
from fusion.base.names import capitalised

Schema = dict[str, Any]

_TYPES = {str: "string", int: "integer", float: "number", NoneType: "null"}
# Editors read YAML 1.2, in which these words are texts. Here they are true and false.
_SWITCH = {
    "type": ["boolean", "string"],
    "pattern": "^(?:yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF)$",
    "patternErrorMessage": "Must be true or false.",
}
# Some readers of YAML make an object of a date, which has none of the types of JSON.
_DATE = {
    "not": {"type": ["boolean", "number", "array", "object", "null"]},
    "pattern": rf"^\s*(?:{any_case(['now'])}\s*$|[0-9]{{4}})",
    "patternErrorMessage": "Must be now, or a date such as 2026-03-02 08:00.",
}


class Builder:
    """Builder of one schema, which defines each entry and each quantity once."""

    def __init__(self) -> None:
        self.definitions: dict[str, Schema] = {}

    def document(self, entry: type[Entry], title: str) -> Schema:
        """Return the schema of files that are an ``entry``."""
        top = self._keys(entry)
        draft = "http://json-schema.org/draft-07/schema#"
        return {"$schema": draft, **top, "title": title, "definitions": self.definitions}

    def definition(self, entry: type[Entry]) -> Schema:
        """Return the definition of ``entry``, to which the caller may add rules."""
        return self.definitions[self.of(entry)["$ref"].rpartition("/")[2]]

    def described(self, key: Key) -> Schema:
        """Return the schema of ``key``, with its description and its default."""
        default = f"Default: {key.default}."
        if key.default.startswith(REQUIRED):
            default = f"{capitalised(key.default)}."
        text = f"{key.description} {default}"
        found = {"description": text.replace("`", "")}
        found |= {"markdownDescription": text} if "`" in key.description else {}
        usual = {} if key.written_default is None else {"default": key.written_default}
        return {**found, **usual, **self.of(key.type)}

    def of(self, kind: Any) -> Schema:
        """Return the schema of the values of a type."""
        origin, parts = get_origin(kind), get_args(kind)
        if origin is Annotated:
            return self._marked(parts[0], parts[1:])
        if origin is Literal:
            return {"enum": list(parts)}
        if origin is list:
            return {"type": ["array"], "items": self.of(parts[0])}
        if origin is dict:
            return {"type": ["object"], "additionalProperties": self.of(parts[1])}
        if origin is Union:
            return either(*map(self.of, parts))
        if isinstance(kind, type) and issubclass(kind, Entry):
            name = f"{kind.__module__.rpartition('.')[2]}.{kind.__name__}".removeprefix("entry.")
            if name not in self.definitions:
                self.definitions[name] = self._keys(kind)
            return {"$ref": f"#/definitions/{name}"}
        return self._single(kind)

    def _single(self, kind: Any) -> Schema:
        if kind in WITH_UNITS:
            quantity = WITH_UNITS[kind]
            name = quantity.name.replace(" ", "-")
            self.definitions[name] = {
                **_text_of(quantity),
                "type": ["string", "number"],
                **({} if kind is written.OffsetText else {"minimum": 0}),
                **({"maximum": 1} if kind is written.ShareText else {}),
            }
            return {"$ref": f"#/definitions/{name}"}
        if kind in QUOTED:
            return _text_of(QUOTED[kind])
        if kind in _TYPES:
            return {"type": [_TYPES[kind]]}
        others: dict[Any, Schema] = {bool: _SWITCH, written.DateText: _DATE, Any: {}}
        return others[kind]

    def _keys(self, entry: type[Entry]) -> Schema:
        keys = list(keys_of(entry))
        shown = [key.name for key in keys[:3]] + ["..."] * (len(keys) > 3)
        found: Schema = {
            "title": f"{{{', '.join(shown)}}}",  # editors name it as the expected type
            "type": "object",
            "properties": {key.name: self.described(key) for key in keys},
            "required": [key.name for key in keys if key.default == REQUIRED],
            "additionalProperties": False,
        }
        if issubclass(entry, VlanEntry):  # inside braces, the 9 of ``trunk: 1-5,9`` is a key
            found["patternProperties"] = {r"^[0-9][-0-9\s]*$": {"type": "null"}}
        return found

    def _marked(self, kind: Any, marks: Sequence[object]) -> Schema:
        match marks[0]:
            case Parsed(_, as_written):
                found = self.of(as_written)
            case ChosenBy(key):
                found = self._chosen(get_args(kind), key)
            case _:
                found = self.of(kind)
        for mark in marks:
            match mark:
                case Before():
                    found = self._widened(found, mark)
                case Limits():
                    found = _limited(found, mark, get_origin(kind) or kind)
                case Matching(pattern, hint):
                    found = {**found, "pattern": f"^(?:{pattern})$", "patternErrorMessage": hint}
        return found

    def _widened(self, found: Schema, mark: Before) -> Schema:
        """Return ``found`` with the values that ``mark`` makes acceptable."""
        if mark.change is values.listed:
            return either(found["items"], found)
        if mark.change is values.lower:
            return _in_any_case(found)
        if mark.change in (network_values.words, network_values.lower_words):
            lowers = mark.change is network_values.lower_words
            items = _in_any_case(found["items"]) if lowers else found["items"]
            return either({**found, "items": items}, self.of(str), items)
        if mark.change is values.given:
            return either(*(each for each in found["anyOf"] if each != self.of(NoneType)))
        return found if mark.also is None else either(found, self.of(mark.also))

    def _chosen(self, entries: Sequence[type[Entry]], key: str) -> Schema:
        """Return the schema of entries of which each has its own value of ``key``."""
        cases = {get_args(entry.type_of(key))[0]: entry for entry in entries}
        texts = [self.definition(entry)["properties"][key]["description"] for entry in entries]
        choice = {
            "description": "Determines which other keys this mapping accepts. Required.",
            "enum": list(cases),
            "enumDescriptions": [text.removesuffix(" Required.") for text in texts],
        }
        name = "-or-".join(cases)
        self.definitions[name] = {
            "type": "object",
            "properties": {key: choice},
            "required": [key],
            "allOf": [case(key, value, self.of(entry)) for value, entry in cases.items()],
        }
        return {"$ref": f"#/definitions/{name}"}


def case(key: str, value: str, then: Schema) -> Schema:
    """Return a rule that applies ``then`` to mappings in which ``key`` has ``value``."""
    return {"if": {"properties": {key: {"const": value}}, "required": [key]}, "then": then}


def either(*schemas: Schema) -> Schema:
    """Return the schema of the values that any of ``schemas`` accepts.

    Those of different types become one, since editors then report a mistake more precisely.
    """
    found: list[Schema] = []
    for each in (part for schema in schemas for part in schema.get("anyOf", [schema])):
        for index, other in enumerate(found):
            if joined := _joined(other, each):
                found[index] = joined
                break
        else:
            found.append(each)
    return found[0] if len(found) == 1 else {"anyOf": found}


def _joined(one: Schema, other: Schema) -> Schema | None:
    if one == other:
        return one
    if one.keys() == other.keys() == {"enum"}:
        return {"enum": one["enum"] + other["enum"]}
    types = one.get("type"), other.get("type")
    if isinstance(types[0], list) and isinstance(types[1], list) and not {*types[0]} & {*types[1]}:
        return {**one, **other, "type": types[0] + types[1]}
    return None


def _text_of(quantity: Quantity) -> Schema:
    return {
        "type": ["string"],
        "pattern": rf"^\s*{quantity.pattern}\s*$",
        "patternErrorMessage": f"Must be a {quantity.name}, such as {quantity.example}.",
    }


def _in_any_case(found: Schema) -> Schema:
    if "enum" not in found:
        return found
    hint = f"Must be one of {', '.join(found['enum'])}."
    pattern = rf"^\s*{any_case(found['enum'])}\s*$"
    return either(found, {"type": ["string"], "pattern": pattern, "patternErrorMessage": hint})


def _limited(found: Schema, limits: Limits, kind: Any) -> Schema:
    """Return ``found`` with the limits of a value of the type ``kind``."""
    least, most = {str: ("minLength", "maxLength"), list: ("minItems", "maxItems")}.get(
        kind, ("minimum", "maximum")
    )
    bounds = {least: limits.least, most: limits.most, "exclusiveMinimum": limits.above}
    finite = {
        word: int(bound) if bound == int(bound) else bound
        for word, bound in bounds.items()
        if math.isfinite(bound)
    }
    if kind is list and "items" not in found and "anyOf" not in found:
        return found  # one item in place of the list
    if "anyOf" in found:
        return {"anyOf": [_limited(each, limits, kind) for each in found["anyOf"]]}
    # Validators ignore the keywords beside a reference.
    return {"allOf": [found], **finite} if "$ref" in found else {**found, **finite}
