"""Audit log: one JSON object a line for each change that a client requested, and each refusal."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

NAME = "api-audit.jsonl"


class AuditFile:
    """The file ``api-audit.jsonl`` in a folder of logs."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._opened = (folder / NAME).open("a", encoding="utf-8")

    def add(self, entry: dict[str, Any]) -> None:
        """Write ``entry`` with the present time. Control characters are escaped."""
        timed = {"timestamp": datetime.now(UTC).isoformat(timespec="milliseconds"), **entry}
        self._opened.write(json.dumps(timed) + "\n")
        self._opened.flush()
