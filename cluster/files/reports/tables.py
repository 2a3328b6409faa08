"""Tables of reports."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Child, Markup, element

#: Limit of the rows; the JSON file has all. Tables longer than a screen are folded.
MOST_ROWS = 400


Cells = Sequence[Child]


def folded_table(
    title: str, note: str, headings: Sequence[str], rows: Sequence[Cells], *, least: int = 0
) -> Markup | None:
    """Return a table that is folded if it has more than ``least`` rows; None without rows."""
    if not rows:
        return None
    left_out = len(rows) - MOST_ROWS
    return element(
        "details",
        element("summary", title, element("small", note)),
        grid(title, headings, rows[:MOST_ROWS]),
        element("p", f"The other {left_out:,} are in report.json.") if left_out > 0 else None,
        open=None if len(rows) > least else "",
    )


def grid(title: str, headings: Sequence[str], rows: Sequence[Cells]) -> Markup:
    """Return a table that scrolls horizontally in narrow windows."""
    styles = ["number" if heading.startswith("#") else None for heading in headings]
    head = [
        element("th", heading.removeprefix("#"), scope="col", class_=style)
        for heading, style in zip(headings, styles, strict=True)
    ]
    body = [
        element(
            "tr",
            [element("td", cell, class_=style) for cell, style in zip(row, styles, strict=True)],
        )
        for row in rows
    ]
    table = element("table", element("thead", element("tr", head)), element("tbody", body))
    return element("div", table, class_="scroll", tabindex="0", role="region", aria_label=title)
