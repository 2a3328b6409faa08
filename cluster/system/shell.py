"""Commands as text, which users copy into the shell of their system."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterable

#: Words that neither cmd nor PowerShell changes.
_PLAIN_ON_WINDOWS = re.compile(r"[\w+=:./\\~-]+")


def quote(word: str) -> str:
    """Return ``word`` as one argument of a command."""
    if sys.platform != "win32":
        return shlex.quote(word)
    if _PLAIN_ON_WINDOWS.fullmatch(word):
        return word
    # cmd has no single quotes. Both shells read a doubled quote as one.
    return '"' + word.replace('"', '""') + '"'


def escape_characters() -> str:
    """Return the characters that escape the next one; on Windows, backslashes belong to paths."""
    return "" if sys.platform == "win32" else "\\"


def join(words: Iterable[str]) -> str:
    return " ".join(map(quote, words))
