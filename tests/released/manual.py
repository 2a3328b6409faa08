"""Names that the manual shows. Only these are promised, and so only these are pinned."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

ROOT = Path(__file__).parents[2]

#: A fenced block, an indented line, a heading (each alert has one), or a code span.
_CODE = re.compile(r"^ *```.*?^ *```|^(?:    |#)[^`\n]*$|`[^`]+`", re.MULTILINE | re.DOTALL)
_WORD = re.compile(r"\w+")
#: An option, a file name, a kind such as ``vm.boot-wait``, or a rule such as ``vm:load:ratio``.
_NAME = re.compile(r"[\w-]+(?:[.:][\w-]+)*")


@cache
def _shown() -> frozenset[str]:
    """Return the names in code and in headings. In prose, a word such as "state" is not a key."""
    pages = [it for it in (ROOT / "docs").rglob("*.md") if it.parent.name != "internals"]
    texts = (page.read_text("utf-8") for page in (ROOT / "README.md", *pages))
    code = " ".join(found for text in texts for found in _CODE.findall(text))
    return frozenset((*_NAME.findall(code), *_WORD.findall(code)))


def is_promised(interface: str, line: str) -> bool:
    """Return whether the manual shows every name in a line of ``data/<interface>.txt``."""
    source, _, output = line.partition(": ")
    if interface == "protocol" or output.startswith("exit code"):
        return True  # commands.md promises whole services, and all exit codes
    if interface != "outputs":
        names = line.split()
    elif source == "observe":
        names = [Path(output).name]
    else:
        names = _WORD.findall(output)
    return _shown().issuperset(names)
