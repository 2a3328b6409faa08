"""Choice of the processes that a launch starts for a Ray of its own.

Ray has no setting for this, so methods of its private class ``Node`` are replaced during the start.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from importlib.metadata import version
from pathlib import Path

from fusion.errors import FusionError

#: Without this file in the home folder, Ray's dashboard process sends requests to the metadata
#: addresses of three clouds, whatever its settings are.
BOOTSTRAP_FILE = "ray_bootstrap_config.yaml"

_DASHBOARD = "start_api_server"
_UNUSED = ("start_monitor", "start_log_monitor", _DASHBOARD)


@contextlib.contextmanager
def only_needed_processes() -> Iterator[None]:
    """Keep Ray from starting processes that the emulator does not use: an autoscaler, a reader of
    logs, and the dashboard process. They would take most of the time of its start.

    Raises ``FusionError`` where this Ray would start its dashboard process all the same, and that
    process would send requests to other machines.
    """
    node, file = _node_class(), Path.home() / BOOTSTRAP_FILE
    if not _can_omit_dashboard(node) and not file.is_file():
        raise FusionError(
            f"version {version('ray')} would contact cloud metadata services; to prevent that, "
            f"run: echo '{{}}' > {file}"
        )
    usual = {name: getattr(node, name) for name in _UNUSED if hasattr(node, name)}
    for name in usual:
        setattr(node, name, _start_nothing)
    try:
        yield
    finally:
        for name, method in usual.items():
            setattr(node, name, method)


def _node_class() -> type | None:
    """Return Ray's class ``Node``; ``None`` if this version has it elsewhere."""
    try:
        from ray._private.node import Node
    except ImportError:
        return None
    return Node


def _can_omit_dashboard(node: type | None) -> bool:
    """Return whether a head starts its dashboard process by the method that is replaced here."""
    code = getattr(getattr(node, "start_head_processes", None), "__code__", None)
    return hasattr(node, _DASHBOARD) and code is not None and _DASHBOARD in code.co_names


def _start_nothing(node: object, **_: object) -> None:
    """Replace a method of Ray that starts a process."""
