"""Options for numbers and dates that the cells of a table leave open."""

from __future__ import annotations

from typing import Annotated

import typer

DecimalMark = Annotated[
    str | None,
    typer.Option(
        metavar="point|comma",
        help="Decimal mark, for a table in which 1.857 could also mean 1857.",
    ),
]
DateOrder = Annotated[
    str | None,
    typer.Option(
        metavar="ORDER",
        help="day-first or month-first, for a table in which a date such as 03/06/2024 is "
        "ambiguous.",
    ),
]
