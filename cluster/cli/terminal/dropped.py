"""The list of what did not carry over to other hardware, as text and JSON."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from cluster.cli.terminal.text import paragraph
from cluster.files.datacenter.carried import Dropped


def dropped_text(dropped: Sequence[Dropped], heading: str) -> Iterator[str]:
    """Yield the lines of the list below ``heading``; none if it is empty."""
    if dropped:
        yield f"{heading}:"
    for each in dropped:
        yield from paragraph(each.sentence, "  ")


def dropped_document(dropped: Sequence[Dropped]) -> dict[str, Any]:
    return {"dropped": [each.document() for each in dropped]}
