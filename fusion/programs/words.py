"""Words such as ``${VM}`` in commands, which get their values at each start.

``$${`` stands for a plain ``${``. Every other dollar sign is plain text.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

from fusion.base.names import suggestion
from fusion.errors import InvalidInput

#: Name of the VM, its folder, its address, and the folder of the datacenter file.
OF_VMS = ("VM", "DATA", "ADDRESS", "FOLDER")
#: Clients have a folder and an address, too.
OF_CLIENTS = ("DATA", "ADDRESS", "FOLDER")

_WORD = re.compile(r"\$\$\{|\$\{(?:([^{}]*)\})?")


def check(text: str, possible: Collection[str]) -> str:
    """Return ``text``. Raises ``InvalidInput`` if it has other words than the ``possible`` ones."""
    if "\0" in text:
        raise InvalidInput("it contains a null character, which can't be passed to a program")
    for found in _WORD.finditer(text):
        if found[0] == "$${" or found[1] in possible:
            continue
        if found[1] is None:
            raise InvalidInput("unclosed ${; use $${ for a literal ${")
        words = [f"${{{word}}}" for word in possible]
        hint = suggestion(found[0].upper(), words, f"available here: {', '.join(words)}")
        raise InvalidInput(f"{found[0][:40]!r} is not defined; {hint} (use $${{ for a literal ${{)")
    return text


def expand(text: str, values: Mapping[str, str]) -> str:
    """Return a checked ``text`` with the values of its words."""
    return _WORD.sub(lambda found: "${" if found[1] is None else values[found[1]], text)


def with_value(text: str, word: str, value: str) -> str:
    """Return a checked ``text`` with ``value`` in place of one word, for ``expand`` to finish."""
    plain = value.replace("${", "$${")
    return _WORD.sub(lambda found: plain if found[1] == word else found[0], text)


def words_in(text: str) -> set[str]:
    """Return the words of a checked ``text``."""
    return {found[1] for found in _WORD.finditer(text) if found[1]}
