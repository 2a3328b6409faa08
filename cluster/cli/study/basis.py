"""Period and assumptions at the end of an answer."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.cli.terminal.text import paragraph
from cluster.studies.basis import Basis


def basis_text(basis: Basis) -> Iterator[str]:
    """Yield an empty line, and the sentences of ``basis``."""
    yield ""
    for sentence in basis.sentences():
        yield from paragraph(sentence, indent=2)
