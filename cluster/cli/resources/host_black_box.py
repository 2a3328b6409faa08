"""``host black-box``: the last minute of a host, from whichever party still has it."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask_parties
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.live.run.run_state import find
from cluster.telemetry.black_boxes.journal import Source


def show_black_box(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name.")],
    *,
    last: Annotated[
        str | None, typer.Option(metavar="DURATION", help="Only the last rows, such as 10s.")
    ] = None,
    source: Annotated[
        Source | None, typer.Option(help="Only copies from there; default: the newest.")
    ] = None,
    everything: Annotated[
        bool, typer.Option("--all", help="Show earlier losses and incarnations too.")
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the last minute of a host, and that before its last loss; also without the VRM.

    Example: fusion host black-box cna-03
    """
    from cluster.api.operations.black_boxes import black_box
    from cluster.telemetry.black_boxes import text

    found = ask_parties(
        find(datacenter),
        lambda it: black_box(it, name, last=last, source=source, everything=everything),
    )
    if json:
        output.document(found)
        return
    print("\n".join(map(text.text, found["boxes"])), end="", flush=True)
    for sentence in found["missing"]:
        output.warning(sentence)
