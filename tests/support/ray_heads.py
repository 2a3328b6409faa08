"""Home folders for the heads of Ray that tests start.

A head without the file ``~/ray_bootstrap_config.yaml`` sends requests to the metadata addresses of
three clouds, also without a dashboard and with usage statistics off.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from cluster.live.launch.ray_processes import BOOTSTRAP_FILE


def head_home(folder: Path) -> Path:
    """Make ``folder`` a home in which a head sends no such request, and return it."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / BOOTSTRAP_FILE).write_text("{}\n", encoding="utf-8")
    return folder


def check_head_home(variables: Mapping[str, str]) -> None:
    """Fail unless a head with these environment variables finds the file."""
    file = Path(variables["HOME"]) / BOOTSTRAP_FILE
    assert file.is_file(), f"no head may start without {file}"
