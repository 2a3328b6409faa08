"""Options for numbers and dates that the cells of a table leave open."""

from __future__ import annotations

from typing import Annotated

import typer

DecimalMark = Annotated[
    str | None,
    typer.Option(
        metavar="point|comma",
        help="Decimal mark of a table that does not show whether 1.857 is 1857.",
    ),
]
DateOrder = Annotated[
    str | None,
    typer.Option(
        metavar="ORDER",
        help="day-first or month-first, for a table that does not show what 03/06/2024 is.",
    ),
]
