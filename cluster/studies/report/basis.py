"""Period and assumptions of a page, which follow its answer."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import section
from cluster.studies.basis import Basis


def basis_section(basis: Basis, notes: Sequence[str] = ()) -> Markup:
    """Return the sentences of ``basis``, and further ``notes``, each of them once."""
    sentences = dict.fromkeys([f"Period: {basis.period}", *basis.assumptions, *notes])
    items = [element("li", each, class_="note") for each in sentences]
    return section("Assumptions", element("ul", items))
