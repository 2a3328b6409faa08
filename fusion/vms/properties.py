"""Properties of VMs that are a flag, a number or a word.

Messages, datacenter files and JSON documents take them by name. So such a property is declared in
``VmSpec``, and in the message and the schema under the same name; nothing else lists it.
"""

from __future__ import annotations

from dataclasses import fields
from enum import StrEnum
from typing import Any

from fusion.errors import InvalidInput
from fusion.spec import VmSpec

#: Defaults by name. Names of other things are not among them: they can be missing.
PLAIN: dict[str, Any] = {
    each.name: each.default
    for each in fields(VmSpec)
    if isinstance(each.default, int | float | StrEnum)
}

#: Those whose value is one of a few words.
WORDS: dict[str, StrEnum] = {
    name: default for name, default in PLAIN.items() if isinstance(default, StrEnum)
}


def word_of(name: str, written: str, place: str = "") -> Any:
    """Return the value of the property ``name`` as it is ``written``, or its default for no text.

    Raises ``InvalidInput``, which names the ``place``.
    """
    default = WORDS[name]
    kind = type(default)
    try:
        return kind(written.strip().lower()) if written else default
    except ValueError:
        known = ", ".join(kind)
        raise InvalidInput(f"{place or name}: {written!r} is not one of {known}") from None
