"""Form of the answers of operations."""

from __future__ import annotations

from typing import Any

#: An object as ``--json`` prints it; units are in the names of its keys.
Row = dict[str, Any]
