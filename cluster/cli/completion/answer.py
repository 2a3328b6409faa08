"""Answer to a Tab, in the form that the scripts of ``shells`` read."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Sequence
from contextlib import suppress

from cluster.cli.completion.candidates import complete

#: Marks the cursor, so that an empty last word is a word too. No argument can contain it.
_CURSOR = "\0"

#: Characters to which bash may give a meaning.
_SPECIAL = re.compile(r"[^\w@%+=:,./-]")
#: Those that keep it within quotes.
_SPECIAL_IN_QUOTES = re.compile(r"""[$`"'\\!]""")


def main(arguments: Sequence[str]) -> None:
    """Print the answer. A Tab must not disturb the prompt, so after any error it is empty."""
    try:
        lines = answer(*arguments)
    except Exception:
        if os.environ.get("FUSION_DEBUG"):
            raise
        return
    with suppress(OSError):
        sys.stdout.buffer.write(os.fsencode("\n".join([*lines, ""])))
        sys.stdout.buffer.flush()


def answer(shell: str, before: str, line: str, replaced: str = "") -> list[str]:
    """Return ``files``, ``folders`` or ``none`` for the paths that the shell adds, then the words.

    ``before`` is the part of ``line`` before the cursor. Bash replaces only its end, ``replaced``.
    """
    words, _ = _split(before + _CURSOR)
    later, _ = _split(line[len(before) :])
    found = complete(words[1:-1], words[-1].removesuffix(_CURSOR), later)
    shown = {word: text for word, text in found.words.items() if word.isprintable()}
    if shell == "bash":
        kept, quote = _split(before.removesuffix(replaced) + _CURSOR)
        ends = [word[len(kept[-1]) - len(_CURSOR) :] for word in shown]
        return [found.paths, *_for_bash(ends, quoted=bool(quote) or found.paths != "none")]
    if shell == "zsh":
        escaped = {re.sub(r"[\\:]", r"\\\g<0>", word): text for word, text in shown.items()}
        return [
            found.paths,
            *(f"{word}:{text}" if text else word for word, text in escaped.items()),
        ]
    return [found.paths, *(f"{word}\t{text}" if text else word for word, text in shown.items())]


def _split(text: str) -> tuple[list[str], str]:
    """Return the words of a command that may be unfinished, and the quote that is still open."""
    for quote in ("", "'", '"'):
        with suppress(ValueError):
            return shlex.split(text + quote), quote
    return [], ""


def _for_bash(words: Sequence[str], *, quoted: bool) -> list[str]:
    """Return words that stay text when bash inserts them.

    Where they are ``quoted`` by the user, or by bash among names of files, a backslash would be
    inserted too. Words that need one there are left out.
    """
    if quoted:
        return [word for word in words if not _SPECIAL_IN_QUOTES.search(word)]
    return [_SPECIAL.sub(r"\\\g<0>", word) for word in words]
