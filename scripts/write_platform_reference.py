"""Write the tables of defaults on the page about platforms, and keep the text around them."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

from fusion.availability.platforms import PLATFORMS

PAGE = Path(__file__).parent.parent / "docs" / "features" / "platforms.md"
FIRST, AFTER = "\n### ", "\n## Limits\n"


def reference() -> str:
    """Return the page, with a section for each platform between its settings and its limits."""
    text = PAGE.read_text(encoding="utf-8")
    return text[: text.index(FIRST)] + "".join(_tables()) + text[text.index(AFTER) :]


def _tables() -> Iterator[str]:
    for name, platform in PLATFORMS.items():
        yield f"{FIRST}Defaults of `{name}`\n\n| key | value | source |\n|---|---|---|\n"
        for key, default in platform.defaults.items():
            value = json.dumps(default.value).replace('"', "")
            yield f"| `{key}` | `{value}` | {default.source} |\n"


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
