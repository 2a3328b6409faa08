"""Audit log: one JSON object a line for each change that a client requested, and each refusal."""

from __future__ import annotations

import json
import logging
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from cluster.live.run.log_files import RotatedLog

NAME = "api-audit.jsonl"


class AuditFile:
    """The file ``api-audit.jsonl`` in a folder of logs."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._log = RotatedLog(folder / NAME)

    def add(self, entry: dict[str, Any]) -> None:
        """Write ``entry`` with the present time. Control characters are escaped."""
        timed = {"timestamp": datetime.now(UTC).isoformat(timespec="milliseconds"), **entry}
        self._log.handle(logging.makeLogRecord({"msg": json.dumps(timed)}))
