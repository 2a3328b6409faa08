"""Column for the requests that clients, VMs or probes could not send."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.api.operations.rows import Row
from cluster.cli.terminal.columns import Column


def unsent_columns(rows: Sequence[Row]) -> list[Column]:
    """Return the column, unless it would only have zeros."""
    if not any(row["unsent"] for row in rows):
        return []
    return [Column("UNSENT", [str(row["unsent"]) for row in rows], right=True)]
