"""HTML and SVG elements as text. All other text is escaped."""

from __future__ import annotations

import html
from collections.abc import Iterable


class Markup(str):
    """Text that is valid HTML."""

    __slots__ = ()


Child = str | None | Iterable["Child"]
Value = str | float | None


def element(name: str, *children: Child, **attributes: Value) -> Markup:
    """Return an element; ``class_`` stands for class, and ``aria_label`` for aria-label.

    Attributes and children that are None are left out.
    """
    written = "".join(
        f' {key.rstrip("_").replace("_", "-")}="{_value(value)}"'
        for key, value in attributes.items()
        if value is not None
    )
    return Markup(f"<{name}{written}>{joined(children)}</{name}>")


def joined(children: Child) -> Markup:
    """Return the concatenation of ``children``."""
    if children is None:
        return Markup("")
    if isinstance(children, Markup):
        return children
    if isinstance(children, str):
        return Markup(html.escape(children))
    return Markup("".join(joined(child) for child in children))


def percent(share: float) -> str:
    """Return a length or a place in per cent, for SVG and CSS."""
    return f"{short(share * 100)}%"


def short(number: float) -> str:
    """Return ``number`` with at most two decimals, without trailing zeros."""
    return f"{number:.2f}".rstrip("0").rstrip(".")


def _value(value: str | float) -> str:
    return html.escape(value) if isinstance(value, str) else short(value)
