"""Output of the objects of the distributed switch."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.cli.terminal import output


def print_row(row: Row, sentence: str = "", *, json: bool) -> None:
    """Print ``row``, or ``sentence`` in its place."""
    if json:
        output.document(row)
    elif sentence:
        output.sentence(sentence)
    else:
        for key, value in row.items():
            text = ", ".join(value) if isinstance(value, list) else value
            text = {True: "yes", False: "no"}[value] if isinstance(value, bool) else text
            output.sentence(str(text or "-"), f"{key.replace('_', ' '):<16}")
