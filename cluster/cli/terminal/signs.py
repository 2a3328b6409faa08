"""Spellings for characters that an output lacks, as a pipe on Windows does with its code page."""

from __future__ import annotations

import codecs
import io
import sys

_HANDLER = "fusion-signs"

#: Spellings of the signs in our own texts, each for all characters of its key.
_SPELLINGS = {
    "≤": "<=",
    "≥": ">=",
    "≠": "!=",
    "→": "->",
    "←": "<-",
    "►": ">",
    "◄": "<",
    "↑▲": "^",
    "↓▼": "v",
    "−–—·─━": "-",
    "│": "|",
    "┌┐└┘├┤┬┴┼": "+",
    "…": "...",
    "×": "x",
    "÷": "/",
    "±": "+/-",
    "∞": "infinity",
    "✓": "ok",
    "✗": "failed",
    "‘’": "'",
    "“”": '"',
    "μµ": "u",
    "λ": "lambda",
    "π": "pi",
    "σ": "sigma",
    "Σ": "sum ",
}
_SPELLING_OF = {sign: spelling for signs, spelling in _SPELLINGS.items() for sign in signs}


def spell_missing_signs() -> None:
    """Have standard output and standard error spell out what their encodings lack.

    Other characters, as in users' names, become escapes such as ``\\u4e2d``, and so stay distinct.
    """
    codecs.register_error(_HANDLER, _spell)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=_HANDLER)


def _spell(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError)
    missing = error.object[error.start : error.end]
    return "".join(_SPELLING_OF.get(each) or ascii(each)[1:-1] for each in missing), error.end
