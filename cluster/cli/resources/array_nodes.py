"""``array``: the active node and the standby of a storage array, and planned switchovers."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from cluster.api.worlds.silence import killed
from cluster.cli.terminal import pair_nodes
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.live.run import processes
from cluster.live.run.run_state import RunState, find
from fusion.base.names import format_names
from fusion.errors import InvalidInput, NotFound, Refused

if TYPE_CHECKING:
    from fusion.spec import ArraySpec

#: Most names that a message lists.
NAMED = 8

ArrayName = Annotated[
    str | None,
    typer.Argument(metavar="[NAME]", help="Array; default: the only one with a standby."),
]

array_nodes = typer.Typer(help="Storage arrays with a standby.", no_args_is_help=True)


@array_nodes.command("status")
def status(name: ArrayName = None, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the active node, the standby with its lag, and the last switchover."""
    run, array = _find(datacenter, name)
    pair_nodes.show_status(run, array.nodes, f"array {array.name}", json=json)


@array_nodes.command("switch")
def switch(name: ArrayName = None, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Let the standby take over, and wait until it is active."""
    run, array = _find(datacenter, name)
    pair_nodes.switch_over(run, array.nodes, f"array {array.name}", json=json)


def _find(datacenter: str | None, name: str | None) -> tuple[RunState, ArraySpec]:
    from cluster.live.run.saved_datacenter import load_datacenter  # it imports numpy

    run = find(datacenter)
    if not processes.alive(run.launcher):
        raise killed(run)
    return run, paired_array(load_datacenter(Path(run.folder)).arrays, name)


def paired_array(arrays: Sequence[ArraySpec], name: str | None) -> ArraySpec:
    """Return the array ``name``, or the only one with a standby.

    Raises ``NotFound``, ``Refused`` if it has no standby, and ``InvalidInput`` if several have one.
    """
    named = [array for array in arrays if name in (None, array.name)]
    if name is not None and not named:
        names = format_names([array.name for array in arrays], NAMED)
        raise NotFound(f"no array is called {name!r}; this datacenter has {names}")
    paired = [array for array in named if array.standby]
    if not paired:
        lacking = "no array has a standby" if name is None else f"array {name} has no standby"
        raise Refused(
            f"{lacking}; write 'storage: {{standby: true}}' into the datacenter file, and launch "
            "it again"
        )
    if len(paired) > 1:
        names = format_names([array.name for array in paired], NAMED)
        raise InvalidInput(f"{names} have a standby; name one of them")
    return paired[0]
