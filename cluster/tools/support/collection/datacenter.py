"""The datacenter of a run, with its included fields."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from cluster.live.run.saved_datacenter import file_of
from cluster.tools.support.collection import included
from cluster.tools.support.collection.folder import Folder
from cluster.tools.support.collection.redaction import REMOVED

NAME = "datacenter.yaml"

#: Form of files that ``fusion sim`` and ``fusion up`` read as they are.
_RESOLVED = '{"resolved": {}}'

_URL = re.compile(r'https?://[^"\0-\x1f\ufffd]+', re.IGNORECASE)


def read_datacenter(run: Path) -> tuple[dict[str, Any], str]:
    """Return the datacenter as JSON, of whichever version, or the reason why there is none."""
    try:
        tree = json.loads(file_of(run).read_bytes())
        tree = {key: tree[key] for key in tree if key != "format"}  # of the file, not a field
        names = [each["name"] for key in ("hosts", "arrays", "clients") for each in tree[key]]
        if not all(isinstance(name, str) for name in names):
            raise TypeError("a name is not a string")
        return tree, ""
    except FileNotFoundError:
        if (run / "datacenter.pickle").exists():
            return {}, "an earlier version saved it as code; state/vrm has clusters, hosts and VMs"
        return {}, f"{file_of(run).name} not found; the launch may have failed before writing it"
    except (OSError, ValueError, TypeError, KeyError) as error:
        return {}, f"{file_of(run).name} cannot be read ({type(error).__name__}: {error})"


def urls_in(run: Path) -> Iterator[str]:
    """Yield the URLs in the saved datacenter, of any version and even if it is damaged."""
    for file in filter(Path.is_file, run.glob("datacenter.*")):
        with suppress(OSError):
            # Other versions follow a text with a byte that is no part of UTF-8.
            yield from _URL.findall(file.read_bytes().decode(errors="replace"))


def write_datacenter(tree: dict[str, Any], folder: Folder) -> None:
    unknown: set[str] = set()
    folder.write_document(NAME, _datacenter(tree, unknown), form=_RESOLVED)
    for name in sorted(unknown):
        folder.miss(f"{NAME}, field {name}", "not on the list of included fields")


def _datacenter(tree: dict[str, Any], unknown: set[str]) -> dict[str, Any]:
    unknown.update(tree.keys() - included.DATACENTER_FIELDS)
    return {
        key: _field(key, value, unknown)
        for key, value in tree.items()
        if key in included.DATACENTER_FIELDS
    }


def _field(name: str, value: Any, unknown: set[str]) -> Any:
    if isinstance(value, dict):
        if name == "datacenter":
            return _datacenter(value, unknown)
        if name == "labels":  # their names are texts of users, too
            return {}
        return {key: _field(key, item, unknown) for key, item in value.items()}
    if isinstance(value, list):
        if name == "labels":
            return []
        return [_field(name, item, unknown) for item in value]
    if not isinstance(value, str) or name in included.TEXTS or value in ("", "infinite"):
        return value
    if name == "webhooks":
        return _server_of(value)
    if name not in included.LEFT_OUT_TEXTS:
        unknown.add(name)
    return REMOVED


def _server_of(url: str) -> str:
    scheme, _, rest = url.strip().partition("://")
    for mark in "/?#":
        rest = rest.partition(mark)[0]
    return f"{scheme}://{rest.rpartition('@')[2]}/{REMOVED}" if rest else REMOVED
