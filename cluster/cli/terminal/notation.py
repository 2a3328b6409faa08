"""Options for numbers and dates that the cells of a table leave open."""

from __future__ import annotations

from typing import Annotated

import typer

DecimalMark = Annotated[
    str | None,
    typer.Option(
        metavar="point|comma",
        help="Decimal mark, for tables where 1.857 could also mean 1857.",
    ),
]
DateOrder = Annotated[
    str | None,
    typer.Option(
        metavar="ORDER",
        help="day-first or month-first, for tables with ambiguous dates such as 03/06/2024.",
    ),
]
