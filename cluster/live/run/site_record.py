"""The other site of a launched datacenter, in a file for its processes and for commands.

The VRM decides on the pair. This file is for those that need the name while the VRM is away.
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from cluster.system.files import read_bytes, write_atomically

_FILE = "site.json"


@dataclass(frozen=True, slots=True)
class SiteRecord:
    """Relation of a run to another datacenter with the same home; ``other`` is empty without one.

    A ``second`` one was launched by the file of the other. The rest describes the line.
    """

    other: str = ""
    second: bool = False
    delay_s: float = 0.0
    bandwidth_bps: float = 0.0  # 0: no limit
    loss: float = 0.0


def site_record(folder: str | Path) -> SiteRecord:
    """Return the record of the run in ``folder``."""
    try:
        return SiteRecord(**json.loads(read_bytes(Path(folder) / _FILE)))
    except OSError, ValueError, TypeError:
        return SiteRecord()


def other_site(folder: str | Path) -> str:
    """Return the name of the other site of the run in ``folder``; empty if it has none."""
    return site_record(folder).other


def update_site_record(folder: str | Path, **changes: Any) -> None:
    """Change fields of the record atomically."""
    record = replace(site_record(folder), **changes)
    write_atomically(Path(folder) / _FILE, json.dumps(asdict(record)) + "\n")


class SharedSiteRecord:
    """Keeps the record in the ``folder`` of one of several machines the same as on the others.

    A record that ``is_new`` has not been shared yet.
    """

    def __init__(self, folder: Path, *, is_new: bool) -> None:
        self._folder = folder
        self._shared = SiteRecord() if is_new else site_record(folder)

    def follow(self, shared: SiteRecord) -> dict[str, Any]:
        """Take over what was changed elsewhere; return the fields that were changed only here."""
        own, before, now = map(asdict, (site_record(self._folder), self._shared, shared))
        self._shared = shared
        if news := {key: value for key, value in now.items() if value != before[key]}:
            update_site_record(self._folder, **news)
        return {key: value for key, value in (own | news).items() if value != now[key]}


def first_site(folder: str | Path) -> str:
    """Return the datacenter whose file has launched the run in ``folder`` as its second site."""
    record = site_record(folder)
    return record.other if record.second else ""
