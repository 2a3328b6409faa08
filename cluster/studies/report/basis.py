"""Period and assumptions at the top of a page."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element
from cluster.studies.basis import Basis


def basis_list(basis: Basis, notes: Sequence[str] = ()) -> Markup:
    """Return the sentences of ``basis``, and further ``notes``, each of them once."""
    sentences = dict.fromkeys([f"Period: {basis.period}", *basis.assumptions, *notes])
    return element("ul", [element("li", each, class_="note") for each in sentences])
