"""Removal of secrets that have reached logs, events or names."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

import numpy as np

from cluster.live.run.credentials import Fingerprint, spellings

REMOVED = "[removed]"

#: Shorter secrets are replaced only where they are a whole word.
_LONG = 8

#: Texts that are ruled out together.
_TEXTS_AT_ONCE = 50

_WORDS = r"passw(?:or)?d|passphrase|pwd|secret|token|credentials?|authorization|cookie"
_SECRET_NAME = rf"(?:{_WORDS}|(?:api|auth|access|private)[-_]?key)"
_IS_SECRET = re.compile(_SECRET_NAME, re.IGNORECASE)
_WITH_CONTENT = frozenset({"data", "payload", "content", "locals", "env", "environ", "environment"})
_QUOTED = r"""(?:\\".*?\\"|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?)"""

#: Lower-case texts, of which one is in each match; the pattern; and its replacement.
_PATTERNS = tuple(
    (hints, re.compile(pattern, re.IGNORECASE), replacement)
    for hints, pattern, replacement in (
        (
            ("private key",),
            r"-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*-----|\Z)",
            REMOVED,
        ),
        (("environ(",), r"environ\(\{.*", f"environ({REMOVED})"),
        (("://",), r"(?<=://)[^\s/@\"']+@", f"{REMOVED}@"),
        (
            ("http",),
            r"(https?://[^\s/?#\"']+)(?!/(?:metrics|discovery)?(?:[\s\"']|\Z))[/?#][^\s\"']*",
            rf"\1/{REMOVED}",
        ),
        (("bearer ",), r"\b(bearer) [\w+/=.~-]{8,}", rf"\1 {REMOVED}"),
        (("authorization:", "cookie:"), r"((?:authorization|cookie):).*", rf"\1 {REMOVED}"),
        (("--",), rf"(--[\w-]{{0,40}}{_SECRET_NAME} +)(?:{_QUOTED}|\S+)", rf"\1{REMOVED}"),
        (
            ("pass", "pwd", "secret", "token", "credential", "authorization", "cookie", "key"),
            rf"""({_SECRET_NAME}[\w-]{{0,40}}\\?["']? ?[:=] ?)(?:{_QUOTED}|[^\s,;&]+)""",
            rf"\1{REMOVED}",
        ),
        (("b'", 'b"'), rf"(?-i:(?<![\w'\"./-])b(?=[\"'](?!s )[^\"']{{8}})){_QUOTED}", REMOVED),
    )
)


class Redaction:
    """Replaces known secrets, and whatever has the form of one."""

    def __init__(self, secrets: Iterable[str], former: Iterable[Fingerprint] = ()) -> None:
        self._known = {text for secret in secrets if secret for text in spellings(secret)}
        self._former = [each for each in former if each.length > 0]

    def learn(self, raw: bytes) -> None:
        """Find the secrets in ``raw`` of which only fingerprints are left."""
        if not self._former:
            return
        sums = np.zeros(len(raw) + 1, dtype=np.uint32)
        np.cumsum(np.frombuffer(raw, dtype=np.uint8), dtype=np.uint32, out=sums[1:])
        for former in self._former:
            size = former.length
            places = np.flatnonzero(sums[size:] - sums[:-size] == former.total).tolist()
            for text in filter(former.matches, {raw[place : place + size] for place in places}):
                self._known |= spellings(text.decode(errors="replace"))

    def text(self, text: str) -> str:
        """Return ``text`` without secrets."""
        for secret in sorted((it for it in self._known if it in text), key=len, reverse=True):
            whole_word = rf"(?<![^\W_]){re.escape(secret)}(?![^\W_])"
            long = len(secret) >= _LONG
            text = text.replace(secret, REMOVED) if long else re.sub(whole_word, REMOVED, text)
        lowered = text.lower()
        for hints, pattern, replacement in _PATTERNS:
            if any(hint in lowered for hint in hints):
                text = pattern.sub(replacement, text)
        return text

    def documents(self, values: list[Any]) -> list[Any]:
        """Return values of JSON without secrets in their texts."""
        texts: dict[str, None] = {}
        _gather(values, texts, set())
        self.learn("\n".join(texts).encode(errors="replace"))
        every, changed = [*texts], dict[str, str]()
        for first in range(0, len(every), _TEXTS_AT_ONCE):
            if self._is_suspect("\n".join(some := every[first : first + _TEXTS_AT_ONCE])):
                changed |= {text: new for text in some if (new := self.text(text)) != text}
        return _replaced(values, changed) if changed else values

    def _is_suspect(self, text: str) -> bool:
        lowered = text.lower()
        hinted = any(hint in lowered for hints, *_ in _PATTERNS for hint in hints)
        return hinted or any(secret in text for secret in self._known)


def without_secret_keys(value: Any) -> Any:
    """Return a value of JSON without what is under keys such as ``token`` and ``data``."""
    if isinstance(value, list):
        return list(map(without_secret_keys, value))
    if not isinstance(value, dict):
        return value
    return {key: REMOVED if _hides(key) else without_secret_keys(it) for key, it in value.items()}


@cache
def _hides(key: str) -> bool:
    return key in _WITH_CONTENT or _IS_SECRET.search(key) is not None


def _gather(value: Any, texts: dict[str, None], keys: set[str]) -> None:
    """Add the texts and keys in ``value``; most of them occur many times."""
    if isinstance(value, dict):
        if not keys.issuperset(value):
            keys.update(value)
            texts.update(dict.fromkeys(key for key in value if not _is_field(key)))
        value = value.values()
    for item in value:
        if isinstance(item, str):
            texts[item] = None
        elif isinstance(item, dict | list):
            _gather(item, texts, keys)


def _is_field(key: str) -> bool:
    return key.isidentifier() and key.islower()


def _replaced(value: Any, changed: Mapping[str, str]) -> Any:
    if isinstance(value, str):
        return changed.get(value, value)
    if isinstance(value, list):
        return [_replaced(item, changed) for item in value]
    if not isinstance(value, dict):
        return value
    return {
        key if _is_field(key) else changed.get(key, key): _replaced(item, changed)
        for key, item in value.items()
    }


def secrets_in_url(url: str) -> set[str]:
    """Return the path and the query of a webhook, and those of their parts that are no words."""
    with suppress(ValueError):
        parts = urlsplit(url.strip())
        pieces = [*parts.path.split("/"), *(value for _, value in parse_qsl(parts.query))]
        pieces += [piece.rpartition("=")[2] for piece in parts.query.split("&")]
        found = {piece for piece in pieces if len(piece) >= _LONG and not _is_word(piece)}
        found |= {part for part in (parts.path, parts.query, parts.fragment) if len(part) >= _LONG}
        return found | set(map(unquote, found))
    return {url}


def _is_word(text: str) -> bool:
    return text.isalpha() and text.islower() and len(text) <= 12


def secrets_in_variables(variables: Mapping[str, str]) -> set[str]:
    """Return the values of the environment variables whose names are those of secrets."""
    named = {value for name, value in variables.items() if _IS_SECRET.search(name)}
    return {value for value in named if len(value) >= _LONG and not value.startswith("/")}
