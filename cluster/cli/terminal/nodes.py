"""Nodes of a Ray cluster for commands with many runs."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from cluster.cli.terminal import output
from fusion.units import format_count

if TYPE_CHECKING:
    from cluster.simulated.runs.campaign import Nodes


@contextmanager
def ray_nodes(address: str | None, jobs: int | None) -> Iterator[Nodes | None]:
    """Yield the nodes of the cluster at ``address``, or None without an address.

    Raises ``FusionError`` where there is no usable cluster.
    """
    if address is None:
        yield None
        return
    from cluster.tools.ray_campaigns import ray_nodes as spread

    with spread.ray_nodes(address, jobs, _warn) as nodes:
        if nodes is not None:
            output.note(f"spreading runs across {format_count(nodes.count, 'Ray node')}")
        yield nodes


def _warn(text: str) -> None:
    """Report a problem, in place of the progress that a terminal shows in its last line."""
    if sys.stderr.isatty():
        print("\r\x1b[K", end="", file=sys.stderr)
    output.warning(text)
