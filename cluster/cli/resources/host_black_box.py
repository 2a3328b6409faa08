"""``host black-box``: the last minute of a host, from whichever party still has it."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask_parties
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.live.run.spare_machine import find_in_cluster
from cluster.telemetry.black_boxes.journal import Source


def show_black_box(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name of the host.")],
    *,
    last: Annotated[
        str | None,
        typer.Option(
            metavar="DURATION",
            help="Show only the last part of the recording, such as 10s.",
        ),
    ] = None,
    source: Annotated[
        Source | None,
        typer.Option(
            help="Read only the copies stored in this location; default: the newest copy."
        ),
    ] = None,
    everything: Annotated[
        bool,
        typer.Option("--all", help="Also show the host's earlier failures and boots."),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a host's flight recorder: the last minute, and the minute before its last failure.

    This also works while the VRM is down.

    Example: fusion host black-box cna-03
    """
    from cluster.api.operations.black_boxes import black_box
    from cluster.telemetry.black_boxes import text

    found = ask_parties(
        find_in_cluster(datacenter),
        lambda it: black_box(it, name, last=last, source=source, everything=everything),
    )
    if json:
        output.document(found)
        return
    print("\n".join(map(text.text, found["boxes"])), end="", flush=True)
    for sentence in found["missing"]:
        output.warning(sentence)
