"""Write docs/reference/file-keys.md from the declarations of the keys of files."""

from __future__ import annotations

import math
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from cluster.cli.manual.markup import anchor_of
from cluster.cli.manual.pages import pages
from cluster.files.datacenter.editors.keys import OF_ITS_KEYS, Key, keys_of
from cluster.files.datacenter.editors.quantities import QUANTITIES, WITH_UNITS
from cluster.files.datacenter.schema import fault_schema, values, written
from cluster.files.datacenter.schema.entry import Entry, entry_class
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.schema import LATER_NAMES, DatacenterFile
from cluster.files.datacenter.schema.unknown_keys import entries_of
from cluster.tools.chaos.file.conditions import WrittenCondition
from cluster.tools.chaos.file.schema import ExperimentFile

PAGE = Path(__file__).parent.parent / "docs" / "reference/file-keys.md"

_HEAD = """\
<!-- scripts/write_file_keys.py writes this page from the key declarations. -->
# File keys

This page lists every key in datacenter files and experiment files, with its value type and default.
[The datacenter file](datacenter-file.md) and [the experiment file](experiment-file.md) explain the
formats with examples. Your editor can show the same descriptions
[while you type](datacenter-file.md#completion-in-your-editor).

In a heading, `[]` means a list entry, and `NAME` is a name that you choose.
[Sizes, durations and other quantities](datacenter-file.md#quantities) are written with units.
"""
_ON_KINDS = (
    "Each [fault kind](faults.md) that can occur at random is a key here, such as "
    "`host_crash`.\nThat page lists each kind's additional keys."
)
_WORDS = {
    str: "text",
    int: "whole number",
    float: "number",
    bool: "`true`",
    written.DateText: "date",
    WrittenCondition: "condition",
    Any: "same as in the datacenter file",
}
#: Stands for the entries of all kinds of faults, whose own keys are on another page.
_FAULT = entry_class("Fault", fault_schema.COMMON)

Headings = Mapping[type[Entry], str]


def reference() -> str:
    """Return the text of the page."""
    parts = [_HEAD, *_sections(DatacenterFile, "Datacenter file")]
    return "\n".join([*parts, *_sections(ExperimentFile, "Experiment file")])


def _sections(top: type[Entry], title: str) -> Iterator[str]:
    headings: dict[type[Entry], str] = {}
    for place, entry in entries_of(top):
        path = ".".join(place)
        if path.startswith("faults.") and top is DatacenterFile:
            path = ".".join(["faults", "KIND", *place[2:]])
        kinds = [get_args(entry.type_of(key)) for key in list(entry.key_names())[:1]]
        chosen = f" ({kinds[0][0]})" if len(kinds[0]) == 1 and isinstance(kinds[0][0], str) else ""
        shown = _FAULT if entry in fault_schema.ENTRIES.values() else entry
        of_file = " of an experiment" if (path, top) == ("faults[]", ExperimentFile) else ""
        headings.setdefault(shown, f"`{path}`{chosen}{of_file}" if path else title)
    for entry, heading in headings.items():
        yield f"{'##' if entry is top else '###'} {heading}\n"
        keys = list(keys_of(entry))
        if entry is fault_schema.Faults:
            yield f"{_ON_KINDS}\n"
            keys = [key for key in keys if key.type not in fault_schema.ENTRIES.values()]
        rows = [_row(key, headings) for key in keys]
        yield "\n".join(["| Key | Value | Default | Meaning |", "|---|---|---|---|", *rows, ""])


def _row(key: Key, headings: Headings) -> str:
    name = next((later for later, first in LATER_NAMES.items() if first == key.name), key.name)
    value = _either(_values(key.type, headings))
    default = "see its keys" if key.default == OF_ITS_KEYS else key.default
    meaning = re.sub(r"`fusion docs ([\w-]+)`", _link, key.description)
    return f"| `{name}` | {value} | {default} | {meaning} |"


def _either(forms: Iterable[str]) -> str:
    *first, last = dict.fromkeys(forms)
    return f"{', '.join(first)} or {last}" if first else last


def _plural(form: str) -> str:
    form = re.sub(r"^(\[mapping|list|text|condition|(whole )?number)", r"\1s", form)
    return form.replace("frequency", "frequencies")


def _link(found: re.Match[str]) -> str:
    return f"[{found[1]}]({os.path.relpath(pages()[found[1]], PAGE.parent)})"


def _values(kind: Any, headings: Headings) -> Iterator[str]:
    """Yield the names of the forms of a value."""
    origin, parts = get_origin(kind), get_args(kind)
    if kind in _WORDS or kind in QUANTITIES:
        yield _WORDS.get(kind) or QUANTITIES[kind].name
        yield from ["`false`"] if kind is bool else []
    elif origin is Annotated:
        yield from _marked(parts[0], parts[1:], headings)
    elif origin is Literal:
        yield from (f"`{word}`" for word in parts)
    elif origin in (list, dict):
        inner = _either(map(_plural, _values(parts[-1], headings)))
        yield f"list of {inner}" if origin is list else f"{inner} by name"
    elif origin is Union:
        for part in parts:
            yield from _values(part, headings)
    elif kind in headings:
        chosen = re.search(r"\((.*)\)", headings[kind])
        yield f"[{chosen[1] if chosen else 'mapping'}](#{anchor_of(headings[kind])})"


def _marked(kind: Any, marks: tuple[Any, ...], headings: Headings) -> Iterator[str]:
    if isinstance(marks[0], Parsed):
        yield from _values(marks[0].written, headings)
        return
    before = [mark for mark in marks if isinstance(mark, Before)]
    if kind in (int, float):
        is_percent = before and before[0].change is values.percent
        bounds = "".join(_range(mark) for mark in marks if isinstance(mark, Limits))
        yield "percentage" if is_percent else f"{_WORDS[kind]}{bounds}"
        return
    if any(mark.change is values.listed for mark in before):
        yield from (each.replace("list of", "one or more", 1) for each in _values(kind, headings))
        return
    for mark in before if get_origin(kind) is not Literal and kind is not str else ():
        if mark.also is bool or mark.also in WITH_UNITS or get_origin(mark.also) is Literal:
            yield from _values(mark.also, headings)
    yield from _values(kind, headings)


def _range(limits: Limits) -> str:
    most = f"{limits.most:.0f}" if limits.most < 1e9 else ""
    if math.isfinite(limits.above):
        return f" above {limits.above:g}{f', at most {most}' if most else ''}"
    return f", {limits.least:g} to {most}" if most else f", at least {limits.least:g}"


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
