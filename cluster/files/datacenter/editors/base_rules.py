"""Rules of the JSON Schema for files with a base, which may leave out what their base has."""

from __future__ import annotations

from typing import Any

from cluster.files.datacenter.editors.builder import Builder, Schema
from cluster.files.datacenter.schema import shapes
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.schema import DatacenterFile

_PATTERN = {"type": "string", "minLength": 1}
_MATCH = {
    "description": (
        "In a file with a base, use this instead of name to change the base's entries with these "
        'names. A name can contain wildcards, such as "db-*", or be a group\'s pattern. Default: '
        "the entry is new."
    ),
    **_PATTERN,
    "type": ["string", "array"],
    "items": _PATTERN,
    "minItems": 1,
}
_WITHOUT_MATCH = {"properties": {"match": {"not": {}, "errorMessage": "match needs a base."}}}

#: Keywords of a definition that say which keys it needs.
_NEEDS = ("required", "if", "else")


def allow_base(builder: Builder, top: Schema) -> None:
    """Let the schema ``top`` of a whole file accept ``match`` and missing keys beside ``base``."""
    relaxed: dict[type[Entry], Schema] = {}

    def relax(kind: Any) -> Schema:
        """Change the definitions of ``kind``; return the rules that they no longer have."""
        if named := shapes.named_entries(kind):
            _allow_match(builder.definition(named))
            return {**_WITHOUT_MATCH, "items": _WITHOUT_MATCH}
        if not shapes.is_mapping(kind):
            return {}
        entry = shapes.entry_of(kind)
        if entry is None:
            below = relax(shapes.type_below(kind, ""))
            return {"additionalProperties": below} if below else {}
        if entry not in relaxed:
            definition = top if entry is DatacenterFile else builder.definition(entry)
            of_keys = {key: relax(entry.type_of(key)) for key in entry.key_names()}
            properties = {key: rules for key, rules in of_keys.items() if rules}
            rules = {"required": definition.pop("required"), "properties": properties}
            relaxed[entry] = {word: rule for word, rule in rules.items() if rule}
        return relaxed[entry]

    top.update({"else": relax(DatacenterFile), "if": {"required": ["base"]}})


def _allow_match(definition: Schema) -> None:
    needs = {word: definition.pop(word) for word in _NEEDS if word in definition}
    definition["properties"]["match"] = _MATCH
    definition.update({"if": {"required": ["match"]}, "else": needs})
