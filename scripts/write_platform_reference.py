"""Write the table of defaults on the page about platforms, and keep the text around it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

from fusion.settings.platforms import OF_CONTAINERS, PLATFORMS, TYPICAL, Default

PAGE = Path(__file__).parent.parent / "docs" / "features" / "platforms.md"
FIRST, AFTER = "\n### ", "\n## Limits\n"


def reference() -> str:
    """Return the page, with the tables of all platforms between its settings and its limits."""
    text = PAGE.read_text(encoding="utf-8")
    return text[: text.index(FIRST)] + "".join(_tables()) + text[text.index(AFTER) :]


def _tables() -> Iterator[str]:
    yield from _table("Typical values", TYPICAL)
    yield from _table("Typical values of containers", OF_CONTAINERS)
    for name, platform in PLATFORMS.items():
        own = {key: it for key, it in platform.defaults.items() if it != TYPICAL.get(key)}
        yield from _table(f"Defaults of `{name}`", own)


def _table(title: str, defaults: Mapping[str, Default]) -> Iterator[str]:
    yield f"{FIRST}{title}\n\n| key | value | source |\n|---|---|---|\n"
    for key, default in defaults.items():
        unless = f", unless `{default.unless}` is set" if default.unless else ""
        yield f"| `{key}` | `{default}`{unless} | {default.source} |\n"


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
