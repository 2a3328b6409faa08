"""Stand-ins for mistakes in an experiment file, so that the rest of it can be checked as well."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.files.datacenter.schema.unknown_keys import SYNONYMS
from fusion.base.names import closest
from fusion.chaos.faults.kinds import FaultKind

#: Values that cause no mistakes elsewhere. Nothing happens after the end of so long an experiment.
_VALUES: Mapping[str, Mapping[str, Any]] = {
    "experiment": {"experiment": "unnamed"},
    "question": {"question": "none"},
    "duration": {"duration": "1000d", "look": "1d"},
}
_HOST = {"role": "host", "count": 1}
_ENTRIES: Mapping[str, Any] = {
    "hypotheses": "vms_running_share >= 0%",
    "expectations": "given_up >= 0",
    "live_expectations": "given_up >= 0",
    "aborts": "vms_running_share < 0%",
    "faults": {"kind": "slow_host", "percent": 50, "lasts": "1ms", "targets": _HOST},
    "orders": {"migrate": {"role": "vm", "count": 1}},
}


def with_stand_ins(tree: object, places: Iterable[tuple[int | str, ...]]) -> object:
    """Return ``tree`` with a stand-in for each key or entry that has a mistake at ``places``."""
    if not isinstance(tree, dict):
        return tree
    repaired = dict(tree)
    for key, *rest in places:
        entries = repaired.get(key)
        if key not in _ENTRIES:
            repaired.pop(key, None)
            repaired |= _VALUES.get(str(key), {})
            meant = closest(SYNONYMS.get(str(key), [str(key)])[0], _ENTRIES)
            if meant:  # a misspelt key is reported once, and not as missing too
                repaired.setdefault(meant, [_ENTRIES[meant]])
        elif isinstance(entries, list) and rest:
            repaired[key] = [
                _stand_in(str(key), entry) if row == rest[0] else entry
                for row, entry in enumerate(entries)
            ]
        else:
            repaired[key] = [_ENTRIES[str(key)]]
    return repaired


def _stand_in(key: str, entry: object) -> Any:
    """Return the stand-in for ``entry``. An unknown kind of fault stays, to be reported too."""
    kind = entry.get("kind") if key == "faults" and isinstance(entry, dict) else None
    if isinstance(kind, str) and kind not in list(FaultKind):
        return {"kind": kind}
    return _ENTRIES[key]
