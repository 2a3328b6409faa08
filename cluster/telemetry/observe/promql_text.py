"""Facts about a valid PromQL expression that its text shows: what it reads, and over which time."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

_DAY_MS = 86_400_000
_UNITS_MS = {
    **{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000},
    **{"d": _DAY_MS, "w": 7 * _DAY_MS, "y": 365 * _DAY_MS},
}

_STRING = r"""(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`)"""
_NAME = r"[a-zA-Z_:][\w:]*"
_MATCHERS = rf"\{{(?:{_STRING}|[^}}\"'`])*\}}"

#: Only the last alternative is a selector. The others skip text that could look like one.
_SELECTOR = re.compile(
    rf"{_STRING}|\[[^\]]*\]|\d[\w.]*"
    r"|(?i:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)"
    rf"|{_NAME}\s*\("
    rf"|(?=[a-zA-Z_:{{])(?P<name>{_NAME})?\s*(?P<matchers>{_MATCHERS})?"
)
_MATCHER = re.compile(rf"({_NAME}|{_STRING})\s*(?:(=~|!~|!=|=)\s*({_STRING}))?")

#: Words that can stand where a metric name can.
_KEYWORD = re.compile(
    "and|or|unless|atan2|bool|offset|group_left|group_right|inf|nan|sum|avg|count|min|max|group"
    "|stddev|stdvar|topk|bottomk|count_values|quantile|limitk|limit_ratio",
    re.IGNORECASE,
)

#: A call of a function that has no result unless its window has two samples.
_COMPARING_CALL = re.compile(
    r"\b(?:i?rate|increase|i?delta|deriv|predict_linear|changes|resets)\s*\("
    rf"\s*(?:{_NAME})?\s*(?:\{{[^}}]*\}})?\s*\[\s*((?:\d+[a-z]+)+)\s*\]"
)


class Matcher(NamedTuple):
    """A condition on a label, such as ``role=~"vrm|agent"``."""

    label: str
    operator: str
    value: str

    def may_accept(self, value: str) -> bool:
        if self.operator in ("=", "!="):
            return (value == self.value) == (self.operator == "=")
        try:
            return bool(re.fullmatch(self.value, value)) == (self.operator == "=~")
        except re.error:  # a pattern that only Go knows
            return True


@dataclass(frozen=True, slots=True)
class Selector:
    """A selection of series; the metric name is a matcher of ``__name__``."""

    matchers: tuple[Matcher, ...]

    def described(self, *labels: str) -> str:
        """Return it as PromQL, with only the metric name and the matchers of ``labels``."""
        name = next((it.value for it in self.matchers if it[:2] == ("__name__", "=")), "")
        shown = (it for it in self.matchers if it.label in (*labels, "" if name else "__name__"))
        matchers = ",".join(f'{it.label}{it.operator}"{it.value}"' for it in shown)
        return f"{name}{{{matchers}}}" if matchers else name

    def may_select(self, known_labels: Mapping[str, str]) -> bool:
        """Return whether it can select a series that has these labels, and any others."""
        return all(
            matcher.may_accept(known_labels[matcher.label])
            for matcher in self.matchers
            if matcher.label in known_labels
        )


def selectors(expression: str) -> Iterator[Selector]:
    """Yield all selectors."""
    for found in _SELECTOR.finditer(_without_comments(expression)):
        matchers = [Matcher("__name__", "=", found["name"])] if found["name"] else []
        if matchers and _KEYWORD.fullmatch(found["name"]):
            matchers.clear()
        for label, operator, value in _MATCHER.findall(found["matchers"] or ""):
            matchers.append(
                Matcher(_unquoted(label), operator, _unquoted(value))
                if operator
                else Matcher("__name__", "=", _unquoted(label))  # Prometheus 3 allows {"name"}
            )
        if matchers:
            yield Selector(tuple(matchers))


def absence_selectors(expression: str) -> Iterator[Selector]:
    """Yield the selectors that can lead to a result by selecting nothing."""
    text = _without_comments(expression)
    if re.search(r"\bvector\s*\(", _code_of(text)):  # as in ``(a or vector(0)) == 0``
        yield from selectors(text)
    starts = [-1]  # for each open parenthesis, where such selectors begin; -1 if nowhere
    for token in re.finditer(rf"{_STRING}|\babsent\w*\s*\(|\b(?i:unless)\b|[()]", f"{text})"):
        if token[0] == ")":
            if starts and (start := starts.pop()) >= 0:
                yield from selectors(text[start : token.start()])
        elif token[0].endswith("("):
            starts.append(-1 if token[0] == "(" else token.end())
        elif token[0].lower() == "unless" and starts[-1] < 0:
            starts[-1] = token.end()


def is_range(expression: str) -> bool:
    """Return whether the result is a range vector, such as that of ``up[5m] offset 1m``."""
    return bool(re.search(r"\]\s*(offset\s*-?\w+\s*)?$", _code_of(expression)))


def reads_query_range(expression: str) -> bool:
    """Return whether it has ``@ start()`` or ``@ end()``."""
    return bool(re.search(r"@\s*(start|end)\b", _code_of(expression)))


def rate_windows(expression: str) -> list[str]:
    """Return the windows of ``rate()`` and of the other functions that compare samples."""
    return _COMPARING_CALL.findall(_code_of(expression))


def duration_ms(text: str) -> int:
    """Return a duration such as ``1h30m``; an empty one is 0."""
    return sum(int(count) * _UNITS_MS[unit] for count, unit in re.findall(r"(\d+)([a-z]+)", text))


def _without_comments(expression: str) -> str:
    return re.sub(rf"({_STRING})|#[^\n]*", lambda found: found[1] or "", expression)


def _code_of(expression: str) -> str:
    """Return ``expression`` without comments, and with empty strings."""
    return re.sub(_STRING, '""', _without_comments(expression))


def _unquoted(text: str) -> str:
    if text[0] == "`":
        return text[1:-1]
    return re.sub(r"""\\([\\"'])""", r"\1", text[1:-1]) if text[0] in "\"'" else text
