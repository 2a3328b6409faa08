"""Datacenter files, merged from the parts that their capabilities have in the table."""

from __future__ import annotations

from collections.abc import Iterable
from fnmatch import fnmatchcase
from random import Random
from typing import Any

from tests.support.generated.capabilities import Capability, Choices


def draw_file(capabilities: Iterable[Capability], random: Random) -> dict[str, Any]:
    file = {"seed": random.randrange(1000)}
    for capability in capabilities:
        file = _merge(file, capability.file, Choices(random))
    return file


def _merge(present: Any, added: Any, choices: Choices) -> Any:
    """Merge mappings by key, and lists of named entries by name. Replace all other values.

    A key whose value is null is removed.
    """
    added = choices.choose(added)
    if isinstance(added, dict):
        kept = present if isinstance(present, dict) else {}
        merged = kept | {key: _merge(kept.get(key), part, choices) for key, part in added.items()}
        return {key: part for key, part in merged.items() if part is not None}
    if not isinstance(added, list):
        return added
    entries = [choices.choose(entry) for entry in added]
    if not all(isinstance(entry, dict) and "name" in entry for entry in entries):
        return choices.choose_all(entries)
    merged = list(present or ())
    for entry in entries:
        pattern = choices.choose(entry["name"])
        if not any(fnmatchcase(it["name"], pattern) for it in merged):
            merged.append({"name": pattern})
        for index, it in enumerate(merged):
            if fnmatchcase(it["name"], pattern):
                merged[index] = _merge(it, entry | {"name": it["name"]}, choices)
    return merged
