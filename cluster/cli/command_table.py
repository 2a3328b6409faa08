"""Table of all commands, for help, hints and completion, which can't afford to import them."""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

#: Commands with their parameters, and kinds of faults with their targets.
TABLE = Path(__file__).with_name("completion") / "commands.json"

Entry = Mapping[str, Any]


@cache
def command_entries() -> Mapping[str, Entry]:
    """Return the entry of each command and group by its path, such as ``fusion vm list``."""
    entries: Mapping[str, Entry] = json.loads(TABLE.read_bytes())["commands"]
    return entries
